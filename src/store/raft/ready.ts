import type { Entry } from './entry.js';
import type { Message } from './message.js';
import type { HardState, ReadState, SnapshotMeta, SoftState } from './types.js';

/**
 * Work for the server. DESIGN.md has the whole contract, which in short is:
 *
 * 1. Send `messages` at once.
 * 2. Persist, as one unit and in the order of the Readys: `snapshot`, `entries` (an entry replaces those at and after
 *    its index), `hardState`; with fsync if `mustSync`. Then send `messagesAfterPersist`, then call
 *    `raft.persisted(token)`. Later Readys may be taken while this is under way.
 * 3. Apply `committedEntries` in order (a quorum has them on disk), call `raft.applyConfChange` for those that are
 *    configuration changes, then `raft.applied(index)`.
 * 4. Serve `readStates` once their index is applied.
 */
export class Ready {
  /** Rises by one with each Ready. `persisted(token)` acknowledges this Ready and all before it. */
  token: number;
  /** Null if the hard state has not changed since the last Ready. */
  hardState: HardState | null;
  /** In order of index, without gaps. */
  entries: readonly Entry[];
  /** Snapshot to install; its data arrived beside its message. Such a Ready has no entries. */
  snapshot: SnapshotMeta | null;
  /** Messages to send at once. */
  messages: Message[];
  /** Messages to send when this Ready and all before it are durable. */
  messagesAfterPersist: Message[];
  committedEntries: readonly Entry[];
  readStates: ReadState[];
  /** Null if unchanged. */
  softState: SoftState | null;
  /** An fsync is needed: there are entries, a snapshot, a new term or a vote. */
  mustSync: boolean;

  constructor(token: number) {
    this.token = token;
    this.hardState = null;
    this.entries = [];
    this.snapshot = null;
    this.messages = [];
    this.messagesAfterPersist = [];
    this.committedEntries = [];
    this.readStates = [];
    this.softState = null;
    this.mustSync = false;
  }
}
