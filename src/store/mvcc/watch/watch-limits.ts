/** Distinct revisions per response of a replay, as in etcd. */
export const REPLAY_REVISIONS_MAX = 1000;
/** Size from which a replay's response is sent, at the end of the current revision. */
export const REPLAY_BYTES = 1 << 20;
/** Watchers that share one pass over the store. */
export const ROUND_WATCHERS_MAX = 512;
/** Passes at the same time, so that a late watcher need not wait for a long one. */
export const ROUNDS_MAX = 4;
/** Interval at which rounds that wait for their clients are ended, ms. Their cursors keep deleted rows on disk. */
export const ROUND_WAIT_MS = 1000;
/** Changes of the event log that one step looks at. */
export const STEP_CHANGES = 20_000;
/** Events of one revision, over all watchers, that are sent in the turn of its apply. The others follow in steps. */
export const LIVE_EVENTS_MAX = 100_000;
/** Pieces' worth of changes above which a revision is large, unless the event log is smaller still. */
export const REVISION_PIECES_MAX = 12;
/** Bytes of the event log while no watcher is behind. Events that are dropped this soon cost no full garbage collection. */
export const CALM_LOG_BYTES = 512 << 10;
