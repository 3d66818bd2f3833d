import type { Rng } from '../../util/rng.js';
import type { Response } from '../checkers/index.js';
import { send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Bytes that a client writes in a run: half a minute of the thinnest line. */
const TOTAL_BYTES = 1_000_000;

/** A client that writes large values in bursts, so that appends and snapshots take seconds on a thin line. */
class BulkWriter implements SimClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  readonly #valueBytes: number;
  #count = 0;

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#id = 300 + id;
    this.#rng = rng;
    this.#valueBytes = rng.pick([10_000, 30_000, 100_000, 500_000]);
  }

  start(): void {
    this.#work.port.later(1000 * this.#rng.below(this.#work.options.loadMs / 2), () => this.#put());
  }

  #put(): void {
    const { history, port, holding, stopping } = this.#work;
    if (holding || stopping || ++this.#count * this.#valueBytes > TOTAL_BYTES) return;
    const value = `${this.#id}.${this.#count}.`.padEnd(this.#valueBytes, 'x');
    const op = { kind: 'put' as const, key: `large/${this.#count}`, value, lease: '0', prev: false };
    const node = pickNode(this.#work, this.#rng);
    const record = history.begin(this.#id, node.name, op);
    const next = (): void => (this.#rng.chance(this.#valueBytes, TOTAL_BYTES) ? this.start() : this.#put());
    port.call<Response>(node, 1500, (member, done) => send(member, op, done), history.reply(record, next));
  }
}

export const bulkWriters: ClientKind = {
  name: 'bulk-writers',
  draw: (rng) => (rng.chance(1, 12) ? 1 : 0),
  make: (work, id, rng) => new BulkWriter(work, id, rng),
};
