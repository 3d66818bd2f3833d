import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';
import type { MemberParts } from '../replication/parts.js';
import type { Successors } from '../replication/placement/successors.js';
import { divergedReason, mayRebuild, stopDiverged } from './divergence-repair.js';

/** First interval between two comparisons with the peers, ms. It doubles up to the interval of the leader's comparisons. */
const COMPARE_MS = 100;
const LOG_EVERY_MS = 60_000;
const WAY_OUT =
  'restart it without --on-disk-damage=stop to rebuild its state, or replace it as "Members disagree" in the troubleshooting page says';

export interface QuarantineParts extends Pick<MemberParts, 'env' | 'config' | 'raft' | 'hub' | 'backend'> {
  readonly log: Logger;
  readonly successors: Successors;
  /** Calls back with whether a majority of the voters has this member's hash at `index` or later. */
  readonly compare: (index: number, cb: (agrees: boolean) => void) => void;
  /** Proposes an entry that changes nothing. */
  readonly proposeFiller: () => void;
  /** Rejects all further requests, since the member is about to stop. */
  readonly refuseRequests: () => void;
  readonly onDiverged: () => void;
}

/**
 * Keeps a member that has diverged away from clients until its hash agrees with a majority's again, also across restarts and repairs. The
 * member goes on voting and acknowledging, so that it costs no quorum (DESIGN.md, "Quota, alarms and divergence").
 */
export class Quarantine {
  readonly #parts: QuarantineParts;
  /** `unverified`: the member has diverged before this start or before a snapshot, and its present state has not been compared yet. */
  #state: 'sound' | 'unverified' | 'diverged';
  /** The members of the majority, as of the last verdict. */
  #sound: readonly bigint[] = [];
  /** Hashes before this index prove nothing, since they may precede the divergence. It is null until this process has published itself. */
  #compareFrom: number | null = null;
  #compareMs = COMPARE_MS;
  #compareAt = 0;
  #handOverAt = 0;
  #logAt = 0;
  #onSound: (() => void) | null = null;

  constructor(parts: QuarantineParts) {
    this.#parts = parts;
    this.#state = readNote(parts.env.disk, parts.config.dataDir, 'state.diverged') === null ? 'sound' : 'unverified';
  }

  get isActive(): boolean {
    return this.#state !== 'sound';
  }

  /** Called when the entry that publishes this process is applied. Calls back once the member may serve. */
  published(cb: () => void): void {
    this.#compareFrom = this.#parts.raft.commitIndex;
    if (this.isActive) this.#onSound = cb;
    else cb();
  }

  /** Called at each verdict that this member's state differs. @param sound members of the majority */
  diverged(index: number, sound: readonly bigint[]): void {
    const { env, config, log, refuseRequests, onDiverged } = this.#parts;
    this.#sound = sound;
    if (this.#state === 'diverged') return;
    this.#state = 'diverged';
    const reason = divergedReason(index, sound);
    bestEffort(() => setNote(env.disk, config.dataDir, 'state.diverged', reason));
    onDiverged();
    if (!mayRebuild(env, config)) {
      this.#logAt = 0;
      return;
    }
    log.error('state differs from the majority; stopping, to be rebuilt at the next start', { 'applied-index': index });
    this.#logAt = Number.POSITIVE_INFINITY;
    this.#handOverAt = Number.POSITIVE_INFINITY;
    refuseRequests();
    stopDiverged(this.#parts, this.#successor(), reason);
  }

  /** Called when a snapshot has replaced this member's state. */
  replaced(): void {
    if (this.#state === 'diverged') this.#state = 'unverified';
  }

  tick(now: number): void {
    if (!this.isActive) return;
    if (this.#parts.raft.isLeader && now >= this.#handOverAt) this.#handOver(now);
    if (now >= this.#logAt) this.#explain(now);
    if (this.#state === 'unverified' && this.#compareFrom !== null && now >= this.#compareAt)
      this.#compare(this.#compareFrom);
  }

  #handOver(now: number): void {
    const { raft, config } = this.#parts;
    const successor = this.#successor();
    if (successor === undefined) return;
    raft.transferLeadership(successor);
    // A transfer blocks proposals for an election timeout. Pause after it, since the successor may need an entry before it can campaign.
    this.#handOverAt = now + 2 * config.electionMs;
  }

  #successor(): bigint | undefined {
    const { env, successors } = this.#parts;
    const ranked = successors.ranked();
    // Without a verdict, the first of the ranking may be in quarantine too, and would hand leadership back for ever.
    return ranked.find((id) => this.#sound.includes(id)) ?? env.rng.shuffle(ranked)[0];
  }

  #explain(now: number): void {
    const { log } = this.#parts;
    this.#logAt = now + LOG_EVERY_MS;
    if (this.#state === 'unverified') {
      log.warn('state has differed from the majority; serving no client until a majority has the same hash');
    } else {
      log.error(`state differs from the majority; this member rejects all clients, but goes on voting: ${WAY_OUT}`, {
        majority: this.#sound.map(hex),
      });
    }
  }

  #compare(from: number): void {
    const { env, config, raft, backend, compare, proposeFiller } = this.#parts;
    const { stateHashEvery, stateHashCheckMs } = config.tuning;
    // A snapshot of an etcd has no hash, so there is nothing to wait for.
    if (backend.stateHash < 0 || stateHashCheckMs === 0) return this.#release();
    this.#compareAt = Number.POSITIVE_INFINITY;
    compare(from, (agrees) => {
      this.#compareAt = env.clock.now() + this.#compareMs;
      this.#compareMs = Math.min(2 * this.#compareMs, stateHashCheckMs);
      if (this.#state !== 'unverified') return;
      if (agrees) return this.#release();
      // Members record their hashes only at some indexes, and an idle cluster would never reach the next one.
      for (let left = stateHashEvery - (raft.commitIndex % stateHashEvery); left > 0; left--) proposeFiller();
    });
  }

  #release(): void {
    const { env, config, log } = this.#parts;
    this.#state = 'sound';
    this.#sound = [];
    bestEffort(() => setNote(env.disk, config.dataDir, 'state.diverged', null));
    log.info('state agrees with the majority again');
    this.#onSound?.();
    this.#onSound = null;
  }
}
