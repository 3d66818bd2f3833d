import type { Rng } from '../../../base/util/rng.js';
import type { Response } from '../../history/index.js';
import { send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import { rarely } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Bytes of a burst: a quarter of a minute on the thinnest line. */
const BURST_BYTES = 500_000;
const BURSTS_MAX = 3;

/** A client that writes large values in bursts, so that appends and snapshots take seconds on a thin line. */
class BulkWriter implements SimClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  readonly #valueBytes: number;
  #count = 0;
  #bursts = 0;
  /** Bytes that are still to be written. */
  #dueBytes = 0;

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#id = work.history.newClient();
    this.#rng = rng;
    this.#valueBytes = rng.pick([10_000, 30_000, 100_000, 500_000]);
  }

  start(): void {
    const { cluster, options, port } = this.#work;
    cluster.burst = () => this.#burst();
    port.later(1000 * this.#rng.below(options.loadMs), () => this.#burst());
  }

  #burst(): void {
    if (this.#dueBytes > 0 || ++this.#bursts > BURSTS_MAX) return;
    this.#dueBytes = BURST_BYTES;
    this.#put();
  }

  #put(): void {
    const { cluster, history, holding, port } = this.#work;
    if (holding || this.#dueBytes <= 0) return;
    this.#count++;
    const value = `${this.#id}.${this.#count}.`.padEnd(this.#valueBytes, 'x');
    const op = { kind: 'put' as const, key: `large/${this.#count}`, value, lease: '0', prev: false };
    const node = cluster.leader() ?? pickNode(this.#work, this.#rng);
    const record = history.begin(this.#id, node.name, op);
    const next = (): void => {
      this.#dueBytes -= this.#valueBytes;
      this.#put();
    };
    port.call<Response>(node, 1500, (member, done) => send(member, op, done), history.reply(record, next));
  }
}

export const bulkWriters: ClientKind = {
  name: 'bulk-writers',
  counts: rarely(12, [1, 1, 2]),
  make: (work, _id, rng) => new BulkWriter(work, rng),
};
