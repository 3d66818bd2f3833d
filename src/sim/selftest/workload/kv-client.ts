import type { Rng } from '../../../base/util/rng.js';
import { CompactionRequest } from '../../../base/wire/index.js';
import type { Completion, Member } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimNode } from '../../env/node.js';
import type { CompareOp, InnerOp, Kv, Response, SimpleOp, TxnOp } from '../../history/index.js';
import { borderEnd, borderRevision, wantsBorder } from './borders.js';
import { dropOldReads, send, withoutOldReads } from './requests.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Mean number of calls between two pauses, with the option `inSeries`. */
const SERIES_CALLS = 30;

/**
 * A client that runs one operation after the other, with pauses. It changes its member after failures, and sometimes
 * without a reason.
 */
export class KvClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  #node: SimNode;
  #sequence = 0;
  /** Last seen value of each key, for comparisons. */
  readonly #seen = new Map<string, Kv>();
  /** Whether an operation is in flight. */
  busy = false;

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#id = work.history.newClient();
    this.#rng = rng;
    this.#node = pickNode(work, rng);
  }

  start(): void {
    this.#pause();
  }

  #pause(): void {
    const { clients, opsPerSecond, inSeries } = this.#work.options;
    const meanUs = Math.floor((clients * 1_000_000) / opsPerSecond);
    const calls = !inSeries ? 1 : this.#rng.chance(1, SERIES_CALLS) ? SERIES_CALLS : 0;
    this.#work.port.later(this.#rng.below(2 * calls * meanUs + 1), () => this.#next());
  }

  #next(): void {
    if (this.#work.stopping) return;
    if (this.#rng.chance(1, 40)) this.#node = pickNode(this.#work, this.#rng);
    else if (this.#work.options.inSeries) this.#node = this.#work.cluster.leader() ?? this.#node;
    if (this.#rng.chance(1, 60)) return this.#compact();
    this.#run(this.#draw());
  }

  #run(op: SimpleOp | TxnOp): void {
    const { history, port } = this.#work;
    const record = history.begin(this.#id, this.#node.name, op.kind === 'txn' ? withoutOldReads(op) : op);
    this.busy = true;
    const over = (failed: boolean): void => {
      this.busy = false;
      if (failed && this.#rng.chance(2, 3)) this.#node = pickNode(this.#work, this.#rng, this.#node);
      this.#pause();
    };
    const node = this.#node;
    const written = op.kind === 'range' ? null : op.kind === 'txn' ? (op.compare[0]?.key ?? null) : op.key;
    const ask = (member: Member, done: Completion<Response>): void => {
      if (op.kind === 'range') return send(member, op, done);
      const ok = (response: Response): void => {
        done.ok(response);
        node.answered();
      };
      send(member, op, { ok, fail: (err) => done.fail(err) });
    };
    port.call<Response>(node, this.#rng.pick([1500, 5000, 12_000]), ask, {
      ok: (response) => {
        if (written !== null) for (const listener of this.#work.writeListeners) listener(written);
        history.ok(record, op.kind === 'txn' ? dropOldReads(op, response) : response);
        this.#learn(response);
        over(false);
      },
      fail: (error) => {
        history.fail(record, error);
        over(true);
      },
      lost: (error) => {
        history.lost(record, error);
        over(true);
      },
    });
  }

  #compact(): void {
    const revision = this.#work.seenRevision - this.#rng.pick([0, 1, 3, 10, 50]);
    if (revision < 1) return this.#pause();
    const req = { revision, physical: this.#rng.chance(1, 3) };
    const over = (): void => this.#pause();
    this.#work.port.call(
      this.#node,
      5000,
      (member, done) => member.compact(req, CompactionRequest.encode(req), AS_ROOT, done),
      { ok: over, fail: over, lost: over },
    );
  }

  #learn(response: Response): void {
    this.#work.seenRevision = Math.max(this.#work.seenRevision, response.revision);
    if (response.kind === 'range') for (const kv of response.kvs) this.#seen.set(kv.key, kv);
  }

  #draw(): SimpleOp | TxnOp {
    const dice = this.#rng.below(100);
    if (dice < 40) return this.#put(this.#key());
    if (dice < 58) return this.#get(this.#key(), '');
    if (dice < 66) return this.#range();
    if (dice < 70) return this.#past();
    if (dice < 79) return this.#delete();
    if (dice < 90) return this.#cas();
    return this.#txn();
  }

  #key(): string {
    return `k${String(this.#rng.below(this.#work.options.keys)).padStart(3, '0')}`;
  }

  /** Returns a unique value that begins with the client's number. */
  #value(): string {
    const text = `${this.#id}.${++this.#sequence}.`;
    return text.padEnd(this.#rng.below(this.#work.options.valueBytesMax + 1), 'x');
  }

  #put(key: string): SimpleOp & { kind: 'put' } {
    return { kind: 'put', key, value: this.#value(), lease: '0', prev: this.#rng.chance(1, 4) };
  }

  #get(key: string, rangeEnd: string): SimpleOp {
    return { kind: 'range', key, rangeEnd, revision: 0, serializable: this.#rng.chance(1, 3) };
  }

  #range(): SimpleOp {
    if (this.#rng.chance(1, 3)) return this.#get('\0', '\0');
    const [a, b] = [this.#key(), this.#key()].sort();
    return this.#get(a as string, this.#end(b as string, `${b}~`));
  }

  #end(key: string, otherwise: string): string {
    return wantsBorder(this.#work, this.#rng) ? borderEnd(key, this.#rng) : otherwise;
  }

  #past(): SimpleOp {
    const revision = wantsBorder(this.#work, this.#rng)
      ? borderRevision(this.#work, this.#rng)
      : Math.max(1, this.#work.seenRevision - this.#rng.below(30));
    const range = this.#range() as SimpleOp & { kind: 'range' };
    return { ...range, revision };
  }

  #delete(): SimpleOp {
    const key = this.#key();
    const rangeEnd = this.#rng.chance(1, 4) ? this.#end(key, `${key.slice(0, 3)}~`) : '';
    return { kind: 'delete', key, rangeEnd, prev: this.#rng.chance(1, 3) };
  }

  /** Compare and swap: writes if the key is as this client last saw it, else reads it. */
  #cas(): TxnOp {
    const key = this.#key();
    return { kind: 'txn', compare: [this.#compare(key)], success: [this.#put(key)], failure: [this.#get(key, '')] };
  }

  #compare(key: string): CompareOp {
    const kv = this.#seen.get(key);
    if (kv === undefined) return { key, target: 'version', result: '=', operand: 0 };
    const target = this.#rng.pick(['version', 'create', 'mod', 'value'] as const);
    const result = this.#rng.pick(['=', '=', '=', '!=', '<', '>'] as const);
    return { key, target, result, operand: kv[target] };
  }

  #txn(): TxnOp {
    const keys = [...new Set(Array.from({ length: this.#rng.between(1, 4) }, () => this.#key()))];
    const readOnly = this.#rng.chance(1, 4);
    const branch = (): InnerOp[] =>
      keys.map((key) => {
        const dice = this.#rng.below(10);
        if (readOnly || dice < 3) return this.#get(key, '');
        if (dice < 8) return this.#put(key);
        return { kind: 'delete', key, rangeEnd: '', prev: this.#rng.chance(1, 2) };
      });
    const past = this.#rng.chance(1, 6) ? [this.#past()] : [];
    const compare = this.#rng.chance(1, 2) ? [this.#compare(keys[0] as string)] : [];
    const nested = keys.length > 1 && this.#rng.chance(1, 3);
    if (!nested) return { kind: 'txn', compare, success: [...branch(), ...past], failure: branch() };
    return { kind: 'txn', compare, success: [...this.#nest(branch()), ...past], failure: this.#nest(branch()) };
  }

  /** Moves the later operations into a nested transaction, whose comparison may concern a key written before it. */
  #nest(ops: readonly InnerOp[]): InnerOp[] {
    const at = this.#rng.below(ops.length);
    const inner = ops.slice(at);
    const deeper = inner.length > 1 && this.#rng.chance(1, 4) ? this.#nest(inner) : inner;
    const key = this.#rng.chance(1, 2) ? this.#key() : (keyOf(ops[0]) ?? this.#key());
    const otherwise = this.#rng.chance(1, 2) ? inner.filter((op) => op.kind === 'range') : [];
    return [
      ...ops.slice(0, at),
      { kind: 'txn', compare: [this.#compare(key)], success: deeper, failure: otherwise },
      ...(this.#rng.chance(1, 3) ? [this.#get(key, '')] : []),
    ];
  }
}

function keyOf(op: InnerOp | undefined): string | null {
  return op === undefined || op.kind === 'txn' ? null : op.key;
}
