import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';
import type { MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import type { Tickable } from '../replication/ticker.js';
import { AlarmType } from '../state/alarms.js';
import { askOthers, divergedReason, mayRebuild, stopDiverged } from './divergence-repair.js';

/** Interval at which a member that waits for its rebuild asks whether the other voters have a quorum, ms. */
const ASK_MS = 2000;
const LOG_EVERY_MS = 60_000;

const WAYS_OUT = {
  restart:
    'restart it without --on-disk-damage=stop to rebuild its state, or replace it as "Members disagree" in the troubleshooting page says',
  again: 'it was rebuilt within the last hour, so replace it as "Members disagree" in the troubleshooting page says',
  wait: 'it stops to be rebuilt once the other voters have a quorum without it, so start the members that are down',
  replace:
    'the other of two voters has no quorum without it, so remove this member while it still runs, and add it again',
};

/**
 * A background job, with what it does while the member is in quarantine. A job `waits` if it acts on the applied state, and runs
 * `as a follower` if it does so only while the member leads.
 */
export type Job = readonly [part: Tickable, inQuarantine: 'runs' | 'runs as a follower' | 'waits'];

export interface QuarantineParts
  extends Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'hub' | 'backend' | 'membership' | 'alarms'> {
  readonly log: Logger;
  readonly transfers: Transfers;
  /** It is closed once the member stops. */
  readonly proposer: { readonly open: boolean };
  readonly divergence: () => { readonly hasHash: boolean; compareSoon(): void };
  /** Raises CORRUPT for this member, and calls back with whether the alarm is applied. */
  readonly raiseAlarm: (cb: (isRaised: boolean) => void) => void;
  /** Rejects all further requests, since the member is about to stop. */
  readonly refuseRequests: () => void;
  readonly onDiverged: () => void;
}

/**
 * The gate for the applied state of a member that has diverged: while `isActive`, that state must not leave the member or decide anything.
 * It also decides how far a state is trusted under CORRUPT. The member goes on voting and acknowledging, so that it costs no quorum (DESIGN.md, "The quarantine").
 */
export class Quarantine {
  readonly #parts: QuarantineParts;
  /** `unverified`: the member has diverged before this start or before a snapshot, and its present state has not been compared yet. */
  #state: 'sound' | 'unverified' | 'diverged';
  /** How the present state has differed from the majority's. It is empty if the state is sound, or was replaced since. */
  #reason: string;
  /** When to ask the other voters next. It is Infinity while they are being asked, and null unless this member wants a rebuild. */
  #askAt: number | null = null;
  /** The members of the majority, as of the last verdict. */
  #sound: readonly bigint[] = [];
  /** Hashes before this index prove nothing, since they may precede the divergence. It is null until this process has published itself. */
  #compareFrom: number | null = null;
  #isRaisingAlarm = false;
  #logAt = 0;
  #snapshotLogAt = 0;
  #onSound: (() => void) | null = null;

  constructor(parts: QuarantineParts) {
    this.#parts = parts;
    const { env, config } = parts;
    const note = readNote(env.disk, config.dataDir, 'state.diverged');
    this.#state = note === null ? 'sound' : 'unverified';
    this.#reason = note ?? '';
    // The start would have rebuilt this state if the other voters had had a quorum.
    if (note && config.onDiskDamage !== 'stop') this.#askAt = env.clock.now() + ASK_MS;
  }

  /** While it is active, the member serves no client. */
  get isActive(): boolean {
    return this.#state !== 'sound';
  }

  /** Whether the entry that publishes this process is applied. */
  get hasPublished(): boolean {
    return this.#compareFrom !== null;
  }

  /** Whether this member's hash has a say in which state is right. */
  get doesHashCount(): boolean {
    const { alarms, raft } = this.#parts;
    // A diverged last voter serves under CORRUPT. Until the operator accepts its state, it must not outvote a sound learner.
    return !this.isActive && !(alarms.corrupt && raft.confState.voters.length === 1);
  }

  /** Whether this member's state may reach the backup. */
  mayWriteBackup({ hasHistory }: { readonly hasHistory: boolean }): boolean {
    const { alarms, raft } = this.#parts;
    if (this.isActive) return false;
    if (!alarms.corrupt) return true;
    // A member without a history may have just got its state from the member that the alarm names.
    return hasHistory && !alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === raft.id);
  }

  get #isOnlyVoter(): boolean {
    const { raft } = this.#parts;
    return raft.confState.voters.every((id) => id === raft.id);
  }

  /** Returns the part to tick for a job. */
  guard([part, inQuarantine]: Job): Tickable {
    if (inQuarantine === 'runs') return part;
    const mayRun = (): boolean => !this.isActive || (inQuarantine !== 'waits' && !this.#parts.raft.isLeader);
    return { tick: (now) => mayRun() && part.tick(now) };
  }

  /** Called when this member leads, and a peer needs a snapshot. */
  maySendSnapshot(): boolean {
    const { env, log } = this.#parts;
    if (this.isActive && env.clock.now() >= this.#snapshotLogAt) {
      this.#snapshotLogAt = env.clock.now() + LOG_EVERY_MS;
      log.error(
        'a peer needs a snapshot, and this leader sends none, since its state has differed from the majority; ' +
          'the peer waits until a sound member with an up-to-date log leads, so start such a member if it is down',
      );
    }
    return !this.isActive;
  }

  /** Called when the entry that publishes this process is applied. Calls back once the member may serve. */
  published(cb: () => void): void {
    this.#compareFrom = this.#parts.raft.commitIndex;
    if (!this.isActive) return cb();
    this.#onSound = cb;
    this.#parts.divergence().compareSoon();
  }

  /** Called when a majority of the voters has this member's hash at `index`. */
  confirmed(index: number): void {
    if (this.#state !== 'unverified' || this.#isOnlyVoter || !this.#parts.proposer.open) return;
    if (this.#compareFrom !== null && index >= this.#compareFrom) this.#agreed();
  }

  /** Called at each verdict that this member's state differs. @param sound members of the majority */
  diverged(index: number, sound: readonly bigint[]): void {
    const { env, config, onDiverged } = this.#parts;
    this.#sound = sound;
    if (this.#state === 'diverged') return;
    const isNews = this.#reason === '';
    this.#state = 'diverged';
    if (isNews) onDiverged();
    this.#note(divergedReason(index, sound));
    if (mayRebuild(env, config)) this.#askAt ??= 0;
    this.#logAt = this.#askAt === null ? 0 : env.clock.now() + ASK_MS;
  }

  /** Called when a snapshot has replaced this member's state. */
  replaced(): void {
    if (!this.isActive) return;
    this.#state = 'unverified';
    this.#askAt = null;
    this.#note('');
    this.#parts.divergence().compareSoon();
  }

  #note(reason: string | null): void {
    const { env, config } = this.#parts;
    this.#reason = reason ?? '';
    bestEffort(() => setNote(env.disk, config.dataDir, 'state.diverged', reason));
  }

  tick(now: number): void {
    if (!this.isActive || !this.#parts.proposer.open) return;
    this.#parts.transfers.request('quarantine');
    if (now >= this.#logAt && !this.#isOnlyVoter) this.#explain(now);
    // Until it has published itself, the member may be replaying the log of other voters than today's.
    if (this.#compareFrom === null) return;
    if (this.#askAt !== null && now >= this.#askAt) this.#stopIfOthersHaveQuorum();
    if (!this.#isRaisingAlarm) this.#releaseIfNobodyCanJudge();
  }

  #explain(now: number): void {
    const { config, log, raft } = this.#parts;
    this.#logAt = now + LOG_EVERY_MS;
    if (this.#reason === '') {
      return log.warn('state has differed from the majority; serving no client until a majority has the same hash');
    }
    const isOneOfTwo = raft.confState.voters.length === 2 && !raft.isLearner;
    const withoutRebuild = config.onDiskDamage === 'stop' ? 'restart' : 'again';
    const wayOut = isOneOfTwo ? 'replace' : this.#askAt === null ? withoutRebuild : 'wait';
    const text = `state differs from the majority; this member rejects all clients, but goes on voting: ${WAYS_OUT[wayOut]}`;
    log.error(text, { majority: this.#sound.map(hex) });
  }

  #stopIfOthersHaveQuorum(): void {
    const { env, log, proposer, refuseRequests } = this.#parts;
    this.#askAt = Number.POSITIVE_INFINITY;
    askOthers(this.#parts, (haveQuorum) => {
      if (this.#askAt === null || !proposer.open) return;
      this.#askAt = env.clock.now() + ASK_MS;
      if (!haveQuorum) return;
      log.error('state differs from the majority; stopping, to be rebuilt at the next start', { reason: this.#reason });
      refuseRequests();
      stopDiverged(this.#parts, this.#reason);
    });
  }

  #releaseIfNobodyCanJudge(): void {
    const { config, divergence } = this.#parts;
    if (this.#isOnlyVoter) return this.#raiseAlarm();
    if (this.#state !== 'unverified') return;
    // A snapshot of an etcd has no hash, so there is nothing to wait for. The state that has differed must wait, even if it has lost its hash.
    const isReplacedWithoutHash = this.#reason === '' && !divergence().hasHash;
    if (isReplacedWithoutHash || config.tuning.stateHashCheckMs === 0) this.#agreed();
  }

  /** The only voter has no majority that could clear it, so it leaves the decision to the operator. */
  #raiseAlarm(): void {
    const { log, raiseAlarm } = this.#parts;
    this.#isRaisingAlarm = true;
    raiseAlarm((isRaised) => {
      this.#isRaisingAlarm = false;
      if (!isRaised) return;
      log.error(
        'state has differed from the majority, and no other voter is left to check it, so this member has raised CORRUPT; ' +
          'restore a backup, or check the keys and accept them with "keelctl alarm disarm"',
      );
      this.#release();
    });
  }

  #agreed(): void {
    this.#parts.log.info('state agrees with the majority again');
    this.#release();
  }

  #release(): void {
    this.#state = 'sound';
    this.#sound = [];
    this.#askAt = null;
    this.#note(null);
    this.#onSound?.();
    this.#onSound = null;
  }
}
