/** Kube objects in an etcd v3 store: `openRegistry(client).store(spec)`. */
export { decodeStored, encodeStored, isComplete, markComplete, withResourceVersion } from './codec.js';
export { COMPACT_KEY } from './compactor.js';
export { EncodedObject } from './encoded-object.js';
export type { EncryptionOf } from './encryption.js';
export { parseEncryptionConfig } from './encryption-config.js';
export type {
  CreateOptions,
  EventType,
  ListOptions,
  ListPosition,
  NamespaceGuard,
  ObjectFilter,
  ObjectStore,
  Preconditions,
  Registry,
  StoreEvent,
  StoreSpec,
  StoreWatch,
  Updated,
  UpdateOptions,
  VersionMatch,
  WatchOptions,
  WatchSink,
} from './object-store.js';
export { ChangeEvent, ObjectList } from './object-store.js';
export { checkListQuery, checkWatchQuery, type ListQuery, parseResourceVersion } from './read-point.js';
export { DEFAULT_PREFIX, openRegistry, type RegistryOptions } from './registry.js';
export { storeError } from './store-error.js';
