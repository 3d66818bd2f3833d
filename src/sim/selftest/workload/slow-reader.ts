import type { Rng } from '../../../base/util/rng.js';
import { makeRangeRequest } from '../../../base/wire/index.js';
import type { LargeRows } from '../../../store/mvcc/index.js';
import type { CallContext, Completion, Member } from '../../../store/server/index.js';
import { ServerError } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimNode } from '../../env/node.js';
import type { Kv, Response, SimpleOp } from '../../history/index.js';
import { kvOf, send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import { rarely } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Interval between the starts of two lists, ms. Each takes two or three times as long. */
const EVERY_MS = 700;
const AT_A_TIME = 6;
const CALL_MS = 8000;
/** Size of a value that makes the list large, so that its rows are read only as they are taken. */
const VALUE_BYTES = 530_000;
/** The large value, and the keys that other clients write. */
const LIST = { key: 'j', rangeEnd: 'l' };

/** A client that lists keys at one member and takes the answers slowly, so that some list is always under way. */
class SlowReader implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  /** Numbers for the checkers, to which each list in flight is a client of its own. */
  readonly #free: number[];
  #node: SimNode;

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#rng = rng;
    this.#free = Array.from({ length: AT_A_TIME }, () => work.history.newClient());
    this.#node = pickNode(work, rng);
  }

  start(): void {
    const { history, port } = this.#work;
    const client = this.#free[0] as number;
    const value = `${client}.`.padEnd(VALUE_BYTES, 'x');
    const op: SimpleOp = { kind: 'put', key: LIST.key, value, lease: '0', prev: false };
    const reply = history.reply(history.begin(client, this.#node.name, op), () => this.#next());
    port.call<Response>(this.#node, 1500, (member, done) => send(member, op, done), reply);
  }

  #next(): void {
    const { history, port, stopping } = this.#work;
    if (stopping) return;
    port.later(EVERY_MS * 1000, () => this.#next());
    if (!this.#node.ready) this.#node = pickNode(this.#work, this.#rng);
    const node = this.#node;
    const client = this.#free.pop();
    if (client === undefined) return;
    const record = history.begin(client, node.name, { kind: 'range', ...LIST, revision: 0, serializable: false });
    const reply = history.reply(record, () => this.#free.push(client));
    // A client cancels a call that is late. Otherwise lists that wait for memory would pile up without bound.
    const caller = { ...AS_ROOT, delivery: 'streamed' as const, isOver: false };
    port.later(CALL_MS * 1000, () => (caller.isOver = true));
    port.call<Response>(node, CALL_MS, (member, done) => this.#list(node, member, caller, done), reply);
  }

  #list(node: SimNode, member: Member, caller: CallContext, done: Completion<Response>): void {
    const fail = (err: ServerError): void => done.fail(err);
    member.range({ ...makeRangeRequest(), ...LIST }, caller, {
      ok: ({ revision, kvs, count, large }) => {
        const ok = (rows: readonly Buffer[]): void => done.ok({ kind: 'range', revision, kvs: rows.map(kvOf) as Kv[] });
        if (large === undefined) return ok(kvs);
        this.#work.port.later(1000 * this.#rng.between(2 * EVERY_MS, 3 * EVERY_MS), () => {
          if (node.member === member) node.enter(() => takeRows(large, count, [], { ok, fail }));
        });
      },
      fail,
    });
  }
}

function takeRows(large: LargeRows, count: number, taken: Buffer[], done: Completion<Buffer[]>): void {
  large.next((err, rows) => {
    taken.push(...rows.map((row) => Buffer.from(row)));
    if (err === null && taken.length < count) return takeRows(large, count, taken, done);
    large.close();
    if (err === null) done.ok(taken);
    else done.fail(new ServerError('ERR_INTERNAL', err.message));
  });
}

export const slowReaders: ClientKind = {
  name: 'slow-readers',
  counts: rarely(8, [1, 1, 2]),
  make: (work, _id, rng) => new SlowReader(work, rng),
};
