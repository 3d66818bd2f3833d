/** The TypeScript client of Keel and of any etcd v3: `import { KeelClient } from 'keel/client'`. */
export { AuthService, type Permission, type PermissionKind } from './auth.js';
export { type Bytes, type KeyRange, prefixEnd } from './bytes.js';
export type { Caller, CallOptions } from './caller.js';
export { ClusterService, type Member, type MembersResult } from './cluster.js';
export { Election } from './concurrency/election.js';
export { Mutex } from './concurrency/mutex.js';
export type { CronCoordinator, OnceOptions, TickRun } from './concurrency/once.js';
export { Session, type SessionOptions } from './concurrency/session.js';
export type { Isolation, StmOptions, Transaction, UpdateOptions } from './concurrency/stm.js';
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
export type { CallMessage, ReconnectMessage, RetryMessage, SessionLostMessage } from './diagnostics.js';
export { type ErrorCode, KeelError } from './errors.js';
export type { StandardSchema } from './formats.js';
export { GrpcDialer, type GrpcDialerOptions } from './grpc-transport.js';
export type { GuardOptions } from './guard.js';
export { KeelClient, type KeelClientOptions } from './keel-client.js';
export { KvService, type WriteOptions } from './kv.js';
export {
  KeepAlive,
  type LeaseGrantResult,
  type LeaseKeepAliveResult,
  LeaseService,
  type LeaseTimeToLiveResult,
} from './lease.js';
export { LiveMap, type LiveMapEvents } from './live-map.js';
export {
  type Alarm,
  type AlarmName,
  MaintenanceService,
  type SnapshotChunk,
  type StatusResult,
} from './maintenance.js';
export { Namespace } from './namespace.js';
export {
  Compare,
  type Comparison,
  type DeleteOptions,
  type GetOptions,
  type LeaseId,
  Op,
  type PutOptions,
  Txn,
  type TxnSpec,
} from './ops.js';
export { type RegisterOptions, Registration, type RegistrationEvents } from './registration.js';
export type {
  DeleteResult,
  Header,
  KeyValue,
  OpResult,
  PutResult,
  RangeResult,
  TxnResult,
  WatchEvent,
} from './results.js';
export type { ScanOptions } from './scan.js';
export type { PemSource, TlsOptions } from './tls.js';
export { type ValueOptions, Values } from './values.js';
export { Watch, type WatchBatch, type WatchEvents, type WatchOptions } from './watch.js';
