import type { Rng } from '../../../base/util/rng.js';
import type { Input } from '../../../base/wire/index.js';
import {
  ConfState,
  EMPTY,
  Entry,
  EntryType,
  RaftMessage,
  RaftMessageType,
  RaftSnapshot,
  SnapshotMetadata,
} from '../../../base/wire/index.js';
import type { MessageKind as Kind, SnapshotMeta } from '../../raft/index.js';
import { Message, MessageKind } from '../../raft/index.js';
import { Contexts } from './contexts.js';

/** Context of a vote request during a leadership transfer. */
const TRANSFER = Buffer.from('CampaignTransfer');

const KINDS: ReadonlySet<number> = new Set(Object.values(MessageKind).filter((kind) => kind !== MessageKind.Snap));

/** A message from an etcd member: either a raft message, or proposals that it forwards to us as its leader. */
export type Received =
  | { readonly kind: 'raft'; readonly message: Message }
  | { readonly kind: 'proposals'; readonly from: bigint; readonly entries: readonly Entry[] };

/** MsgSnap of an etcd leader. */
export interface EtcdSnapshot {
  readonly from: bigint;
  /** Term of the leader. */
  readonly term: number;
  readonly meta: SnapshotMeta;
  readonly v2Store: string;
}

/**
 * Translates between the messages of Keel's raft and raftpb messages. It omits the fields that only Keel members have: sessions, and the
 * commit index in votes and acknowledgements.
 *
 * | context | in raftpb |
 * |---|---|
 * | our heartbeat | u64 round of reads, u64 commit index; an etcd returns both, and so acknowledges the commit index |
 * | our read at an etcd leader | u64 random number of this process, u64 context; etcd ignores a context that it knows |
 * | etcd's heartbeats and reads | its own bytes, see `Contexts` |
 */
export class RaftCodec {
  readonly #contexts = new Contexts();
  readonly #process: bigint;

  constructor(rng: Rng) {
    this.#process = (BigInt(rng.below(0x7fff_ffff)) << 32n) | BigInt(rng.below(0x7fff_ffff));
  }

  /** @returns null for a ReadIndexResp whose context is no longer held, which must not be sent */
  encode(m: Message): Buffer | null {
    const { kind: type, to, from, term, index, logTerm, reject } = m;
    const out: { -readonly [K in keyof Input<RaftMessage>]: Input<RaftMessage>[K] } = { type, to, from, term, index };
    switch (type) {
      case MessageKind.App:
        Object.assign(out, { logTerm, commit: m.commit, entries: m.entries });
        break;
      case MessageKind.AppResp:
        if (reject) Object.assign(out, { reject, logTerm, rejectHint: m.rejectHint });
        break;
      case MessageKind.Vote:
      case MessageKind.PreVote:
        Object.assign(out, { logTerm, context: m.isForTransfer ? TRANSFER : EMPTY });
        break;
      case MessageKind.VoteResp:
      case MessageKind.PreVoteResp:
        out.reject = reject;
        break;
      case MessageKind.Heartbeat:
        Object.assign(out, { commit: m.commit, context: pair(BigInt(m.readRound), BigInt(m.commit)) });
        break;
      case MessageKind.HeartbeatResp:
        Object.assign(out, { index: 0, context: m.readRound === 0 ? EMPTY : this.#contexts.take(m.readRound) });
        break;
      case MessageKind.ReadIndex:
        // Reads are forwarded without a term, as proposals are.
        Object.assign(out, { term: 0, entries: [contextEntry(pair(this.#process, BigInt(m.readId)))] });
        break;
      case MessageKind.ReadIndexResp: {
        const context = this.#contexts.take(m.readId);
        if (context === undefined) return null;
        out.entries = [contextEntry(context)];
      }
    }
    return RaftMessage.encode(out);
  }

  encodeProposals(to: bigint, from: bigint, entries: readonly Entry[]): Buffer {
    return RaftMessage.encode({ type: RaftMessageType.PROP, to, from, entries });
  }

  /** @param v2Store JSON that an etcd 3.5 expects beside the database */
  encodeSnapshot(message: Message, { index, term, confState }: SnapshotMeta, v2Store: string): Buffer {
    const { voters, learners } = confState;
    const metadata = SnapshotMetadata.make({
      confState: ConfState.make({ voters: [...voters], learners: [...learners] }),
      index,
      term,
    });
    const snapshot = RaftSnapshot.make({ data: Buffer.from(v2Store), metadata });
    return RaftMessage.encode({
      type: MessageKind.Snap,
      to: message.to,
      from: message.from,
      term: message.term,
      snapshot,
    });
  }

  /**
   * @returns null if the message is not a MsgSnap
   * @throws WireError
   */
  decodeSnapshot(bytes: Buffer): EtcdSnapshot | null {
    const { type, from, term, snapshot } = RaftMessage.decode(bytes);
    const metadata = snapshot?.metadata;
    if (type !== MessageKind.Snap || metadata?.confState == null) return null;
    const { voters, learners } = metadata.confState;
    const meta = { index: metadata.index, term: metadata.term, confState: { voters, learners } };
    return { from, term, meta, v2Store: snapshot?.data.toString() ?? '' };
  }

  /**
   * @returns null for a stream's own heartbeat, for a ReadIndexResp that is not meant for this process, or for an unexpected kind
   * @throws WireError, RangeError
   */
  decode(bytes: Buffer): Received | null {
    const pb = RaftMessage.decode(bytes);
    if (pb.from === 0n) return null;
    if (pb.type === RaftMessageType.PROP) return { kind: 'proposals', from: pb.from, entries: pb.entries };
    if (!KINDS.has(pb.type)) return null;
    const m = new Message(pb.type as Kind, pb.to, pb.from, pb.term);
    m.logTerm = pb.logTerm;
    m.index = pb.index;
    m.commit = pb.commit;
    m.reject = pb.reject;
    if (pb.reject) m.rejectHint = pb.rejectHint;
    switch (m.kind) {
      case MessageKind.App:
        m.entries = pb.entries;
        break;
      case MessageKind.Vote:
      case MessageKind.PreVote:
        m.isForTransfer = pb.context.equals(TRANSFER);
        break;
      case MessageKind.Heartbeat:
        m.readRound = this.#contexts.hold(pb.context);
        break;
      case MessageKind.HeartbeatResp:
        if (pb.context.length === PAIR_BYTES) {
          m.readRound = ordinalAt(pb.context, 0);
          m.commit = ordinalAt(pb.context, 8);
        }
        break;
      case MessageKind.ReadIndex:
        m.readId = this.#contexts.hold(pb.entries[0]?.data ?? EMPTY);
        break;
      case MessageKind.ReadIndexResp: {
        const context = pb.entries[0]?.data;
        if (context?.length !== PAIR_BYTES || context.readBigUInt64BE(0) !== this.#process) return null;
        m.readId = ordinalAt(context, 8);
      }
    }
    return { kind: 'raft', message: m };
  }
}

/** Reads a u64, big endian. @throws RangeError beyond 2^53, which no index or counter reaches */
export function ordinalAt(bytes: Buffer, at: number): number {
  const n = Number(bytes.readBigUInt64BE(at));
  if (!Number.isSafeInteger(n)) throw new RangeError(`an index of ${n}`);
  return n;
}

const PAIR_BYTES = 16;

function pair(first: bigint, second: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(PAIR_BYTES);
  bytes.writeBigUInt64BE(first, 0);
  bytes.writeBigUInt64BE(second, 8);
  return bytes;
}

function contextEntry(data: Buffer): Entry {
  return new Entry(EntryType.NORMAL, 0, 0, data);
}
