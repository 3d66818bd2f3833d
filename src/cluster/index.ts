export {
  type ClusterConfig,
  ClusterConfigError,
  type ClusterMember,
  dataDirOf,
  hasData,
  loadClusterConfig,
  memberArgs,
} from './cluster-config.js';
export { tokenFilePath } from './cluster-token.js';
export { writeDefaultConfig } from './config-file.js';
export { awaitAcknowledgement, type ControlRequest, sendControl, stopCluster } from './control.js';
export { describeFault, Faults, type FaultTarget } from './faults.js';
export { SUPERVISED } from './member-channel.js';
export { resetHistoriesPath } from './reset-histories.js';
export { findCluster, logFilePath, mustNotRun, readRunFile, runFilePath } from './run-file.js';
export { type LogSubject, ShortLines } from './short-lines.js';
export type { MemberData, StoredVersion } from './start-facts.js';
export { mustBeStartable } from './startup.js';
export { Supervisor } from './supervisor.js';
export { mustNotServeDeletedData } from './taken-ports.js';
