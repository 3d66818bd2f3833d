import type { Rng } from '../../../../base/util/rng.js';
import type { Completion, Member } from '../../../../store/server/index.js';
import { AS_ROOT } from '../../../caller.js';
import type { FaultScene } from '../../faults/scene.js';

/** Two clocks may differ by this share of an interval. */
const DRIFT = 0.001;
/** A call whose member has gone gets no response. */
const CALL_MS = 8000;

/** A client that grants a lease, renews it a few times, and then dies. It may first revoke the lease and grant its ID again. */
export class Holder {
  readonly id: bigint;
  ttl: number;
  /** The log index from which the lease exists; Infinity while its grant or revoke is under way, or has had no response. */
  existsFrom = Number.POSITIVE_INFINITY;
  /** The time until which a response has promised the lease, in ms. */
  promisedUntil = 0;
  /** The time at which the last grant or renewal has ended, in ms; Infinity while the holder lives. */
  abandonedAt = Number.POSITIVE_INFINITY;
  isOver = false;
  readonly #scene: FaultScene;
  readonly #rng: Rng;

  constructor(scene: FaultScene, rng: Rng, id: bigint, ttl: number) {
    this.#scene = scene;
    this.#rng = rng;
    this.id = id;
    this.ttl = ttl;
    scene.later(rng.below(5000), () => this.#grant(rng.chance(1, 3)));
    if (rng.chance(1, 2)) this.#askForTtl();
  }

  get #now(): number {
    return this.#scene.cluster.engine.now / 1000;
  }

  /** @param isTrial whether this is a short lease, whose ID is soon granted again */
  #grant(isTrial: boolean): void {
    const { id } = this;
    const ttl = isTrial ? 2 : this.ttl;
    this.#call<{ ttl: number }>(
      (member, done) => member.leaseGrant({ id, ttl }, AS_ROOT, done),
      (granted, askedAt, member) => {
        if (granted === null) this.isOver = true;
        else if (isTrial) this.#scene.later(this.#rng.below(1500), () => this.#revoke());
        else {
          this.existsFrom = member.inside.raft.commitIndex;
          this.#promise(askedAt, granted.ttl);
          this.#renew(this.#rng.below(4));
        }
      },
    );
  }

  #revoke(): void {
    this.#call<void>(
      (member, done) => member.leaseRevoke(this.id, AS_ROOT, done),
      (revoked) => {
        if (revoked === null) this.isOver = true;
        else this.#grant(false);
      },
    );
  }

  #renew(timesLeft: number): void {
    if (timesLeft === 0) {
      this.abandonedAt = this.#now;
      return;
    }
    this.#scene.later(this.#rng.below(Math.min(8000, 900 * this.ttl)), () =>
      this.#call<{ ttl: number }>(
        (member, done) => member.leaseRenew(this.id, AS_ROOT, done),
        (renewed, askedAt) => {
          this.#promise(askedAt, renewed?.ttl ?? 0);
          this.#renew(timesLeft - 1);
        },
      ),
    );
  }

  /** Asks for the remaining TTL again and again, as a monitor does. A client may rely on the response, and it must not extend the lease. */
  #askForTtl(): void {
    if (this.isOver) return;
    this.#scene.later(this.#rng.below(1000), () => this.#askForTtl());
    if (this.existsFrom === Number.POSITIVE_INFINITY) return;
    this.#call<{ ttl: number }>(
      (member, done) => member.leaseTimeToLive(this.id, false, AS_ROOT, done),
      (times, askedAt) => this.#promise(askedAt, times?.ttl ?? 0),
    );
  }

  #promise(from: number, ttl: number): void {
    if (ttl > 0) this.promisedUntil = Math.max(this.promisedUntil, from + 1000 * ttl * (1 - DRIFT));
  }

  /** Calls any member that serves. `then` gets null if the call has failed. */
  #call<T>(
    what: (member: Member, done: Completion<T>) => void,
    then: (value: T | null, askedAt: number, member: Member) => void,
  ): void {
    const scene = this.#scene;
    const serving = scene.cluster.nodes.filter(({ ready, member }) => ready && member !== null);
    if (serving.length === 0) return scene.later(100, () => this.#call(what, then));
    const node = this.#rng.pick(serving);
    const member = node.member as Member;
    const askedAt = this.#now;
    let hasEnded = false;
    const end = (value: T | null): void => {
      if (!hasEnded) scene.later(0, () => then(value, askedAt, member));
      hasEnded = true;
    };
    scene.later(CALL_MS, () => end(null));
    node.enter(() => what(member, { ok: end, fail: () => end(null) }));
  }
}
