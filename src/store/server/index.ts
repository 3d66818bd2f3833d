export { ETCD_VERSION, KEEL_VERSION, STORAGE_VERSION } from '../../base/util/versions.js';
export type * from './api.js';
export { asListed } from './boot/bootstrap.js';
export { importEtcdData, needsImport } from './boot/import/index.js';
export { checkLogFolder, hasSeparateLog, hasStarted, LOG_LOCK } from './boot/log-folder.js';
export { Member } from './boot/member.js';
export { refuseForeignFolder, refuseUnfinishedRestore } from './boot/member-folder.js';
export { openMember } from './boot/open.js';
export { beginRestore, mustBeEmpty, type Restored, type RestoreOptions, restoreMember } from './boot/restore.js';
export {
  ConfigError,
  defaultTuning,
  type InitialMember,
  type MemberConfig,
  type MemberTuning,
  memberDefaults,
  validate,
} from './config.js';
export { refusal, ServerError, type ServerErrorCode } from './errors.js';
export { clusterIdOf, memberIdOf } from './ids.js';
export { readCheckpointBlocks } from './maintenance/checkpoint-file.js';
export { openClientSnapshot, openPinSnapshot } from './maintenance/client-snapshot.js';
export type { MemoryKeeper } from './maintenance/memory-keeper.js';
export { MEMORY_BUDGET_MIN, memoryShares } from './memory-shares.js';
export type { MemberMetrics } from './metrics.js';
export { INTERNAL_CALL } from './requests/auth-gate.js';
export { checkPeerUrls, findSameUrls } from './requests/peer-urls.js';
export type { AuthAnswers } from './state/auth-apply.js';
export { GRANT_COST, putCost, txnCost } from './state/quota.js';
