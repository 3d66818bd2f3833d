import { poolsOf } from '../../../base/memory/index.js';
import { AssertionError, assert } from '../../../base/util/assert.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { PeerResponder } from '../../peer/index.js';
import type { Entry } from '../../raft/index.js';
import type { BackupSnapshot, Completion } from '../api.js';
import { BACKUP_HEARTBEAT_MS, recipientsOf } from '../config.js';
import { refusal, ServerError } from '../errors.js';
import type { Divergence } from '../maintenance/divergence.js';
import type { Quarantine } from '../maintenance/quarantine.js';
import type { BackupMetrics } from '../metrics.js';
import type { MemberParts } from '../replication/parts.js';
import { openDestination } from './destination.js';
import { isHistory } from './history.js';
import type { BackupFile } from './layout/layout.js';
import { Ownership } from './ownership.js';
import type { Status } from './peers.js';
import { keysIn, Peers } from './peers.js';
import { isAges } from './plan/ages.js';
import { isProgress } from './plan/coverage.js';
import type { Decision } from './plan/decide.js';
import { decide } from './plan/decide.js';
import { Encryption } from './plan/encryption.js';
import type { Facts, Waiting } from './plan/facts.js';
import { SnapshotDoubt } from './snapshot-doubt.js';
import { Clocks } from './write/clocks.js';
import type { ReadBarrier } from './write/commit-floor.js';
import { CommitFloor } from './write/commit-floor.js';
import { Report } from './write/report.js';
import { Tail } from './write/tail.js';
import { BackupWriter } from './write/writer.js';

export interface BackupParts
  extends Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'hub' | 'backend' | 'mvcc'> {
  readonly reads: ReadBarrier;
  readonly quarantine: Pick<Quarantine, 'isActive' | 'mayWriteBackup'>;
  readonly divergence: Pick<Divergence, 'isDisputed'>;
}

/** A member that is `stopping` only uploads its last entries. */
type Role = Facts['role'] | 'stopping';

const NEXT_ROLES: Readonly<Record<Role, readonly Role[]>> = {
  standby: ['uploader', 'stopping'],
  uploader: ['standby', 'primary', 'stopping'],
  primary: ['standby', 'uploader', 'stopping'],
  stopping: [],
};

/** Interval at which a follower asks the leader for its progress, while some entries are not in the backup yet. */
const ASK_MS = 400;
/** A follower that sees no progress from the leader becomes an uploader after this time, and a primary BECOME_PRIMARY_MS later. */
const START_UPLOADING_MS = 1500;
const BECOME_PRIMARY_MS = 10_000;
/** Longest time that a stopping member spends uploading its last entries. */
const STOP_MS = 1000;

/** Implements --backup-url. At each tick it gathers the facts, calls `decide`, and lets the writer act (DESIGN.md). */
export class Backup {
  readonly #parts: BackupParts;
  readonly #env: Env;
  readonly #log: Logger;
  readonly #store: ObjectStore;
  readonly #tail: Tail;
  readonly #floor: CommitFloor;
  readonly #clocks: Clocks;
  readonly #peers: Peers;
  readonly #ownership: Ownership;
  readonly #encryption: Encryption;
  readonly #report: Report;
  readonly #snapshotDoubt: SnapshotDoubt;
  readonly #fileBytes: number;
  readonly #heartbeatMs: number;
  #role: Role = 'standby';
  /** Start of the wait for the next role. The leader's progress resets a standby's wait, and a failure resets an uploader's. */
  #roleSince: number;
  #verifiedAt: number;
  #waiting: Waiting | null;
  #wasLeader = false;
  #isTickDeferred = false;
  /** Calls of `snapshot` that wait for a snapshot at their index or later. */
  #requests: { readonly index: number; readonly done: Completion<BackupSnapshot> }[] = [];
  /** Called after each upload while the member stops. */
  #whileStopping = (): void => {};

  constructor(parts: BackupParts) {
    const { env, config, raft, backend, mvcc, reads } = parts;
    const log = env.log.with({ caller: 'store/server/backup/backup.ts' });
    // A few seconds of writes must fit under any budget, or the backup would have gaps.
    const tailBytes = Math.min(config.tuning.backupTailBytes, Math.max(4 << 20, (2 / 3) * poolsOf(config).caches));
    const tail = new Tail(env.clock, raft.log, { index: backend.appliedIndex, revision: mvcc.currentRev }, tailBytes);
    const store = openDestination(env, config);
    const clocks = new Clocks(env.clock);
    const encryption = new Encryption(raft, recipientsOf(config));
    const report = new Report({ env, log, config, clocks, encryption });
    const heartbeatMs = config.tuning.backupPulseMs ?? BACKUP_HEARTBEAT_MS;
    this.#parts = parts;
    this.#env = env;
    this.#log = log;
    this.#store = store;
    this.#tail = tail;
    this.#clocks = clocks;
    this.#fileBytes = tailBytes / 8;
    this.#heartbeatMs = heartbeatMs;
    this.#roleSince = env.clock.now();
    this.#verifiedAt = env.clock.now();
    this.#waiting = { after: -1, since: env.clock.now() };
    this.#floor = new CommitFloor(env, raft, reads);
    this.#encryption = encryption;
    this.#report = report;
    this.#snapshotDoubt = new SnapshotDoubt(env.disk, config.dataDir);
    const heard = (from: bigint, status: Status): void => this.#heard(from, status);
    this.#peers = new Peers({ ...parts, clocks, encryption, heard, status: () => this.#status() });
    const onDone = (err: Error | null, foreign: string | null = null): void => this.#callEnded(err, foreign);
    const common = { ...parts, log, store, tail, clocks, heartbeatMs, onDone };
    const writing = {
      ...common,
      fileBytes: this.#fileBytes,
      encryption,
      report,
      snapshotDoubt: this.#snapshotDoubt,
      onVerified: () => this.#markVerified(),
      onSnapshot: (file: BackupFile) => this.#snapshotWritten(file),
    };
    this.#ownership = new Ownership({
      ...common,
      askAll: (done) => this.#peers.askAll(done),
      makeWriter: ({ history, ...known }, options) => new BackupWriter({ ...writing, ...known }, history.name, options),
    });
  }

  /** Called after the entries are applied, and before any later entry is. */
  applied(entries: readonly Entry[]): void {
    this.#tail.add(entries, this.#parts.mvcc.currentRev, this.#floor.before(entries[0] as Entry));
    // Tick early, so that a new cluster writes its first snapshot before its first client comes, and uploads keep up with heavy load.
    if (this.#ownership.claim.state === 'none' || this.#tail.bytes >= this.#fileBytes) this.#tickSoon();
  }

  #tickSoon(): void {
    if (this.#isTickDeferred) return;
    this.#isTickDeferred = true;
    this.#env.timers.defer(() => {
      this.#isTickDeferred = false;
      this.tick(this.#env.clock.now());
    });
  }

  tick(now: number): void {
    if (this.#role === 'stopping') return;
    this.#floor.tick(now, this.#parts.backend.appliedIndex);
    if (this.#isHeld) return this.#hold();
    const isBehind = this.#decide().lagMs > 0;
    this.#chooseRole(now, { isBehind });
    this.#askPeers({ isBehind });
    this.#ownership.tick(now, this.#role === 'primary');
    const { writer, failure } = this.#ownership;
    const facts = this.#facts();
    const decision = this.#decide(facts);
    this.#report.ticked(facts, decision, writer?.failure ?? failure);
    writer?.act(decision);
  }

  /** Whether this member's state may be wrong. Such a state must not reach the backup. */
  get #isHeld(): boolean {
    return !this.#parts.quarantine.mayWriteBackup({ hasHistory: this.history !== null });
  }

  #hold(): void {
    this.#become('standby');
    this.#ownership.stopSettling();
    this.#ownership.writer?.maintenance.cancel();
    // The records of the log have revisions, which come from the state.
    if (this.#parts.quarantine.isActive) this.#tail.keepAfter(this.#tail.last.index);
    this.#failRequests(refusal('ERR_CORRUPT'));
    this.#askPeers({ isBehind: false });
  }

  /** Called at the verdict that this member has diverged. A sound member then writes a new snapshot. */
  doubtSnapshots(): void {
    if (this.#role === 'stopping') return;
    this.#hold();
    this.#snapshotDoubt.raise(this.#parts.raft.commitIndex);
    this.#peers.askAll(() => {});
  }

  leaveHistory(): void {
    this.#ownership.leave();
  }

  #facts(): Facts {
    return {
      now: this.#env.clock.now(),
      retentionMs: this.#parts.config.backupRetentionMs,
      heartbeatMs: this.#heartbeatMs,
      role: this.#role === 'stopping' ? 'standby' : this.#role,
      wantsSnapshot: this.#requests.length > 0,
      appliedIndex: this.#tail.last.index,
      oldestUnsentAt: this.#tail.oldest?.appliedAt ?? null,
      waiting: this.#waiting,
      verifiedAt: this.#verifiedAt,
      history: this.#ownership.writer?.facts() ?? null,
    };
  }

  #decide(facts = this.#facts()): Decision {
    const decision = decide(facts);
    this.#waiting = decision.waiting;
    return decision;
  }

  #markVerified(): void {
    this.#verifiedAt = this.#env.clock.now();
  }

  #askPeers({ isBehind }: { isBehind: boolean }): void {
    const isStandby = this.#role === 'standby';
    if (!isStandby && this.#encryption.keys === null) this.#peers.askAllEvery(ASK_MS);
    else if (this.#parts.raft.isLeader) this.#peers.askAllEvery(this.#heartbeatMs);
    else if (isStandby && !isBehind) this.#peers.askLeader(this.#heartbeatMs);
    else this.#peers.askLeader(this.#tail.bytes >= 2 * this.#fileBytes ? ASK_MS / 8 : ASK_MS);
  }

  #chooseRole(now: number, { isBehind }: { isBehind: boolean }): void {
    const { raft, hub, backend } = this.#parts;
    // A learner or a removed member never campaigns, so it keeps the leader that it has lost.
    const hasLeader = raft.isLeader || (raft.leader !== 0n && hub.activeSince(raft.leader) >= 0);
    // Only a current member may be primary. A member that is cut off or behind must not choose the history or delete old files.
    const isCurrent = hasLeader && backend.appliedTerm === raft.term;
    if (this.#wasLeader && !raft.isLeader) this.#become('standby');
    this.#wasLeader = raft.isLeader;
    if (this.#role === 'standby') {
      const isLeaderLate = isBehind && now - this.#roleSince > START_UPLOADING_MS;
      if (raft.isLeader || isLeaderLate) this.#become('uploader');
      else if (!isBehind) this.#roleSince = now;
    }
    if (this.#role === 'standby') return;
    if (!isCurrent) this.#become('uploader');
    else if (raft.isLeader || now - this.#roleSince > BECOME_PRIMARY_MS) this.#become('primary');
  }

  /** Changes the role. Restarts `#roleSince` even if the member has that role already. */
  #become(role: Role): void {
    assert(
      role === this.#role || NEXT_ROLES[this.#role].includes(role),
      () => `backup: ${this.#role} cannot become ${role}`,
    );
    if (role !== this.#role) this.#ownership.writer?.maintenance.forget();
    this.#role = role;
    this.#roleSince = this.#env.clock.now();
  }

  #callEnded(err: Error | null, foreign: string | null): void {
    // A task reports its exceptions as errors. A failed assertion is a bug, so stop the member instead of retrying.
    if (err instanceof AssertionError) return this.#env.fatal(err);
    if (this.#role === 'stopping') return this.#whileStopping();
    if (foreign !== null) {
      const text =
        'the backup has writes that this cluster has not, so this is a copy or was set back; a new history begins';
      this.#log.warn(text, { file: foreign });
      this.#ownership.beginHistory();
    }
    if (err === null) return this.#tickSoon();
    this.#report.failed(err);
    this.#failRequests(new ServerError('ERR_INTERNAL', `the backup cannot be written: ${err.message}`));
    // A follower falls back to uploader, so that the leader gets the first try when the destination is back.
    if (!this.#parts.raft.isLeader && this.#role !== 'standby') this.#become('uploader');
  }

  /** The name of the cluster's history; null until this member knows it. */
  get history(): string | null {
    const { claim } = this.#ownership;
    return claim.state === 'none' ? null : claim.history.name;
  }

  metrics(): BackupMetrics {
    const uncheckedFiles = this.#role === 'standby' ? 0 : (this.#ownership.writer?.maintenance.uncheckedFiles ?? 0);
    return this.#report.metrics(this.#decide(), uncheckedFiles, this.#status().history?.name ?? '');
  }

  /** Writes a snapshot that has all writes up to now, and responds once the snapshot has been read back. */
  snapshot(done: Completion<BackupSnapshot>): void {
    const { reads, backend } = this.#parts;
    reads.whenCurrent(done, () => {
      this.#requests.push({ index: backend.appliedIndex, done });
      this.#tickSoon();
    });
  }

  #snapshotWritten({ index, revision, name, size }: BackupFile): void {
    const met = this.#requests.filter((request) => request.index <= index);
    this.#requests = this.#requests.filter((request) => request.index > index);
    for (const { done } of met) done.ok({ revision, file: name, size });
  }

  #failRequests(err: ServerError): void {
    for (const { done } of this.#requests.splice(0)) done.fail(err);
  }

  /** Uploads the last entries, for at most STOP_MS, and then closes the object store. */
  stop(done: () => void): void {
    const { timers } = this.#env;
    const { index } = this.#tail.last;
    const { writer } = this.#ownership;
    this.#become('stopping');
    this.#floor.close();
    this.#ownership.stopSettling();
    this.#ownership.save();
    this.#failRequests(refusal('ERR_STOPPED'));
    writer?.retire();
    const end = (): void => {
      timers.clear(timer);
      writer?.close();
      this.#store.close();
      done();
    };
    const timer = timers.set(STOP_MS, end);
    this.#whileStopping = () => {
      // After a lost path, a restored member may be about to continue this backup.
      if (this.#isHeld || this.#env.disk.guard?.mayHaveLost || !writer?.flush(index)) end();
    };
    this.#whileStopping();
  }

  /** Answers the peer request `backup`. */
  onRequest(from: bigint, body: object, reply: PeerResponder<Status>): void {
    if (from === 0n) return reply({ code: 'ERR_BAD_REQUEST', message: 'only members ask for the backup' }, null);
    this.#heard(from, body as Status);
    reply(null, this.#status());
  }

  #status(): Status {
    const { claim, writer, failure } = this.#ownership;
    return {
      history: claim.state === 'none' ? null : claim.history,
      url: this.#parts.config.backupUrl,
      progress: this.#decide().isVerified && !this.#isHeld ? (writer?.goodProgress ?? null) : null,
      wall: this.#env.clock.wall(),
      doubt: claim.state !== 'doubted' ? 'none' : failure === null ? 'checking' : 'failing',
      ages: claim.state === 'none' ? [] : claim.ages.list(),
      destination: this.#clocks.destination,
      readAgeMs: claim.state === 'none' ? null : claim.readAccess.readAgeMs,
      keys: this.#encryption.ownKeys,
      newestFile: this.#encryption.newestFile,
      snapshotDoubt: this.#snapshotDoubt.upTo,
    };
  }

  #heard(from: bigint, status: Status): void {
    if (this.#role === 'stopping') return;
    const { raft, config } = this.#parts;
    const { history, url, progress, doubt = 'none', ages, readAgeMs, newestFile } = status;
    const isOurLeader = from === raft.leader && url === config.backupUrl;
    if (isOurLeader && (newestFile === 'encrypted' || newestFile === 'clear')) this.#encryption.saw(newestFile);
    this.#encryption.heard(from, keysIn(status));
    this.#snapshotDoubt.heard(status.snapshotDoubt, raft.lastIndex);
    if (!isHistory(history)) return;
    this.#ownership.heard(history, doubt === 'none');
    const { claim, writer } = this.#ownership;
    if (claim.state === 'none' || claim.history.name !== history.name || url !== config.backupUrl) return;
    if (isAges(ages)) claim.ages.note(ages);
    claim.readAccess.note(readAgeMs);
    if (!isOurLeader) return;
    if (isProgress(progress)) {
      writer?.told(progress);
      this.#markVerified();
    }
    if (isProgress(progress) || doubt === 'checking') this.#become('standby');
  }
}
