import type { Logger } from '../../../base/util/interfaces/log.js';
import { AlarmRequest, CompactionRequest, InternalKind, LeaseCheckpointRequest } from '../../../base/wire/index.js';
import type { HashKvResult } from '../../mvcc/index.js';
import type { AlarmRequest as AlarmArgs, Completion, Refused } from '../api.js';
import { quotaBytes, requestTimeoutMs } from '../config.js';
import type { MemberParts } from '../replication/parts.js';
import type { QuotaQueue } from '../requests/quota-queue.js';
import { AlarmAction, AlarmType } from '../state/alarms.js';
import { Quota } from '../state/quota.js';
import type { Propose } from '../state/results.js';
import type { CompactorView } from './auto-compactor.js';
import { AutoCompactor } from './auto-compactor.js';
import { AutoDefrag } from './auto-defrag.js';
import { CorruptionCheck } from './corruption-check.js';
import type { DivergenceParts } from './divergence.js';
import { Divergence } from './divergence.js';
import { EarlyCompactor } from './early-compactor.js';
import { serveHashKv } from './hashes.js';
import type { Job } from './quarantine.js';
import { QuotaWarning } from './quota-warning.js';

export interface BackgroundJobsParts
  extends Pick<
    MemberParts,
    'env' | 'config' | 'memberId' | 'raft' | 'hub' | 'backend' | 'mvcc' | 'lessor' | 'auth' | 'alarms' | 'membership'
  > {
  readonly log: Logger;
  readonly proposer: { readonly propose: Propose };
  /** Undefined without --adaptive-compaction. */
  readonly quotaQueue: QuotaQueue | undefined;
  readonly wake: () => void;
  /** Runs `go` after a round of ReadIndex. */
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  readonly quarantine: DivergenceParts['quarantine'];
}

/** Background work of a member: automatic compaction, the quota, and comparisons with its peers. */
export class BackgroundJobs {
  readonly quota: Quota;
  readonly corruption: CorruptionCheck;
  readonly divergence: Divergence;
  readonly #parts: BackgroundJobsParts;
  readonly #autoCompactor: AutoCompactor;
  readonly #earlyCompactor: EarlyCompactor | null;
  readonly #autoDefrag: AutoDefrag | null;
  readonly #quotaWarning: QuotaWarning;

  constructor(parts: BackgroundJobsParts) {
    this.#parts = parts;
    const { config, raft, mvcc, backend, hub, memberId, env, alarms, log, reads, quotaQueue, wake } = parts;
    const autoDefrag = Boolean(config.autoDefrag || config.compactNearQuota);
    this.quota = new Quota(
      quotaBytes(config),
      {
        memberId,
        clearsAlarm: autoDefrag,
        compactsEarly: quotaQueue !== undefined,
        get size() {
          return autoDefrag ? backend.sizeInUse : backend.size;
        },
        proposeAlarm: (request, done) => {
          log.warn('message exceeded backend quota; raising alarm', {
            'quota-size-bytes': quotaBytes(config),
            'current-db-size-bytes': backend.size,
          });
          this.#alarm(request, done);
        },
      },
      alarms,
    );
    this.#quotaWarning = new QuotaWarning(this.quota, backend, log);
    const proposeAlarm = this.#alarm.bind(this);
    this.#autoDefrag = autoDefrag ? new AutoDefrag({ ...parts, quota: this.quota, proposeAlarm }) : null;
    this.corruption = new CorruptionCheck(
      {
        raft,
        hub,
        log,
        memberId,
        requestTimeoutMs: requestTimeoutMs(config),
        get compactRevision() {
          return mvcc.compactRev;
        },
        hash: (revision, cb) =>
          serveHashKv(mvcc, revision, {
            ok: (hash: HashKvResult) => cb(null, hash),
            fail: (err) => cb(err, null),
          }),
        whenCurrent: (cb) => reads.whenCurrent({ fail: cb }, () => cb(null)),
        raiseCorrupt: (id) => this.raiseCorrupt(id),
      },
      {
        initial: config.initialCorruptCheck,
        everyMs: config.corruptCheckMs,
        compactEveryMs: config.compactHashCheck ? config.compactHashCheckMs : 0,
      },
      env.clock.now(),
    );
    const { stateHashEvery: every, stateHashCheckMs: everyMs } = config.tuning;
    this.divergence = new Divergence(
      { ...parts, undecided: () => this.raiseCorrupt(0n), proposeBeginning: () => this.#proposeEmptyCheckpoint() },
      { every, everyMs },
    );
    const view: CompactorView = {
      get isLeader() {
        return raft.isLeader;
      },
      get revision() {
        return mvcc.currentRev;
      },
      revisionBefore: (count) => mvcc.skips.before(mvcc.currentRev, count),
      compactTo: (revision, done) => this.#compactTo(revision, done),
    };
    const { autoCompactionMode, autoCompactionRetention } = config;
    this.#autoCompactor = new AutoCompactor(autoCompactionMode, autoCompactionRetention, env.clock.now(), view);
    this.#earlyCompactor = quotaQueue
      ? new EarlyCompactor(view, { quota: this.quota, quotaQueue, mvcc, log, wake })
      : null;
  }

  /** The parts to tick, in this order. */
  get all(): Job[] {
    return [
      [{ tick: (now) => this.#earlyCompactor?.tick(now) }, 'waits'],
      [this.#autoCompactor, 'waits'],
      // Only the member itself can clear its own NOSPACE, which would otherwise block all writes during its quarantine.
      [{ tick: (now) => this.#autoDefrag?.tick(now) }, 'runs as a follower'],
      [this.#quotaWarning, 'runs'],
      [this.corruption, 'waits'],
      [{ tick: (now) => this.divergence.tickAll(now) }, 'waits'],
      [{ tick: (now) => this.divergence.tickSelf(now) }, 'runs'],
    ];
  }

  turnEnded(now: number): void {
    this.#earlyCompactor?.turnEnded(now);
  }

  #compactTo(revision: number, done = (): void => {}): void {
    const { log, proposer, mvcc } = this.#parts;
    if (revision <= mvcc.compactRev) return done();
    log.info('starting auto compaction', { revision });
    proposer.propose(InternalKind.COMPACTION, CompactionRequest.encode({ revision, physical: false }), {
      ok: () => {
        log.info('completed auto compaction', { revision });
        done();
      },
      fail: (err) => {
        log.warn('failed auto compaction', { revision, error: err.message });
        done();
      },
    });
  }

  /** Every etcd and every earlier release applies this entry without a change, whatever the alarms and permissions are. */
  #proposeEmptyCheckpoint(): void {
    const body = LeaseCheckpointRequest.encode({ checkpoints: [] });
    this.#parts.proposer.propose(InternalKind.LEASE_CHECKPOINT, body, { ok: () => {}, fail: () => {} });
  }

  #alarm(request: AlarmArgs, done: Completion<unknown>): void {
    this.#parts.proposer.propose(InternalKind.ALARM, AlarmRequest.encode(request as never), done);
  }

  /** @param cb gets whether the alarm is active */
  raiseCorrupt(memberId: bigint, cb = (_isRaised: boolean): void => {}): void {
    const known = this.#parts.alarms.list(AlarmType.CORRUPT);
    if (known.some((alarm) => alarm.memberId === memberId)) return cb(true);
    const request = { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.CORRUPT };
    this.#alarm(request, { ok: () => cb(true), fail: () => cb(false) });
  }
}
