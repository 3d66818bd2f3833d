import type { Env } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { PeerAnswer } from '../../peer/index.js';
import type { Entry } from '../../raft/index.js';
import { memoryShares } from '../memory-shares.js';
import type { BackupMetrics } from '../metrics.js';
import type { MemberParts } from '../replication/parts.js';
import type { History } from './history.js';
import { isHistory, newHistory, readHistory, supersedes, writeHistory } from './history.js';
import type { KeeperParts } from './keeper.js';
import { Keeper } from './keeper.js';
import type { Progress } from './shipper.js';
import { isProgress, Shipper } from './shipper.js';
import { Tail } from './tail.js';

export interface BackupParts
  extends Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'hub' | 'backend' | 'mvcc'> {
  readonly reads: KeeperParts['reads'];
}

/** What members tell each other in the peer request `backup`, and in its answer. */
interface Status {
  readonly history: History | null;
  readonly url: string;
  /** Null unless the member's uploads work. */
  readonly progress: Progress | null;
  readonly wall: number;
}

/** Interval at which a follower asks the leader while entries wait. */
const ASK_MS = 400;
const ANSWER_MS = 1000;
/** Time without good news from the leader after which a follower uploads the log, and after which it also writes snapshots. */
const STEP_IN_MS = 1500;
const TAKE_CHARGE_MS = 10_000;
/** Duration from which an upload counts as hanging. */
const HANGS_MS = 3000;
const LATE_MS = 10_000;
const WARN_EVERY_MS = 60_000;
/** Longest delay of a member's stop for its last entries. */
const STOP_MS = 1000;

/** --backup-url: decides what this member does for the backup, and agrees on the history with its peers (DESIGN.md). */
export class Backup {
  readonly #parts: BackupParts;
  readonly #env: Env;
  readonly #log: Logger;
  readonly #store: ObjectStore;
  readonly #tail: Tail;
  readonly #fileBytes: number;
  #current: { readonly history: History; readonly shipper: Shipper; readonly keeper: Keeper } | null = null;
  /** Peers' wall clocks minus this member's monotonic one, ms. */
  readonly #clockOffsets = new Map<bigint, number>();
  #isFinding = false;
  #isAsking = false;
  #askedAt = Number.NEGATIVE_INFINITY;
  #isDeferred = false;
  /** Last time at which no entry waited, or the leader said that its uploads work. */
  #calmAt: number;
  /** Time since which this follower has uploaded in the leader's place without a failure; null if it does not. */
  #aloneSince: number | null = null;
  /** Time of the apply of the oldest entry that cannot be restored; null if all can. */
  #waitingSince: number | null;
  #safeIndex = -1;
  #warnedAt: number | null = null;
  #failedAt = Number.NEGATIVE_INFINITY;
  #failures = 0;
  /** Set while the member stops: called after each upload. */
  #stopping: (() => void) | null = null;

  constructor(parts: BackupParts) {
    const { env, config, raft, backend, mvcc } = parts;
    this.#parts = parts;
    this.#env = env;
    this.#log = env.log.with({ caller: 'store/server/backup/backup.ts' });
    this.#store = env.openObjects(config.backupUrl);
    const backupTailBytes = Math.min(config.tuning.backupTailBytes, memoryShares(config.memoryBudget).backupTail);
    this.#tail = new Tail(env.clock, raft, { index: backend.appliedIndex, revision: mvcc.currentRev }, backupTailBytes);
    this.#fileBytes = backupTailBytes / 8;
    this.#calmAt = env.clock.now();
    this.#waitingSince = this.#calmAt;
    const history = readHistory(env.disk, config.dataDir);
    if (history !== null) this.#use(history, false);
  }

  /** Called when the entries are applied, and before any further one. */
  applied(entries: readonly Entry[]): void {
    this.#tail.add(entries, this.#parts.mvcc.currentRev);
    this.#waitingSince ??= this.#env.clock.now();
    // A new cluster writes its first snapshot before its first client comes, and heavy load cannot wait for a tick.
    const isUrgent = this.#current === null || this.#tail.bytes >= this.#fileBytes;
    if (!isUrgent || this.#isDeferred) return;
    this.#isDeferred = true;
    this.#env.timers.defer(() => {
      this.#isDeferred = false;
      this.tick(this.#env.clock.now());
    });
  }

  tick(now: number): void {
    if (this.#stopping !== null) return;
    const { raft, backend } = this.#parts;
    this.#noteProgress();
    if (this.#waitingSince === null || raft.isLeader) this.#calmAt = now;
    const stepsIn = now - this.#calmAt > STEP_IN_MS;
    if (raft.isLeader) this.#aloneSince = null;
    else if (stepsIn) this.#aloneSince ??= now;
    if (!raft.isLeader && (this.#waitingSince !== null || this.#aloneSince !== null)) this.#askLeader(now);
    // A member that is cut off, or still behind, must not decide on the history or on what is old.
    const isCurrent = raft.leader !== 0n && backend.appliedTerm === raft.term;
    const isInCharge = isCurrent && (raft.isLeader || now - (this.#aloneSince ?? now) > TAKE_CHARGE_MS);
    if (this.#current === null) {
      if (isInCharge) this.#findHistory();
      return;
    }
    const { shipper, keeper } = this.#current;
    if (raft.isLeader || stepsIn) shipper.ship();
    if (!isInCharge) keeper.forget();
    if (isInCharge || stepsIn) keeper.work(isInCharge);
    this.#warnIfLate(now, raft.isLeader || stepsIn);
  }

  #noteProgress(): void {
    const safeIndex = this.#current?.shipper.progress?.safe?.index ?? -1;
    if (safeIndex >= this.#tail.last.index) this.#waitingSince = null;
    else if (safeIndex > this.#safeIndex) this.#waitingSince = this.#tail.oldest?.appliedAt ?? this.#waitingSince;
    if (safeIndex < this.#tail.last.index) this.#waitingSince ??= this.#env.clock.now();
    this.#safeIndex = safeIndex;
  }

  #warnIfLate(now: number, isUploading: boolean): void {
    const lagMs = now - (this.#waitingSince ?? now);
    if (lagMs < LATE_MS) {
      if (this.#warnedAt !== null) this.#log.info('the backup has caught up');
      this.#warnedAt = null;
    } else if (isUploading && (this.#warnedAt === null || now - this.#warnedAt >= WARN_EVERY_MS)) {
      this.#warnedAt = now;
      const { shipper, keeper } = this.#current ?? {};
      const waitsFor = shipper?.progress?.gapAt === -1 ? 'the destination is slow' : 'a snapshot is not complete yet';
      this.#log.warn('the backup is behind: the newest writes cannot be restored', {
        'behind-seconds': Math.round(lagMs / 1000),
        'restorable-revision': shipper?.progress?.safe?.revision ?? 0,
        'backup-url': this.#parts.config.backupUrl,
        reason: (shipper?.failure ?? keeper?.failure)?.message ?? waitsFor,
      });
    }
  }

  metrics(): BackupMetrics {
    const { clock } = this.#env;
    this.#noteProgress();
    const safe = this.#current?.shipper.progress?.safe ?? null;
    return {
      revision: safe?.revision ?? 0,
      ageSeconds: safe === null ? null : Math.max(0, clock.wall() - safe.time) / 1000,
      lagSeconds: this.#waitingSince === null ? 0 : (clock.now() - this.#waitingSince) / 1000,
      failures: this.#failures,
    };
  }

  /** Uploads the last entries if the destination takes them at once, and closes it. */
  stop(done: () => void): void {
    const { timers } = this.#env;
    const { index } = this.#tail.last;
    const shipper = this.#current?.shipper;
    this.#current?.keeper.close();
    const end = (): void => {
      timers.clear(timer);
      shipper?.close();
      this.#store.close();
      done();
    };
    const timer = timers.set(STOP_MS, end);
    this.#stopping = () => {
      if (shipper?.failure === null && (shipper.progress?.shipped ?? index) < index) shipper.ship(true);
      if (shipper === undefined || shipper.busySince === null) end();
    };
    this.#stopping();
  }

  // --- the history ---

  #use(history: History, isNew: boolean): void {
    const { env, config, backend, reads } = this.#parts;
    this.#current?.shipper.close();
    this.#current?.keeper.close();
    const common = { log: this.#log, store: this.#store, tail: this.#tail };
    const onDone = (err: Error | null, foreign: string | null = null): void => this.#callEnded(err, foreign);
    const shipper = new Shipper({ ...common, clock: env.clock, fileBytes: this.#fileBytes, onDone }, history.name);
    const earliestWall = (): number =>
      Math.min(env.clock.wall(), env.clock.now() + Math.min(...this.#clockOffsets.values()));
    const keeper = new Keeper(
      { ...common, env, config, backend, reads, earliestWall, onDone },
      history.name,
      shipper,
      isNew,
    );
    this.#current = { history, shipper, keeper };
    this.#log.info('backing up', { 'backup-url': config.backupUrl, history: history.name });
  }

  #change(history: History, isNew: boolean): void {
    const failed = (err: Error | null): void => {
      if (err !== null)
        this.#log.warn('cannot note the name of the backup in the data directory', { error: err.message });
    };
    this.#use(history, isNew);
    try {
      writeHistory(this.#env.disk, this.#parts.config.dataDir, history, failed);
    } catch (err) {
      failed(err as Error);
    }
    if (isNew) this.#askAll(() => {});
  }

  /** Takes the peers' history, or begins one if none of them has any. */
  #findHistory(): void {
    if (this.#isFinding) return;
    this.#isFinding = true;
    this.#askAll(() => {
      if (this.#stopping !== null) return;
      if (this.#current === null) this.#change(newHistory(this.#env, this.#parts.clusterId, 1), true);
      this.tick(this.#env.clock.now());
    });
  }

  #callEnded(err: Error | null, foreign: string | null): void {
    const now = this.#env.clock.now();
    if (this.#stopping !== null) return this.#stopping();
    if (foreign !== null) {
      this.#log.warn(
        'the backup has writes that this cluster has not, so this is a copy or was set back; a new history begins',
        {
          file: foreign,
        },
      );
      this.#change(newHistory(this.#env, this.#parts.clusterId, (this.#current?.history.epoch ?? 0) + 1), true);
    }
    if (err === null) return;
    this.#failures++;
    // When the destination is back, the leader has the first try.
    if (this.#aloneSince !== null) this.#aloneSince = now;
    if (now - this.#failedAt < WARN_EVERY_MS) return;
    this.#failedAt = now;
    this.#log.warn('a write to the backup failed, and is tried again', {
      'backup-url': this.#parts.config.backupUrl,
      error: err.message,
    });
  }

  // --- peers ---

  /** Answers the request `backup`. */
  answer(from: bigint, body: unknown, reply: PeerAnswer): void {
    if (from === 0n) return reply({ code: 'ERR_BAD_REQUEST', message: 'only members ask for the backup' }, null);
    this.#heard(from, body as Status);
    reply(null, this.#status());
  }

  #status(): Status {
    const { clock } = this.#env;
    const shipper = this.#current?.shipper;
    const works = shipper?.failure === null && clock.now() - (shipper.busySince ?? clock.now()) < HANGS_MS;
    const { backupUrl: url } = this.#parts.config;
    return {
      history: this.#current?.history ?? null,
      url,
      progress: works ? shipper.progress : null,
      wall: clock.wall(),
    };
  }

  #heard(from: bigint, { history, url, progress, wall }: Status): void {
    if (this.#stopping !== null) return;
    const { raft, config } = this.#parts;
    if (Number.isFinite(wall)) this.#clockOffsets.set(from, wall - this.#env.clock.now());
    for (const id of this.#clockOffsets.keys()) if (!this.#peers().includes(id)) this.#clockOffsets.delete(id);
    if (!isHistory(history)) return;
    if (supersedes(history, this.#current?.history ?? null)) this.#change(history, false);
    const isSame = history.name === this.#current?.history.name && url === config.backupUrl;
    if (from !== raft.leader || !isSame || !isProgress(progress)) return;
    this.#current?.shipper.told(progress);
    this.#calmAt = this.#env.clock.now();
    this.#aloneSince = null;
  }

  #ask(id: bigint, done: () => void): void {
    // An etcd, an older Keel and a member without the flag answer with an error.
    this.#parts.hub.request(id, 'backup', this.#status(), ANSWER_MS, (err, body) => {
      if (err === null && typeof body === 'object' && body !== null) this.#heard(id, body as Status);
      done();
    });
  }

  #askLeader(now: number): void {
    const { leader } = this.#parts.raft;
    const everyMs = this.#tail.bytes >= 2 * this.#fileBytes ? ASK_MS / 8 : ASK_MS;
    if (leader === 0n || this.#isAsking || now - this.#askedAt < everyMs) return;
    this.#isAsking = true;
    this.#askedAt = now;
    this.#ask(leader, () => {
      this.#isAsking = false;
    });
  }

  #peers(): bigint[] {
    const { id: own, confState } = this.#parts.raft;
    return [...confState.voters, ...confState.learners].filter((id) => id !== own);
  }

  #askAll(done: () => void): void {
    let left = this.#peers().length;
    if (left === 0) this.#env.timers.defer(done);
    for (const id of this.#peers()) this.#ask(id, () => --left === 0 && done());
  }
}
