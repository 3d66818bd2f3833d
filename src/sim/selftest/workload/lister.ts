import type { Rng } from '../../../base/util/rng.js';
import type { RangeRequest } from '../../../base/wire/index.js';
import {
  CompareResult,
  CompareTarget,
  encodeTxnRequest,
  makeCompare,
  makeRangeRequest,
  makeRequestOp,
  makeTxnRequest,
  OpKind,
  rowFieldBytes,
  TargetUnion,
} from '../../../base/wire/index.js';
import type { LargeRows, RangeResult } from '../../../store/mvcc/index.js';
import type { CallContext, Completion, Member } from '../../../store/server/index.js';
import { ServerError } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimNode } from '../../env/node.js';
import type { InnerOp, Kv, Response, TxnOp } from '../../history/index.js';
import { answerRange, keysAt } from './range-model.js';
import { kvOf, send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import { rarely } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** More keys than a leaf of the index has, so that a plan takes several slices. */
const KEYS = 400;
/** The first keys are longer than a read of keys without values estimates. */
const LONG_KEYS = 40;
const FILL_TXN_KEYS = 40;
const EVERY_MS = 400;
const AT_A_TIME = 8;

type Answer = Pick<RangeResult, 'kvs' | 'count' | 'more' | 'next'>;

/** A read in flight at a member. */
interface Read {
  readonly node: SimNode;
  readonly member: Member;
  readonly done: Completion<void>;
}

/**
 * A client that sends bursts of ranges and read-only transactions with all options, and takes large answers at its own pace
 * or gives up. It compares each answer with a replay of the log (rule `range`).
 */
class Lister implements SimClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  #written = 0;
  #inFlight = 0;

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#id = work.history.newClient();
    this.#rng = rng;
  }

  start(): void {
    this.#write();
    this.#burst();
  }

  /** Fills the keys in a scattered order, and then changes a few now and then. */
  #write(): void {
    const { history, port, stopping } = this.#work;
    if (stopping) return;
    const rng = this.#rng;
    const isFilled = this.#written >= KEYS;
    const success = Array.from({ length: isFilled ? 4 : FILL_TXN_KEYS }, (): InnerOp => {
      const key = keyOf((this.#written++ * 37) % KEYS);
      if (isFilled && rng.chance(1, 4)) return { kind: 'delete', key, rangeEnd: '', prev: false };
      const value = `${rng.below(10)}.${this.#id}.${this.#written}`.padEnd(rng.below(40), 'x');
      return { kind: 'put', key, value, lease: '0', prev: false };
    });
    const op: TxnOp = { kind: 'txn', compare: [], success, failure: [] };
    const node = pickNode(this.#work, rng);
    const next = (): void => void port.later(1000 * (isFilled ? EVERY_MS : 20), () => this.#write());
    const reply = history.reply(history.begin(this.#id, node.name, op), next);
    port.call<Response>(node, 1500, (member, done) => send(member, op, done), reply);
  }

  #burst(): void {
    const { port, stopping } = this.#work;
    if (stopping) return;
    port.later(1000 * this.#rng.below(2 * EVERY_MS), () => this.#burst());
    const node = pickNode(this.#work, this.#rng);
    const over = (): void => void this.#inFlight--;
    for (let n = this.#rng.pick([1, 2, AT_A_TIME]); n > 0 && this.#inFlight < AT_A_TIME; n--) {
      this.#inFlight++;
      const read = (member: Member, done: Completion<void>): void =>
        this.#rng.chance(1, 3) ? this.#txn({ node, member, done }) : this.#range({ node, member, done });
      port.call<void>(node, 8000, read, { ok: over, fail: over, lost: over });
    }
  }

  #drawRange(): RangeRequest {
    const rng = this.#rng;
    const now = this.#work.seenRevision;
    const sometimes = (value: number): number => (rng.chance(1, 4) ? Math.max(0, value) : 0);
    const from = sometimes(rng.below(KEYS));
    return {
      ...makeRangeRequest(),
      key: keyOf(from),
      rangeEnd: rng.pick(['', keyOf(from + 5), keyOf(from + 40), keyOf(KEYS), keyOf(KEYS), keyOf(KEYS)]),
      revision: sometimes(now - rng.below(100) + 5),
      limit: sometimes(rng.pick([1, 10, 300])),
      sortOrder: sometimes(rng.between(1, 2)),
      sortTarget: sometimes(rng.between(1, 4)),
      minModRevision: sometimes(sometimes(rng.below(now + 1))),
      maxCreateRevision: sometimes(sometimes(rng.below(now + 1))),
      keysOnly: rng.chance(1, 6),
      countOnly: rng.chance(1, 12),
      serializable: rng.chance(1, 2),
    };
  }

  #drawCaller(): CallContext {
    const rng = this.#rng;
    const delivery = rng.pick([undefined, 'streamed', 'streamed', 'streamed'] as const);
    const caller = { ...AS_ROOT, delivery, remote: `lister-${rng.below(4)}`, isOver: false };
    if (rng.chance(1, 8)) this.#work.port.later(rng.pick([10, 1000, 50_000]), () => (caller.isOver = true));
    return caller;
  }

  #range(read: Read): void {
    const isPage = this.#rng.chance(1, 8);
    const req = isPage ? { ...makeRangeRequest(), key: keyOf(0), rangeEnd: keyOf(KEYS) } : this.#drawRange();
    const caller = { ...this.#drawCaller(), pageSize: this.#rng.between(1, 20) };
    const ok = (result: RangeResult): void =>
      this.#take(read, result.large, [result], ([answer]) => {
        // A page is the answer to the range up to `next`, with a limit if its pieces ended before that key.
        const page = { ...req, rangeEnd: result.next ?? req.rangeEnd, limit: result.more ? answer!.kvs.length : 0 };
        this.#check(read, result.revision, isPage ? page : req, answer!);
      });
    read.member.range(req, isPage ? caller : this.#drawCaller(), { ok, fail: (err) => this.#failed(read, [req], err) });
  }

  #txn(read: Read): void {
    const rng = this.#rng;
    const { key, rangeEnd } = this.#drawRange();
    const value = rng.pick(['', '1', '5']);
    const [target, targetUnion, result] = [CompareTarget.VALUE, TargetUnion.VALUE, CompareResult.GREATER];
    const compare = { ...makeCompare(), key, rangeEnd, target, targetUnion, result, value: Buffer.from(value) };
    const [success, failure] = [0, 1].map(() => Array.from({ length: rng.below(4) }, () => this.#drawRange()));
    const opsOf = (ranges: RangeRequest[]) => ranges.map((range) => makeRequestOp(OpKind.RANGE, range));
    const req = { ...makeTxnRequest(), compare: [compare], success: opsOf(success!), failure: opsOf(failure!) };
    read.member.txn(req, encodeTxnRequest(req), this.#drawCaller(), {
      ok: ({ revision, succeeded, parts, large }) =>
        this.#take(read, large, parts as readonly Answer[], (answers) => {
          const compared = keysAt(this.#work.log(), revision, key, rangeEnd);
          const holds = compared.length > 0 && compared.every((kv) => kv.value > value);
          if (holds !== succeeded) this.#report(read, `a comparison at revision ${revision} is ${succeeded}`);
          for (const [i, range] of (succeeded ? success! : failure!).entries())
            this.#check(read, revision, range, answers[i]!);
        }),
      fail: (err) => this.#failed(read, [...success!, ...failure!], err),
    });
  }

  /** Takes the rows of a large answer with pauses. Like a real transport, it may give up if others wait for the memory. */
  #take(read: Read, large: LargeRows | undefined, parts: readonly Answer[], check: (all: Answer[]) => void): void {
    const { node, member, done } = read;
    const answers = parts.map((part) => ({ ...part, kvs: [...part.kvs] }));
    const left = [...(large?.sizes ?? [])];
    let pauses = this.#rng.below(3);
    const goOn = (): void => {
      const at = left.findIndex((bytes) => bytes > 0);
      if (large === undefined || at < 0 || (large.isWanted && this.#rng.chance(1, 200))) {
        large?.close();
        if (at < 0) check(answers);
        return done.ok();
      }
      if (pauses > 0 && this.#rng.chance(1, 3)) {
        pauses--;
        return void this.#work.port.later(1000 * this.#rng.below(EVERY_MS), () => {
          if (node.member === member) node.enter(goOn);
        });
      }
      large.next((err, rows) => {
        if (err !== null) return done.fail(new ServerError('ERR_INTERNAL', err.message));
        // A transport drops a chunk whose memory is needed, and reads it again.
        if (this.#rng.chance(1, 8)) {
          large.rewind!();
          return goOn();
        }
        answers[at]!.kvs.push(...rows);
        for (const row of rows) left[at]! -= rowFieldBytes(row.length);
        if (left[at]! < 0) this.#report(read, 'a range has more bytes than were announced');
        goOn();
      });
    };
    goOn();
  }

  #check(read: Read, revision: number, req: RangeRequest, { kvs, count, more }: Answer): void {
    const wanted = answerRange(this.#work.log(), revision, req);
    const [got, right] = [(kvs.map(kvOf) as Kv[]).map(textOf), wanted.kvs.map(textOf)];
    got.push(`count ${count}, more ${more}`);
    right.push(`count ${wanted.count}, more ${wanted.more}`);
    const at = got.findIndex((text, i) => text !== right[i]);
    if (at >= 0) this.#report(read, `${JSON.stringify(req)} at revision ${revision} has ${got[at]}, not ${right[at]}`);
  }

  #failed(read: Read, ranges: readonly RangeRequest[], err: ServerError): void {
    const isCompacted = ranges.some(({ revision }) => revision > 0 && revision < this.#work.compactRevision());
    if (err.code === 'ERR_COMPACTED' && !isCompacted) this.#report(read, 'a read is refused as compacted, and is not');
    read.done.fail(err);
  }

  #report({ node }: Read, message: string): void {
    this.#work.report('range', `${node.name}: ${message}`);
  }
}

function keyOf(n: number): string {
  return `list/${String(n).padStart(3, '0')}`.padEnd(n < LONG_KEYS ? 300 : 0, '-');
}

function textOf({ key, value, create, mod, version }: Kv): string {
  return `${key}=${value} (${create}, ${mod}, ${version})`;
}

export const listers: ClientKind = {
  name: 'listers',
  counts: rarely(6, [1, 1, 2]),
  make: (work, _id, rng) => new Lister(work, rng),
};
