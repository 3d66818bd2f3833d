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
/** Keys from which a transaction is read in slices (mvcc/txn-job.ts). A plain range would need a thousand. */
const KEYS = 65;

function txn(success: InnerOp[]): TxnOp {
  return { kind: 'txn', compare: [], success, failure: [] };
}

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
    const { history, port } = this.#work;
    const put = (_: unknown, i: number): InnerOp => {
      return { kind: 'put', key: `list/${i}`, value: `${this.#free[0]}.${i}`, lease: '0', prev: false };
    };
    const op = txn(Array.from({ length: KEYS }, put));
    const reply = history.reply(history.begin(this.#free[0] as number, this.#node.name, op), () => this.#next());
    port.call<Response>(this.#node, 1500, (member, done) => send(member, op, done), reply);
  }

  #next(): void {
    if (this.#work.stopping) return;
    if (!this.#node.ready) this.#node = pickNode(this.#work, this.#rng);
    const client = this.#free.pop();
    if (client !== undefined) this.#list(client);
    this.#work.port.later(EVERY_MS * 1000, () => this.#next());
  }

  #list(client: number): void {
    const { history, port } = this.#work;
    const range = (key: string, rangeEnd: string): SimpleOp => {
      return { kind: 'range', key, rangeEnd, revision: 0, serializable: false };
    };
    // The second range is read late, and must be of the revision of the first.
    const op = txn([range('list/', 'list0'), range('k', 'l')]);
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
