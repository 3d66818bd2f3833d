import type { Env } from '../../../base/util/interfaces/env.js';
import type { PeerHandlers, PeerResponder, SnapshotSink } from '../../peer/index.js';
import type { Message, Raft, SnapshotMeta } from '../../raft/index.js';
import { MessageKind, RaftError } from '../../raft/index.js';
import { WalError } from '../../storage/wal/index.js';
import { noteDamage } from '../data-dir/damage.js';
import type { Folders } from '../data-dir/paths.js';
import { logFolder } from '../data-dir/paths.js';
import type { Proposals } from './proposals.js';
import type { SnapshotTransfer } from './snapshots/snapshot-transfer.js';

const ELECTED_BY_OLD_COPY =
  'Old copies of data directories were probably put back, so each of the two members may have writes that the other lacks. ' +
  'Keep both data directories, and see "A leader lacks entries of a follower" in the runbook';

export interface PeerInboxParts {
  readonly env: Env;
  readonly config: Folders;
  readonly raft: Raft;
  readonly proposals: Proposals;
  readonly snapshots: Pick<SnapshotTransfer, 'receive' | 'receiveDatabase'>;
  readonly removal: { refused(by: bigint): void };
  readonly questions: Pick<PeerHandlers, 'onRequest'>;
  readonly ticker: { heartbeat(): void; hurry(): void };
  readonly linkWatch: { heartbeatAnswered(from: bigint): void };
  readonly succession: { beforeStep(message: Message): void };
  readonly wake: () => void;
  /** A member that is behind in syncing or applying drops further entries while it has more bytes of entries than this in memory. */
  readonly backlogBytes: () => number;
}

/** Dispatches the messages, requests and snapshots that arrive from other members. */
export class PeerInbox implements PeerHandlers {
  readonly #parts: PeerInboxParts;
  readonly #requestTimeoutMs: number;

  constructor(parts: PeerInboxParts, requestTimeoutMs: number) {
    this.#parts = parts;
    this.#requestTimeoutMs = requestTimeoutMs;
  }

  onMessages(from: bigint, messages: Message[]): void {
    const { raft, ticker, linkWatch, succession, wake } = this.#parts;
    const tellsNothingNew = messages.every((message) => this.#isLateResponse(message));
    for (const message of messages) {
      if (message.kind === MessageKind.Heartbeat) ticker.heartbeat();
      else if (message.kind === MessageKind.HeartbeatResp) linkWatch.heartbeatAnswered(from);
      if (message.term > raft.term || message.kind === MessageKind.TimeoutNow) succession.beforeStep(message);
      if (!this.#hasNoRoomFor(message)) this.#step(message);
      if (raft.lostEntries.lostIndex > 0 && !raft.lostEntries.withholdsVote) return this.#stopForRepair();
    }
    if (!tellsNothingNew || raft.hasReady()) wake();
  }

  /** Whether a message only confirms a log that is already fully committed. The slower follower sends such a response for each write. */
  #isLateResponse({ kind, index, commit }: Message): boolean {
    const { lastIndex, commitIndex } = this.#parts.raft;
    if (commitIndex !== lastIndex) return false;
    return kind === MessageKind.AppResp
      ? index === lastIndex
      : kind === MessageKind.HeartbeatResp && commit === lastIndex;
  }

  /** Whether to drop an append. A leader waits only for a quorum, so entries would pile up on a slow follower. Raft resends them. */
  #hasNoRoomFor({ kind, entries }: Message): boolean {
    const { raft, backlogBytes } = this.#parts;
    if (kind !== MessageKind.App || entries.length === 0) return false;
    return raft.log.bytes > backlogBytes() && raft.log.appliedStable < raft.commitIndex;
  }

  #step(message: Message): void {
    const { raft, env } = this.#parts;
    try {
      raft.step(message);
    } catch (err) {
      if (!(err instanceof RaftError)) throw err;
      // Write no note: only the operator can tell which of the two histories to keep.
      env.fatal(new RaftError(err.code, `${err.message}. ${ELECTED_BY_OLD_COPY}`));
    }
  }

  /**
   * Stops a member whose log lacks entries that it had acknowledged, so that the next start sets the log aside. The directory is an old
   * copy, or a power cut has reverted the mark, after which damage looks like a torn tail.
   */
  #stopForRepair(): void {
    const { raft, env, config } = this.#parts;
    const { lastIndex } = raft;
    const { lostIndex } = raft.lostEntries;
    const fault = lostIndex > lastIndex ? `ends at entry ${lastIndex}` : "differs from the leader's";
    const reason = `the log ${fault}, and this member had acknowledged entry ${lostIndex}`;
    noteDamage(env.disk, config.dataDir, 'log', reason);
    env.fatal(new WalError('ERR_WAL_ROT', reason, logFolder(config)));
  }

  onForward(from: bigint, forwarded: Buffer[], term: number): void {
    const { raft, env, proposals, wake } = this.#parts;
    raft.lazyReplication.clientWaitsAt(from);
    const until = env.clock.now() + this.#requestTimeoutMs;
    for (const data of forwarded) proposals.addForeign(data, until, term);
    wake();
  }

  onRequest(from: bigint, kind: string, body: unknown, reply: PeerResponder): void {
    this.#parts.questions.onRequest(from, kind, body, reply);
  }

  onSnapshot(from: bigint): SnapshotSink | null {
    return this.#parts.snapshots.receive(from);
  }

  onDatabase(from: bigint, term: number, meta: SnapshotMeta, v2Store: string): SnapshotSink | null {
    return this.#parts.snapshots.receiveDatabase(from, term, meta, v2Store);
  }

  onPeerDown(id: bigint, evidence: boolean): void {
    const { raft, ticker, wake } = this.#parts;
    if (id === raft.leader) ticker.hurry();
    if (evidence) raft.quickFailover.peerDown(id);
    raft.reportUnreachable(id);
    wake();
  }

  onPeerUp(_id: bigint): void {
    this.#parts.wake();
  }

  onRemoved(by: bigint): void {
    this.#parts.removal.refused(by);
  }
}
