import { failpoint } from '../../../../base/store/failpoints.js';
import { hex } from '../../../../base/util/bytes/hex.js';
import { DurationsBy } from '../../../../base/util/collections/histogram.js';
import type { Env } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { MvccStore, Preload } from '../../../mvcc/index.js';
import type { PeerHub, SnapshotSink } from '../../../peer/index.js';
import type { Raft, Ready, SnapshotMeta } from '../../../raft/index.js';
import { Message, MessageKind } from '../../../raft/index.js';
import type { StoredBackend } from '../../../storage/backend/index.js';
import type { SnapshotHeader } from '../../../storage/snapshot/index.js';
import { exportSnapshot, SnapshotImport } from '../../../storage/snapshot/index.js';
import { parseConfState } from '../../state/conf-changes.js';
import type { MemberParts } from '../parts.js';
import { Continuation } from './continuation.js';
import { DatabaseSink } from './database-sink.js';
import type { KeptLog } from './kept-log.js';
import { sendDatabase } from './send-database.js';

/** Size of the first chunk: the leader's term, u64 big endian. The exporter's chunks follow. */
const TERM_BYTES = 8;
/** After this many failures in a row, the pause before a member's next snapshot doubles from PAUSE_MS up to PAUSE_MS_MAX. */
const QUICK_TRIES = 3;
const PAUSE_MS = 200;
const PAUSE_MS_MAX = 5000;

/** Completely received snapshot. */
interface ReceivedSnapshot {
  readonly header: SnapshotHeader;
  readonly rows: SnapshotImport;
  readonly preload: Preload;
}

/**
 * Sends and receives snapshots between members. The sender streams the backend's rows at its flushed index. The receiver
 * writes them to a second store, and passes the MsgSnap to raft once all rows are verified. If raft accepts it, the stores
 * are swapped; the old state is served until then.
 */
export class SnapshotTransfer {
  /** Transfers by peer, for metrics. */
  readonly sent = new DurationsBy<bigint>(0.1, 10);
  readonly received = new DurationsBy<bigint>(0.1, 10);
  readonly #env: Env;
  readonly #log: Logger;
  readonly #backend: StoredBackend;
  readonly #mvcc: MvccStore;
  readonly #raft: Raft;
  readonly #hub: PeerHub;
  readonly #wake: () => void;
  readonly #kept: KeptLog;
  readonly #isQuarantined: () => boolean;
  /** For each member that is being sent a snapshot, the term in which the transfer began. */
  readonly #sending = new Map<bigint, number>();
  /** For each member, the number of transfers in a row that have failed. */
  readonly #failures = new Map<bigint, number>();
  #receiving: SnapshotImport | null = null;
  #arrived: ReceivedSnapshot | null = null;
  #installing = false;
  #readers: (() => void)[] = [];

  constructor(
    parts: Pick<MemberParts, 'env' | 'backend' | 'mvcc' | 'raft'> & {
      hub: PeerHub;
      kept: KeptLog;
      isQuarantined: () => boolean;
      wake: () => void;
    },
  ) {
    this.#env = parts.env;
    this.#log = parts.env.log.with({ caller: 'store/server/replication/snapshots/snapshot-transfer.ts' });
    this.#backend = parts.backend;
    this.#mvcc = parts.mvcc;
    this.#raft = parts.raft;
    this.#hub = parts.hub;
    this.#kept = parts.kept;
    this.#isQuarantined = parts.isQuarantined;
    this.#wake = parts.wake;
  }

  // --- the sender ---

  /** Sends the snapshot of a MsgSnap, and reports the outcome to raft. */
  send(message: Message): void {
    const { to, term } = message;
    const leads = (): boolean => this.#raft.isLeader && this.#raft.term === term;
    // A snapshot is already being sent, and its outcome is reported for this request too.
    if (!leads() || this.#sending.get(to) === term) return;
    this.#sending.set(to, term);
    this.#kept.hold(to, this.#raft.appliedIndex);
    this.#log.info('sending database snapshot', { to: hex(to), bytes: this.#backend.sizeInUse });
    const ended = this.sent.begin(to, this.#env.clock.now);
    const report = (err: Error | null): void => {
      ended(err === null);
      if (err === null) this.#log.info('sent database snapshot', { to: hex(to) });
      else this.#log.warn('failed to send database snapshot', { to: hex(to), error: err.message });
      if (err !== null && leads()) this.#kept.release(to);
      this.#afterPause(to, err, () => {
        if (this.#sending.get(to) === term) this.#sending.delete(to);
        if (!leads()) return;
        this.#raft.reportSnapshot(to, err === null);
        this.#wake();
      });
    };
    const obstacle = (): Error | null => (this.#isQuarantined() ? new Error('this member has diverged') : null);
    this.#backend.flush((flushError) => {
      if (flushError !== null) return report(flushError);
      this.#backend.pin((err, pin) => {
        if (err !== null || pin === null) return report(err);
        if (this.#hub.isEtcd(to))
          return sendDatabase({ env: this.#env, hub: this.#hub, pin, obstacle }, message, report);
        const rows = exportSnapshot(pin, this.#env.timers);
        let first = true;
        this.#hub.sendSnapshot(
          to,
          {
            next: (cb) => {
              if (!leads()) return cb(new Error('this member no longer leads'), null);
              if (obstacle() !== null) return cb(obstacle(), null);
              if (!first) return rows.next(cb);
              first = false;
              this.#env.timers.defer(() => cb(null, termChunk(term)));
            },
            recycle: (chunk) => rows.recycle(chunk),
            close: () => rows.close(),
          },
          report,
        );
      });
    });
  }

  /** Raft tries again at the next heartbeat, and each try flushes the store. A member may refuse snapshots until an operator acts. */
  #afterPause(to: bigint, err: Error | null, go: () => void): void {
    const failures = err === null ? 0 : (this.#failures.get(to) ?? 0) + 1;
    if (failures === 0) this.#failures.delete(to);
    else this.#failures.set(to, failures);
    if (failures <= QUICK_TRIES) go();
    else this.#env.timers.set(Math.min(PAUSE_MS * 2 ** (failures - QUICK_TRIES - 1), PAUSE_MS_MAX), go);
  }

  // --- the receiver ---

  /**
   * Accepts the leader's snapshot, and drops a snapshot that is still being received, whose sender may have died silently. It
   * refuses during an installation, because the new snapshot would replace the rows that are being installed. It also refuses a leader
   * that lacks this member's committed writes, since only the operator can tell which of the two histories to keep.
   */
  readonly receive = (from: bigint): SnapshotSink | null => {
    if (this.#installing || this.#arrived !== null) return null;
    if (this.#raft.lostEntries.leaderLacksCommitted && !this.#isQuarantined()) return null;
    if (this.#receiving !== null && from !== this.#raft.leader) return null;
    this.#receiving?.abort();
    this.#log.info('receiving database snapshot', { from: hex(from) });
    const preload = this.#mvcc.preload();
    const rows = new SnapshotImport(this.#env, this.#backend, preload);
    const continuation = new Continuation(this.#backend, this.#mvcc);
    rows.onRow = (row) => continuation.add(row);
    this.#receiving = rows;
    const ended = this.received.begin(from, this.#env.clock.now);
    let term = -1;
    return {
      write: (chunk, cb) => {
        if (term >= 0) return rows.write(chunk, cb);
        if (chunk.length !== TERM_BYTES) return cb(new Error('snapshot: the first chunk is not a term'));
        term = Number(chunk.readBigUInt64BE());
        cb(null);
      },
      end: (cb) => {
        rows.end((err, header) => {
          ended(this.#receiving === rows && header !== null);
          if (this.#receiving !== rows) return cb(new Error('snapshot: a newer one has taken its place'));
          this.#receiving = null;
          if (err !== null || header === null) return rows.abort(() => cb(err ?? new Error('snapshot: incomplete')));
          const refusal = this.#refusalOf(header, continuation, from);
          if (refusal !== null) return rows.abort(() => cb(refusal));
          this.#offer({ header, rows, preload }, from, term);
          cb(null);
        });
      },
      abort: () => {
        ended(false);
        if (this.#receiving === rows) this.#receiving = null;
        rows.abort();
      },
    };
  };

  /** As `receive`, for the database of an etcd leader. */
  readonly receiveDatabase = (from: bigint, term: number, meta: SnapshotMeta, v2Store: string): SnapshotSink | null => {
    const rows = this.receive(from);
    if (rows === null) return null;
    rows.write(termChunk(term), () => {});
    try {
      return new DatabaseSink(this.#env, this.#backend.sidePath(), { ...meta, v2Store }, rows);
    } catch (err) {
      rows.abort();
      this.#env.fatal(err as Error);
      return null;
    }
  };

  #refusalOf({ index }: SnapshotHeader, continuation: Continuation, from: bigint): Error | null {
    // Raft ignores a snapshot that is not ahead, and a diverged member's own writes prove nothing.
    if (index <= this.#raft.commitIndex || this.#isQuarantined()) return null;
    const revision = continuation.lackingRevision();
    if (revision === null) return null;
    this.#raft.lostEntries.foundLeaderLacking();
    this.#log.error(
      "snapshot refused: the leader lacks acknowledged writes of this member; keep this member's data directory, " +
        'and see "A leader lacks entries of a follower" in the runbook',
      { from: hex(from), revision },
    );
    return new Error(`snapshot: it lacks the write of revision ${revision}`);
  }

  #offer(arrived: ReceivedSnapshot, from: bigint, term: number): void {
    this.#arrived = arrived;
    const { index, term: snapshotTerm, confState } = arrived.header;
    const message = new Message(MessageKind.Snap, this.#raft.id, from, term);
    message.snapshot = { index, term: snapshotTerm, confState: parseConfState(confState) };
    this.#raft.step(message);
    this.#wake();
  }

  /** Discards a received snapshot that raft did not accept in this turn. */
  turnEnded(): void {
    const arrived = this.#arrived;
    if (arrived === null || this.#installing) return;
    this.#arrived = null;
    this.#log.info('discarded a database snapshot that raft did not accept', {
      'snapshot-index': arrived.header.index,
    });
    arrived.rows.abort();
  }

  /** Swaps in the snapshot of a Ready, and calls back with the key index that was built while the snapshot arrived. */
  install(ready: Ready, cb: (err: Error | null, preload?: Preload) => void): void {
    const arrived = this.#arrived;
    if (arrived === null || arrived.header.index !== ready.snapshot?.index) {
      return cb(new Error(`no rows for the snapshot at index ${ready.snapshot?.index}`));
    }
    this.#installing = true;
    failpoint('applyBeforeOpenSnapshot');
    arrived.rows.install((err) => cb(err, arrived.preload));
  }

  /** Called when all state in memory is reloaded from the new store; runs the waiting reads. */
  installed(): void {
    this.#installing = false;
    this.#arrived = null;
    const readers = this.#readers;
    this.#readers = [];
    for (const read of readers) read();
  }

  /** Runs a read of the local state at once. If a snapshot is being installed, the read waits until the installation has ended. */
  whenReadable(read: () => void): void {
    if (this.#installing) this.#readers.push(read);
    else read();
  }
}

function termChunk(term: number): Buffer {
  const chunk = Buffer.alloc(TERM_BYTES);
  chunk.writeBigUInt64BE(BigInt(term));
  return chunk;
}
