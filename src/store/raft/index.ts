export { type InitialState, type RaftConfig, type RaftRng, type ResolvedConfig, validate } from './config.js';
export { ConfChange, ConfChangeType, Entry, EntryType } from './entry.js';
export { RaftError } from './errors.js';
export { entryBytes } from './log.js';
export { MESSAGE_NAMES, Message, MessageKind, NO_ENTRIES } from './message.js';
export { type LogReader, Raft } from './raft.js';
export { Ready } from './ready.js';
export { type PeerStatus, ProgressState, type RaftStatus } from './status.js';
export {
  type ConfState,
  type HardState,
  NONE,
  type NodeId,
  type OlderLog,
  type ProposeResult,
  type ReadIndexResult,
  type ReadState,
  Role,
  type SnapshotMeta,
  type SoftState,
  type TransferResult,
} from './types.js';
