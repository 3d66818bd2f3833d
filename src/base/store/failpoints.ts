/** Places where a test can make a member panic, sleep or print. The names are those of etcd's at the same places. */
export const FAILPOINTS = [
  'afterCommit',
  'afterStartDBTxn',
  'applyBeforeOpenSnapshot',
  'beforeApplyOneConfChange',
  'beforeApplyOneEntryNormal',
  'beforeCheckpointInLeaseRenew',
  'beforeCommit',
  'beforeLookupWhenForwardLeaseTimeToLive',
  'beforeLookupWhenLeaseTimeToLive',
  'beforeSendWatchResponse',
  'beforeServeHTTPLeaseRenew',
  'beforeStartDBTxn',
  'commitAfterPreCommitHook',
  'commitBeforePreCommitHook',
  'compactAfterCommitBatch',
  'compactAfterCommitScheduledCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitBatch',
  'compactBeforeCommitScheduledCompact',
  'compactBeforeSetFinishedCompact',
  'defragBeforeCopy',
  'defragBeforeRename',
  'raftAfterApplySnap',
  'raftAfterSave',
  'raftAfterSaveSnap',
  'raftAfterWALRelease',
  'raftBeforeApplySnap',
  'raftBeforeFollowerSend',
  'raftBeforeLeaderSend',
  'raftBeforeSave',
  'raftBeforeSaveSnap',
] as const;

let listener: ((name: string) => void) | null = null;

/** Marks such a place. Does nothing unless the member was started with GOFAIL_FAILPOINTS or GOFAIL_HTTP. */
export function failpoint(name: (typeof FAILPOINTS)[number]): void {
  listener?.(name);
}

export function setFailpointListener(onHit: typeof listener): void {
  listener = onHit;
}
