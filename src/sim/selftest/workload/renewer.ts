import type { Rng } from '../../../base/util/rng.js';
import { AS_ROOT } from '../../caller.js';
import type { SimNode } from '../../env/node.js';
import { Conditions } from '../faults/conditions.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** TTL in election timeouts. The lease is renewed once in each. */
const TTL_ELECTIONS = 5;
const LOOK_MS = 100;
/** Changes of the conditions that a lease must survive between two renewals: a fault's beginning and its end. */
const CHANGES_MAX = 2;

/**
 * I19: a client that renews a lease at one member, without waiting for answers. The lease must not expire while that
 * member belongs to a quorum on good lines, whatever happens to the others, the leader included.
 */
class Renewer implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  #node: SimNode;
  #id: bigint;
  #isHeld = false;
  /** Start of the newest renewal that succeeded, µs. */
  #renewedAt = 0;
  /** Last time at which the conditions allowed an expiry, µs. */
  #excusedAt = 0;
  #key = '';
  /** Times of the last changes of the conditions, µs. */
  readonly #changes: number[] = [];
  readonly #electionMs: number;

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#rng = rng;
    this.#node = pickNode(work, rng);
    this.#id = BigInt(work.history.newClient()) * 1_000_000n;
    this.#electionMs = Math.max(work.options.config.electionMs, work.options.mixedConfig ? 1000 : 0);
  }

  start(): void {
    this.#renew();
    this.#look();
  }

  #renew(): void {
    const { port, stopping } = this.#work;
    const { now } = port;
    if (!this.#isHeld && !stopping) this.#id++;
    const id = this.#id;
    const renewed = {
      ok: ({ ttl }: { ttl: number }): void => {
        if (ttl <= 0 || id !== this.#id) return;
        this.#isHeld = true;
        this.#renewedAt = Math.max(this.#renewedAt, now);
      },
      fail: () => {},
    };
    if (stopping) return;
    port.later(this.#electionMs * 1000, () => this.#renew());
    if (!this.#node.ready) return;
    const ttl = Math.ceil((TTL_ELECTIONS * this.#electionMs) / 1000);
    // Not through the port, which loses requests.
    this.#node.enter((member) =>
      this.#isHeld ? member.leaseRenew(id, AS_ROOT, renewed) : member.leaseGrant({ id, ttl }, AS_ROOT, renewed),
    );
  }

  #look(): void {
    const { cluster, port, stopping } = this.#work;
    if (stopping) return;
    port.later(LOOK_MS * 1000, () => this.#look());
    const conditions = new Conditions(cluster);
    if (conditions.key !== this.#key) this.#changes.push(port.now);
    this.#key = conditions.key;
    if (!this.#isSafe(conditions)) this.#excusedAt = port.now;
    if (!conditions.active.includes(this.#node) || this.#node.leaving) this.#node = pickNode(this.#work, this.#rng);
    if (!this.#isHeld || this.#work.hasLease(this.#id)) return;
    this.#isHeld = false;
    const changes = this.#changes.filter((at) => at > this.#renewedAt).length;
    if (this.#excusedAt >= this.#renewedAt || changes > CHANGES_MAX) return;
    const ago = Math.round((port.now - this.#renewedAt) / 1000);
    this.#work.report(
      'I19 renewed lease',
      `lease ${this.#id} expired, although it was renewed at ${this.#node.name} every ${this.#electionMs} ms; the last renewal that succeeded began ${ago} ms ago`,
      [{ lease: String(this.#id) }],
    );
  }

  #isSafe(conditions: Conditions): boolean {
    const { active } = conditions;
    const node = this.#node;
    return (
      node.ready &&
      !node.rotten &&
      !node.leaving &&
      active.includes(node) &&
      active.every((a) => active.every((b) => conditions.near(a, b))) &&
      conditions.bytesPerSecond === Number.POSITIVE_INFINITY &&
      conditions.lookUpUs === 0 &&
      conditions.hasQuorum
    );
  }
}

export const renewers: ClientKind = {
  name: 'renewers',
  counts: [0, 0, 0, 1, 1, 2],
  make: (work, _id, rng) => new Renewer(work, rng),
};
