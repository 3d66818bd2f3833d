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
/** Revisions of the event log per step. */
export const STEP_REVISIONS = 20_000;
