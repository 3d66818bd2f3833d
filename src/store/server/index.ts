export { ETCD_VERSION, KEEL_VERSION, STORAGE_VERSION } from '../../base/release/versions.js';
export type * from './api.js';
export {
  ConfigError,
  defaultTuning,
  type InitialMember,
  type MemberConfig,
  type MemberTuning,
  memberDefaults,
  validate,
} from './config.js';
export { inspect } from './data-dir/inspect.js';
export { COPIES_HAVE_NO_KEYS, isMarker } from './data-dir/markers.js';
export { refusal, ServerError, type ServerErrorCode } from './errors.js';
export { clusterIdOf, memberIdOf } from './ids.js';
export { readCheckpointBlocks } from './maintenance/checkpoint-file.js';
export { openClientSnapshot, openPinSnapshot } from './maintenance/client-snapshot.js';
export { Member } from './member/member.js';
export { type MemberMetrics, MISMATCHES } from './metrics.js';
export { type Phase, Phases } from './phases.js';
export { TlsWait } from './reconcile/tls-wait.js';
export { ANONYMOUS } from './requests/call-identity.js';
export { INTERNAL_CALL } from './requests/callers.js';
export { checkPeerUrls, findSameUrls, TCP_ONLY } from './requests/peer-urls.js';
export { asListed } from './start/bootstrap.js';
export { beginRestore, mustBeEmpty, type Restored, type RestoreOptions, restoreMember } from './start/restore.js';
export { isDataFailure, openMember } from './start/run.js';
export { GRANT_COST, putCost, txnCost } from './state/quota.js';
export type { AuthResults } from './state/results.js';
