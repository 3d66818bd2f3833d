import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { PeerHub, PeerResponder, RequestOf, ResponseOf } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { HashPoint } from './hash-trail.js';
import { HashTrail, isConfirmed, judge } from './hash-trail.js';

/** Version of the state hash. Hashes of different versions must not be compared. */
const FORMAT = 1;

export interface DivergenceView {
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly log: Logger;
  readonly memberId: bigint;
  /** Hash after the entry being applied; -1 if unknown. */
  readonly stateHash: number;
  readonly isQuarantined: boolean;
  /** Called when this member's state differs from the majority's. @param sound members of the majority */
  diverged(index: number, sound: readonly bigint[]): void;
  /** Called when no majority has the same state. */
  undecided(index: number): void;
  /** Called when a snapshot has replaced this member's state. */
  replaced(): void;
}

/**
 * Detects members whose state differs although they applied the same entries (DESIGN.md, "Quota, alarms and divergence").
 * Each member records its state's hash at the same indexes, and the leader compares them. The hashes are exchanged outside
 * of the log, which thus holds only entries that etcd knows.
 */
export class Divergence {
  readonly #view: DivergenceView;
  readonly #everyMs: number;
  readonly #off: boolean;
  readonly #trail: HashTrail;
  #nextCheck = 0;
  #asking = false;

  /** @param options.everyMs 0: never compares */
  constructor(view: DivergenceView, options: { every: number; everyMs: number }) {
    this.#view = view;
    this.#everyMs = options.everyMs;
    this.#off = options.everyMs === 0;
    this.#trail = new HashTrail(options.every);
  }

  applied(index: number): void {
    if (this.#off || !this.#trail.wants(index)) return;
    const { stateHash } = this.#view;
    if (stateHash >= 0) this.#trail.note(index, stateHash);
  }

  /** Called when a snapshot has replaced this member's state. */
  replaced(): void {
    this.#trail.clear();
    this.#view.replaced();
  }

  /**
   * Called when this member has applied an entry that others may have applied differently. It compares at once, and keeps trying until a
   * verdict covers that entry. It never waits or throws.
   */
  compareSoon(): void {
    this.#nextCheck = 0;
  }

  tick(now: number): void {
    const { raft } = this.#view;
    if (this.#off || now < this.#nextCheck || this.#asking || !raft.isLeader) return;
    this.#nextCheck = now + this.#everyMs;
    this.#asking = true;
    this.#ask((trails, quarantined) => {
      this.#asking = false;
      this.#judge(trails, quarantined);
    });
  }

  /** Calls back with whether a majority of the voters has this member's hash at `index` or later. */
  compare(index: number, cb: (agrees: boolean) => void): void {
    this.#ask((trails, quarantined) => {
      const own = this.#trail.points().filter(([at]) => at >= index);
      cb(isConfirmed(own, trails, this.#view.raft.confState.voters, quarantined));
    });
  }

  /** Collects the points of all members that respond, and this member's, and notes which of them are in quarantine. */
  #ask(cb: (trails: Map<bigint, readonly HashPoint[]>, quarantined: readonly bigint[]) => void): void {
    const { raft, hub, memberId } = this.#view;
    const { voters, learners } = raft.confState;
    const others = [...voters, ...learners].filter((id) => id !== memberId);
    const trails = new Map<bigint, readonly HashPoint[]>();
    const quarantined = this.#view.isQuarantined ? [memberId] : [];
    // Read our own points last: the others may have been ahead of us when they answered.
    const finish = (): void => cb(trails.set(memberId, this.#trail.points()), quarantined);
    let left = others.length;
    if (left === 0) finish();
    for (const id of others) {
      hub.request(id, 'state-hashes', {}, this.#everyMs, (err, response) => {
        if (err === null && response?.format === FORMAT) trails.set(id, response.points);
        if (response?.isQuarantined === true) quarantined.push(id);
        if (--left === 0) finish();
      });
    }
  }

  #judge(trails: Map<bigint, readonly HashPoint[]>, quarantined: readonly bigint[]): void {
    const { raft, log, memberId } = this.#view;
    const { voters } = raft.confState;
    const verdict = judge(trails, voters, quarantined);
    if (verdict === null || !raft.isLeader) return;
    const { index, diverged, undecided } = verdict;
    if (undecided) return this.#view.undecided(index);
    log.error('members have different states after the same entries', {
      'applied-index': index,
      diverged: diverged.map(hex).join(' '),
    });
    const sound = voters.filter((id) => !diverged.includes(id));
    for (const id of diverged) {
      if (id === memberId) continue;
      const told = { format: FORMAT, index, sound: sound.map(String) };
      this.#view.hub.request(id, 'diverged', told, this.#everyMs, () => {});
    }
    if (diverged.includes(memberId)) this.#view.diverged(index, sound);
  }

  onStateHashes(_request: object, reply: PeerResponder<ResponseOf<'state-hashes'>>): void {
    reply(null, { format: FORMAT, points: this.#trail.points(), isQuarantined: this.#view.isQuarantined });
  }

  onDiverged({ format, index, sound }: RequestOf<'diverged'>, reply: PeerResponder<object>, from: bigint): void {
    reply(null, {});
    // Ignore a verdict on a state that was replaced meanwhile, and a verdict that does not come from our leader.
    if (from !== this.#view.raft.leader || format !== FORMAT || this.#off) return;
    if (this.#trail.at(index) !== undefined) this.#view.diverged(index, sound.map(BigInt));
  }
}
