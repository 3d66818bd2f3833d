import type { Rng } from '../../../../base/util/rng.js';
import { CompactionRequest, KV } from '../../../../base/wire/index.js';
import type { Status } from '../../../../client/core/status.js';
import { KeelError } from '../../../../client/errors.js';
import type { Kv, Response, SimpleOp, TxnOp } from '../../../history/index.js';
import { decodeReply, encodeOp } from '../requests.js';
import type { Workload } from '../workload.js';
import type { CoreHost } from './core-host.js';

/** With three endpoints, so many calls at once leave two that can share a request at one of them. */
const AT_ONCE_MAX = 8;

/**
 * Runs operations on keys through the client's core, alone or several at once. The history records the core's own judgement of a
 * failure (no effect, or unknown), so the checkers verify it: a write that the core sent twice makes an unclaimed
 * revision.
 */
export class CoreKeys {
  readonly #work: Workload;
  readonly #host: CoreHost;
  /** Each of the calls at once is another client of the history. */
  readonly #ids: readonly number[];
  readonly #rng: Rng;
  readonly #seen = new Map<string, Kv>();
  #sequence = 0;
  #openCalls = 0;

  constructor(work: Workload, host: CoreHost, rng: Rng) {
    this.#work = work;
    this.#host = host;
    this.#ids = Array.from({ length: AT_ONCE_MAX }, () => work.history.newClient());
    this.#rng = rng;
  }

  get busy(): boolean {
    return this.#openCalls > 0;
  }

  start(): void {
    const { clients, opsPerSecond } = this.#work.options;
    const atOnce = this.#rng.pick([1, 1, 1, 4, AT_ONCE_MAX]);
    const meanUs = Math.floor((atOnce * clients * 1_000_000) / opsPerSecond);
    this.#work.port.later(this.#rng.below(2 * meanUs + 1), () => this.#next(atOnce));
  }

  #next(atOnce: number): void {
    if (this.#work.stopping) return;
    if (this.#rng.chance(atOnce, 80)) return this.#compact();
    for (const id of this.#ids.slice(0, atOnce)) this.#call(id);
  }

  #ended(): void {
    if (--this.#openCalls === 0) this.start();
  }

  #call(id: number): void {
    const op = this.#draw();
    const { history } = this.#work;
    const record = history.begin(id, this.#host.name, op);
    const { path, request } = encodeOp(op);
    this.#openCalls++;
    const settings = {
      repeat: isRead(op) ? ('read' as const) : ('write' as const),
      timeoutMs: this.#rng.pick([1500, 5000, 12_000]),
      requireLeader: this.#rng.chance(1, 4),
    };
    this.#host.core.unary(path, request, settings, (status, reply) => {
      if (reply !== null) {
        const { response, memberId } = decodeReply(op, reply);
        // The core may have tried several members; record the one that responded.
        record.member = memberId.toString(16);
        history.ok(record, response);
        this.#learn(response);
      } else this.#failed(record, status);
      this.#ended();
    });
  }

  #failed(record: ReturnType<Workload['history']['begin']>, status: Status): void {
    const { history } = this.#work;
    if (KeelError.fromStatus(status).mayHaveHappened) history.lost(record, status.message);
    else history.fail(record, status.message);
  }

  #compact(): void {
    const revision = this.#work.seenRevision - this.#rng.pick([3, 10, 50]);
    if (revision < 1) return this.start();
    const request = CompactionRequest.encode({ revision, physical: this.#rng.chance(1, 3) });
    const settings = { repeat: 'write' as const, timeoutMs: 5000, requireLeader: false };
    this.#openCalls++;
    this.#host.core.unary(KV.Compact.path, request, settings, () => this.#ended());
  }

  #learn(response: Response): void {
    this.#work.seenRevision = Math.max(this.#work.seenRevision, response.revision);
    if (response.kind === 'range') for (const kv of response.kvs) this.#seen.set(kv.key, kv);
  }

  #draw(): SimpleOp | TxnOp {
    const key = this.#key();
    const dice = this.#rng.below(100);
    if (dice < 45) return this.#put(key);
    if (dice < 65) return this.#get(key, '');
    if (dice < 75) return this.#get('\0', '\0');
    if (dice < 84) return { kind: 'delete', key, rangeEnd: '', prev: this.#rng.chance(1, 3) };
    const mod = this.#seen.get(key)?.mod ?? 0;
    return {
      kind: 'txn',
      compare: [{ key, target: 'mod', result: '=', operand: mod }],
      success: dice < 97 ? [this.#put(key)] : [this.#get(key, '')],
      failure: dice < 90 ? [] : [this.#get(key, '')],
    };
  }

  #key(): string {
    return `k${String(this.#rng.below(this.#work.options.keys)).padStart(3, '0')}`;
  }

  #put(key: string): SimpleOp {
    const text = `${this.#ids[0]}.${++this.#sequence}.`;
    const value = text.padEnd(this.#rng.below(this.#work.options.valueBytesMax + 1), 'x');
    return { kind: 'put', key, value, lease: '0', prev: this.#rng.chance(1, 4) };
  }

  #get(key: string, rangeEnd: string): SimpleOp {
    return { kind: 'range', key, rangeEnd, revision: 0, serializable: this.#rng.chance(1, 3) };
  }
}

function isRead(op: SimpleOp | TxnOp): boolean {
  if (op.kind === 'txn') return [...op.success, ...op.failure].every((inner) => inner.kind === 'range');
  return op.kind === 'range';
}
