export { ETCD_VERSION, KEEL_VERSION, STORAGE_VERSION } from '../util/versions.js';
export type * from './api.js';
export type { AuthAnswers } from './auth/auth-apply.js';
export { INTERNAL_CALL } from './auth/auth-gate.js';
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
export type { MemberFigures } from './figures.js';
export { clusterIdOf, memberIdOf } from './ids.js';
export { Member } from './member.js';
export { checkPeerUrls } from './members/peer-urls.js';
export { openClientSnapshot } from './snapshots/client-snapshot.js';
export { mustBeEmpty, type Restored, type RestoreOptions, restoreMember } from './snapshots/restore.js';
export { asListed } from './start/bootstrap.js';
export { openMember } from './start/open.js';
export { GRANT_COST, putCost, txnCost } from './upkeep/quota.js';
