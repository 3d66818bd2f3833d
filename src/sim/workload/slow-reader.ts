import type { Rng } from '../../util/rng.js';
import { AS_ROOT } from '../caller.js';
import type { InnerOp, Response, SimpleOp, TxnOp } from '../checkers/index.js';
import type { SimNode } from '../node.js';
import { send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Interval between the starts of two lists, ms. Each takes two or three times as long. */
const EVERY_MS = 500;
const AT_A_TIME = 8;

/** A client that lists keys at one member and takes the answers slowly, so that some list is always under way. */
class SlowReader implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  /** Numbers for the checkers, to which each list in flight is a client of its own. */
  readonly #free: number[];
  #node: SimNode;

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#rng = rng;
    this.#free = Array.from({ length: AT_A_TIME }, (_, i) => 400 + id * AT_A_TIME + i);
    this.#node = pickNode(work, rng);
  }

  start(): void {
    if (this.#work.stopping) return;
    if (!this.#node.ready) this.#node = pickNode(this.#work, this.#rng);
    const client = this.#free.pop();
    if (client !== undefined) this.#list(client);
    this.#work.port.later(EVERY_MS * 1000, () => this.start());
  }

  #list(client: number): void {
    const { history, port } = this.#work;
    const range = (key: string, rangeEnd: string): SimpleOp => {
      return { kind: 'range', key, rangeEnd, revision: 0, serializable: false };
    };
    const txn = (...success: InnerOp[]): TxnOp => ({ kind: 'txn', compare: [], success, failure: [] });
    // A nested transaction is read in slices, as a list of thousands of keys is, however few it has.
    const op = txn(range('k', 'k002'), txn(range('k002', 'l')));
    const ctx = { ...AS_ROOT, isHeld: true };
    port.later(1000 * this.#rng.between(2 * EVERY_MS, 3 * EVERY_MS), () => {
      ctx.isHeld = false;
    });
    const record = history.begin(client, this.#node.name, op);
    const reply = history.reply(record, () => this.#free.push(client));
    port.call<Response>(this.#node, 8000, (member, done) => send(member, op, done, ctx), reply);
  }
}

export const slowReaders: ClientKind = {
  name: 'slow-readers',
  draw: (rng) => (rng.chance(1, 6) ? 1 : 0),
  make: (work, id, rng) => new SlowReader(work, id, rng),
};
