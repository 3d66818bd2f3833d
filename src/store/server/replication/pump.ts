import { failpoint } from '../../../base/store/failpoints.js';
import { assert } from '../../../base/util/assert.js';
import { exponential } from '../../../base/util/collections/histogram.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Env, IoCallback } from '../../../base/util/interfaces/env.js';
import { entryWire } from '../../../base/wire/index.js';
import type { PeerHub } from '../../peer/api.js';
import type { Entry, HardState, Message, Raft, Ready, SnapshotMeta, SoftState } from '../../raft/index.js';
import { entryBytes, MessageKind, Role } from '../../raft/index.js';
import type { Wal } from '../../storage/wal/index.js';
import type { Applier } from '../state/applier.js';
import type { LogSyncs } from './log-syncs.js';
import { Pacer } from './pacer.js';
import type { Proposals, Queued } from './proposals.js';
import type { ReadIndexer } from './read-index.js';
import type { Waker } from './waker.js';
import { walSnapshot } from './wal-snapshot.js';

/** Time for applying entries in one turn. */
const APPLY_MS = 5;
/** Bytes of entries applied between checks of the clock. */
const APPLY_BYTES = 32 << 10;
/** Bytes of proposals passed to raft or to the leader at once. */
const BATCH_BYTES_MAX = 1 << 20;

export interface PumpParts {
  readonly env: Env;
  readonly raft: Raft;
  readonly wal: Wal;
  readonly hub: PeerHub;
  /** Nothing is applied while the backend is full. */
  readonly backend: { readonly full: boolean; readonly appliedIndex: number; onDrain: (() => void) | null };
  /** Entries that are applied lazily are due at once when a client begins to watch. */
  readonly mvcc: { readonly watch: { onWatched: (() => void) | null } };
  readonly disk: { readonly logHangs: boolean };
  readonly syncs: LogSyncs;
  readonly waker: Waker;
  readonly lazyGapMs: number;
  readonly proposals: Proposals;
  /** Adds the revokes that the grants of a batch need. */
  readonly grants: { split(batch: readonly Buffer[]): Buffer[] };
  readonly indexer: ReadIndexer;
  readonly applier: Applier;
  readonly leadership: { changed(state: SoftState): void };
  /** Streams the snapshot of a MsgSnap. */
  readonly transfer: { send(message: Message): void };
  /** Installs the snapshot of a Ready. The pump pauses until `done`. */
  readonly installer: { install(ready: Ready, done: IoCallback): void };
  /** Whether clients watch or read at this member. */
  readonly hasLocalClients: (now: number) => boolean;
  /** Called before and after entries are applied and reads confirmed. */
  readonly answering: () => void;
  readonly answered: () => void;
  /** Called once all work of a turn is started. */
  readonly turnEnded: (now: number) => void;
}

/**
 * The steps that remain for a Ready once it is durable. Keeping the Ready itself would keep sent entries in memory while the disk
 * hangs.
 */
interface InFlight {
  readonly token: number;
  readonly messagesAfterPersist: readonly Message[];
  durable: boolean;
}

interface Install {
  readonly ready: Ready;
  readonly snapshot: SnapshotMeta;
  readonly flight: InFlight;
}

/**
 * Main loop of a member. Once a turn it passes queued proposals and reads to raft, then executes raft's Readys. Messages are
 * sent in parallel with the disk write, except votes and acknowledgements, which wait for it (raft/DESIGN.md, "the Ready contract").
 *
 *   proposals, reads, messages, ticks ──> raft ──> send │ persist ──> acknowledge │ apply ──> responses
 */
export class Pump {
  readonly #env: Env;
  readonly #raft: Raft;
  readonly #wal: Wal;
  readonly #hub: PeerHub;
  readonly #proposals: Proposals;
  readonly #indexer: ReadIndexer;
  readonly #parts: PumpParts;
  readonly #applier: Applier;
  readonly #pacer: Pacer;
  /** Readys that are not acknowledged yet, in order of token. */
  readonly #inFlight = new RingBuffer<InFlight>();
  /** Entries in one write to the log. */
  readonly walBatches = exponential(1, 4, 8);
  /** Entries applied in one turn. */
  readonly applyBatches = exponential(1, 4, 8);
  /** Time spent applying entries in one turn, seconds. */
  readonly applyTimes = exponential(0.0001, 2, 16);
  readonly #toApply = new RingBuffer<readonly Entry[]>();
  /** Entries whose apply takes more than a turn. */
  #halfApplied: readonly Entry[] | null = null;
  #installing = false;
  /** After a failed install the pump stays paused, but a stop must not wait for it. */
  #hasInstallFailed = false;
  /** Commit index of the last hard state written. It stays unchanged during a snapshot's install, until the new store is in place. */
  #commitWritten: number;
  /** Last hard state that this process has written; null before the first. */
  #written: HardState | null = null;

  /** @param commit commit index of the hard state in the log */
  constructor(parts: PumpParts, commit: number) {
    this.#parts = parts;
    this.#env = parts.env;
    this.#raft = parts.raft;
    this.#wal = parts.wal;
    this.#hub = parts.hub;
    this.#proposals = parts.proposals;
    this.#indexer = parts.indexer;
    this.#applier = parts.applier;
    this.#pacer = new Pacer(parts.env, parts.raft, parts.waker.wake, () => this.#saveCommit(), parts.lazyGapMs);
    this.#commitWritten = commit;
    parts.waker.run = () => this.#run();
    parts.backend.onDrain = parts.waker.wake;
    parts.mvcc.watch.onWatched = parts.waker.wake;
  }

  /** Whether a snapshot is being installed. */
  get installing(): boolean {
    return this.#installing && !this.#hasInstallFailed;
  }

  /** Whether an entry is applied in part. */
  get applying(): boolean {
    return this.#halfApplied !== null;
  }

  #run(): void {
    if (this.#installing) return;
    const now = this.#env.clock.now();
    this.#raft.lazyReplication.setHasLocalClients(this.#parts.hasLocalClients(now));
    this.#submit(now);
    this.#indexer.startRound(now);
    while (!this.#installing && this.#raft.hasReady()) this.#handle(this.#raft.ready());
    this.#proposals.commitTimes.note(this.#raft.commitIndex, this.#raft.appliedIndex, now);
    this.#parts.answering();
    try {
      this.#apply();
    } finally {
      this.#parts.answered();
    }
    this.#hub.flush();
    if (!this.#installing) this.#parts.turnEnded(now);
    this.#pacer.turnEnded(now);
    // Applying may have made new Readys possible (a page of committed entries, a configuration change).
    if (!this.#installing && (this.#raft.hasReady() || this.#indexer.isRoundDue)) this.#parts.waker.wake();
  }

  #submit(now: number): void {
    const { leader } = this.#raft;
    if (leader === 0n || this.#proposals.queuedCount === 0) return;
    const leads = leader === this.#raft.id;
    if (leads) this.#pacer.roundStarted(now);
    const term = leads || this.#hub.keepsTerms(leader) ? this.#raft.term : 0;
    while (this.#proposals.queuedCount > 0) {
      const batch = this.#proposals.take(BATCH_BYTES_MAX, now, term, leads);
      if (batch.length === 0) return;
      if (!this.#accepted(leader, batch, term)) {
        this.#proposals.putBack(batch);
        return;
      }
    }
  }

  #accepted(leader: bigint, batch: readonly Queued[], term: number): boolean {
    const datas = this.#parts.grants.split(batch.map((queued) => queued.data));
    if (leader === this.#raft.id) return this.#raft.propose(datas) === 'accepted';
    return this.#hub.forward(leader, datas, term);
  }

  #handle(ready: Ready): void {
    if (ready.softState !== null) this.#parts.leadership.changed(ready.softState);
    if (this.isLeader) failpoint('raftBeforeLeaderSend');
    for (const message of ready.messages) this.#send(message);
    for (const state of ready.readStates) this.#indexer.confirmed(state.ctx, state.index);
    if (ready.committedEntries.length > 0) this.#toApply.push(ready.committedEntries);
    const flight: InFlight = { token: ready.token, messagesAfterPersist: ready.messagesAfterPersist, durable: false };
    this.#inFlight.push(flight);
    if (ready.snapshot !== null) this.#install(ready, flight);
    else if (ready.mustSync) {
      // Send before writing: the round trip to a follower's disk takes longer than the write to our own.
      if (ready.messages.length > 0) this.#hub.flush();
      this.#persist(ready, flight);
    } else {
      assert(ready.entries.length === 0, 'pump: entries would be acknowledged without a sync');
      if (ready.hardState !== null) this.#defer(ready.hardState);
      this.#durable(flight);
    }
  }

  #send(message: Message): void {
    if (message.kind === MessageKind.Snap) this.#parts.transfer.send(message);
    else this.#hub.send(message);
  }

  /**
   * Defers the write of a new commit index, which no acknowledgement depends on: under load it is written with the next entries. A
   * write of its own would wake the disk's thread and the main thread as often as writes of entries do.
   */
  #defer(hardState: HardState): void {
    const { term, vote } = this.#written ?? hardState;
    assert(hardState.term === term && hardState.vote === vote, 'pump: a new term or vote would not be synced');
    this.#recordWritten(hardState);
    this.#wal.defer(hardState);
    this.#pacer.commitMoved(this.#env.clock.now());
  }

  /**
   * Checks a hard state against the previous one, before it goes to the log. The first one of a process is exempt, because raft
   * lowers the commit index at the start if a damaged log has lost its end.
   */
  #recordWritten(next: HardState): void {
    const { term, vote, commit } = this.#written ?? next;
    assert(next.term >= term, () => `pump: the written term ${term} would fall to ${next.term}`);
    assert(next.term > term || vote === 0n || next.vote === vote, () => `pump: the vote in term ${term} would change`);
    assert(next.commit >= commit, () => `pump: the written commit index ${commit} would fall to ${next.commit}`);
    this.#written = next;
    this.#commitWritten = next.commit;
  }

  #saveCommit(): void {
    if (this.#parts.waker.stopped) return;
    this.#wal.saveDeferred((err) => {
      if (err !== null) this.#env.fatal(err);
    });
  }

  #persist({ hardState, entries }: Ready, flight: InFlight): void {
    // This gives each entry the encoded form that the WAL's type of an entry requires, which the cast below cannot tell the compiler.
    for (const entry of entries) entryWire(entry);
    if (entries.length > 0) this.walBatches.observe(entries.length);
    failpoint('raftBeforeSave');
    if (hardState !== null) this.#recordWritten(hardState);
    const now = this.#env.clock.now();
    if (entries.length > 0) this.#pacer.entriesWritten(now);
    this.#parts.syncs.began(now);
    this.#wal.save(hardState, entries as never, { sync: true }, (err) => {
      if (err !== null) return this.#env.fatal(err);
      this.#parts.syncs.ended();
      failpoint('raftAfterSave');
      this.#durable(flight);
      // Send the acknowledgements in this turn, unless further Readys are about to add more.
      const isLast = this.#inFlight.length === 0;
      if (isLast) this.#hub.flush();
      if (!isLast || this.#raft.hasReady()) this.#parts.waker.wake();
    });
  }

  /**
   * Installs a snapshot in an order that survives a crash at any point: first term and vote, with the old commit index, since
   * the log does not reach the new one yet; then the store; then the log's record of the snapshot; and last the new commit index.
   */
  #install(ready: Ready, flight: InFlight): void {
    // Finish an entry that is applied in part, since it cannot be rolled back.
    if (this.#halfApplied !== null) while (!this.#applier.resume());
    this.#halfApplied = null;
    this.#installing = true;
    // The snapshot includes all entries that wait to be applied.
    this.#toApply.clear();
    this.#proposals.snapshotInstalled();
    const { hardState, entries, snapshot } = ready;
    assert(snapshot !== null && entries.length === 0, 'pump: a Ready with a snapshot has entries');
    const termAndVote = hardState === null ? null : { ...hardState, commit: this.#commitWritten };
    failpoint('raftBeforeSaveSnap');
    const next = this.#installStep(() => this.#swapStore({ ready, snapshot, flight }));
    this.#wal.save(termAndVote, [], { sync: termAndVote !== null }, next);
  }

  #swapStore(install: Install): void {
    const next = this.#installStep(() => this.#recordSnapshot(install));
    this.#parts.installer.install(install.ready, next);
  }

  #recordSnapshot(install: Install): void {
    const next = this.#installStep(() => this.#saveSnapshotCommit(install));
    this.#wal.saveSnapshot(walSnapshot(install.snapshot), next, true);
  }

  #saveSnapshotCommit(install: Install): void {
    const { hardState } = install.ready;
    failpoint('raftAfterSaveSnap');
    if (hardState !== null) this.#recordWritten(hardState);
    const next = this.#installStep(() => this.#endInstall(install));
    this.#wal.save(hardState, [], { sync: hardState !== null }, next);
  }

  #endInstall({ snapshot, flight }: Install): void {
    failpoint('raftBeforeApplySnap');
    this.#installing = false;
    this.#durable(flight);
    failpoint('raftAfterApplySnap');
    this.#wal.release(snapshot.index);
    failpoint('raftAfterWALRelease');
    this.#parts.waker.wake();
  }

  /** Returns a callback that runs this step of an install, or stops the member if the step before it has failed. */
  #installStep(step: () => void): IoCallback {
    return (err) => {
      if (err === null) return step();
      this.#hasInstallFailed = true;
      this.#env.fatal(err);
    };
  }

  #durable(flight: InFlight): void {
    assert(!flight.durable, 'pump: a Ready became durable twice');
    flight.durable = true;
    let last = 0;
    for (let head = this.#inFlight.peek(); head?.durable === true; head = this.#inFlight.peek()) {
      this.#inFlight.shift();
      if (!this.isLeader) failpoint('raftBeforeFollowerSend');
      for (const message of head.messagesAfterPersist) this.#send(message);
      last = head.token;
    }
    if (last > 0) this.#raft.persisted(last);
  }

  #apply(): void {
    if (this.#halfApplied !== null || (this.#toApply.length > 0 && !this.#parts.backend.full)) this.#applyTimed();
    // While the log hangs, reads see only synced entries as applied. Health probes are reads, and must fail once a write is stuck.
    const readable = this.#parts.disk.logHangs ? this.#raft.log.appliedStable : this.#raft.appliedIndex;
    this.#indexer.applied(readable, this.#parts.backend.appliedIndex);
  }

  /** Applies entries for about APPLY_MS, so that messages, ticks and disk events are not delayed. */
  #applyTimed(): void {
    assert(!this.#installing, 'pump: entries would be applied while a snapshot is installed');
    const { clock } = this.#env;
    const start = clock.now();
    let count = 0;
    for (;;) {
      const entries = this.#halfApplied ?? this.#nextToApply();
      if (entries === null) break;
      const all = this.#halfApplied === null ? this.#applier.apply(entries) : this.#applier.resume();
      this.#halfApplied = all ? null : entries;
      if (all) {
        count += entries.length;
        const last = entries[entries.length - 1] as Entry;
        this.#raft.applied(last.index);
        if (this.#proposals.repeatLost(last.term)) this.#parts.waker.wake();
        if (clock.now() - start < APPLY_MS) continue;
      }
      if (!all || this.#toApply.length > 0) this.#parts.waker.wake();
      break;
    }
    const took = clock.now() - start;
    this.applyBatches.observe(count);
    this.applyTimes.observe(took / 1000);
  }

  #nextToApply(): readonly Entry[] | null {
    if (this.#parts.backend.full) return null;
    const committed = this.#toApply.shift();
    if (committed === undefined) return null;
    const last = committed[committed.length - 1] as Entry;
    assert(last.index <= this.#raft.commitIndex, () => `pump: entry ${last.index} would be applied before its commit`);
    const entries = sliceOf(committed);
    if (entries.length < committed.length) this.#toApply.unshift(committed.slice(entries.length));
    return entries;
  }

  get isLeader(): boolean {
    return this.#raft.role === Role.Leader;
  }
}

/** Returns the first entries, up to APPLY_BYTES but at least one. */
function sliceOf(entries: readonly Entry[]): readonly Entry[] {
  let end = 0;
  for (let bytes = 0; end < entries.length && bytes < APPLY_BYTES; end++) bytes += entryBytes(entries[end] as Entry);
  return end === entries.length ? entries : entries.slice(0, end);
}
