/** The TypeScript client of Keel and of any etcd v3: `import { KeelClient } from 'keel/client'`. */

export type { Caller, CallOptions } from './calls/caller.js';
export type { CallMessage, ReconnectMessage, RetryMessage, SessionLostMessage } from './calls/diagnostics.js';
export type { CronCoordinator, OnceOptions, TickRun } from './concurrency/once.js';
export type { HeldLock, LockOptions } from './concurrency/with-lock.js';
export type { ClientEnv } from './core/env.js';
export { GrpcCode, type Status } from './core/status.js';
export type {
  Call as TransportCall,
  CallOptions as TransportCallOptions,
  Connection,
  Dialer,
  Metadata,
  Stream,
  StreamHandlers,
  UnaryDone,
} from './core/transport.js';
export { type ErrorCode, KeelError } from './errors.js';
export { KeelClient, type KeelClientOptions } from './keel-client.js';
export { type Bytes, type KeyRange, prefixEnd } from './messages/bytes.js';
export type { GuardOptions } from './messages/guard.js';
export {
  Compare,
  type Comparison,
  type DeleteOptions,
  type GetOptions,
  type LeaseId,
  Op,
  type PutOptions,
  Txn,
  type TxnInput,
  type TxnSpec,
} from './messages/ops.js';
export type {
  DeleteResult,
  Header,
  KeyValue,
  OpResult,
  PutResult,
  RangeResult,
  TxnResult,
  WatchEvent,
} from './messages/results.js';
export { Namespace } from './namespace.js';
export type { ScanOptions } from './recipe-parts/scan.js';
export { AuthService, type Permission, type PermissionKind } from './services/auth.js';
export { ClusterService, type Member, type MembersResult } from './services/cluster.js';
export { KvService, type WriteOptions } from './services/kv.js';
export {
  KeepAlive,
  type LeaseGrantResult,
  type LeaseKeepAliveResult,
  LeaseService,
  type LeaseTimeToLiveResult,
} from './services/lease.js';
export {
  type Alarm,
  type AlarmName,
  MaintenanceService,
  type SnapshotChunk,
  type StatusResult,
} from './services/maintenance.js';
export { Watch, type WatchBatch, type WatchEvents, type WatchOptions } from './services/watch.js';
export { Election } from './sessions/election.js';
export { Mutex } from './sessions/mutex.js';
export { Session, type SessionOptions } from './sessions/session.js';
export { GrpcDialer, type GrpcDialerOptions } from './transport/grpc-transport.js';
export type { PemSource, TlsOptions } from './transport/tls.js';
export type { StandardSchema } from './values/formats.js';
export type { History, HistoryOptions } from './values/history.js';
export type { EntriesOptions, Page, PageEntry, PageOptions } from './values/listings.js';
export { LiveMap, type LiveMapEvents } from './values/live-map.js';
export type { ReachedOptions } from './values/live-waits.js';
export type { PutAllEntries, PutAllOptions } from './values/put-all.js';
export { type RegisterOptions, Registration, type RegistrationEvents } from './values/registration.js';
export type { Isolation, StmOptions, Transaction } from './values/stm.js';
export type { Change, InvalidOptions } from './values/stored.js';
export { DELETE, type Updated, type UpdateOptions } from './values/update.js';
export { ValueWatch, type ValueWatchOptions, type WatchedChange } from './values/value-watch.js';
export { type ValueOptions, type ValueResult, Values } from './values/values.js';
