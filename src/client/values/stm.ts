import { TextMap, TextSet } from '../../base/util/collections/text-map.js';
import type { CallOptions } from '../calls/caller.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, toKey } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import type { GuardOptions } from '../messages/guard.js';
import { checkGuard, conditionAliases, GUARD_ALIASES, guarded, guardFailed } from '../messages/guard.js';
import type { PutOptions } from '../messages/ops.js';
import { Compare, Op, PUT_ALIASES, PUT_NAMES, putRequest } from '../messages/ops.js';
import { CALL_ALIASES, CALL_NAMES, callPart, optionsOf } from '../messages/option-names.js';
import type { KeyValue } from '../messages/results.js';
import { hasCode, isTransient, pause } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';
import { decodeStored } from './stored.js';

const ISOLATIONS = ['serializable-snapshot', 'serializable', 'repeatable-reads', 'read-committed'] as const;

/** Isolation levels of etcd's STM, the strictest first. */
export type Isolation = (typeof ISOLATIONS)[number];

/** Options of stm. `timeoutMs` holds for each request to the cluster; `signal` also ends the retries. */
export interface StmOptions extends CallOptions, GuardOptions {
  /** Default `serializable-snapshot`. */
  readonly isolation?: Isolation | undefined;
}

/** Reads and writes of one attempt of `stm`. Writes are held back until its function returns. */
export interface Transaction<Out, In = Out> {
  /** Reads a value, or what this transaction has written; undefined for a missing key. */
  get(key: Bytes): Promise<Out | undefined>;
  /** Writes a value at the commit. A key that the function has read keeps its lease, unless you set `lease`; 0n removes it. */
  put(key: Bytes, value: In, options?: Pick<PutOptions, 'lease' | 'ignoreLease'>): void;
  /** Deletes a key at the commit. */
  delete(key: Bytes): void;
}

const readStmOptions = optionsOf<StmOptions>(
  'stm',
  { ...CALL_NAMES, guard: true, isolation: true },
  { ...CALL_ALIASES, ...GUARD_ALIASES, isolationLevel: 'isolation', level: 'isolation' },
);

const GUARD_OF_STM = 'stm(work, { guard })';
const readPutOptions = optionsOf<PutOptions>('tx.put', PUT_NAMES, {
  ...PUT_ALIASES,
  ...conditionAliases(GUARD_OF_STM),
  guard: GUARD_OF_STM,
  ttl: 'lease (see lease.grant)',
});

/** Longest random pause after a conflict. Without pauses, n contenders need n² attempts. */
const BACKOFF_MS_MAX = 1000;

export async function stm<Out, In, R>(
  client: BasicClient,
  format: Format<Out, In>,
  work: (tx: Attempt<Out, In>) => R | Promise<R>,
  options: StmOptions = {},
): Promise<R> {
  options = readStmOptions(options);
  const { isolation = 'serializable-snapshot', guard } = options;
  const call = callPart(options);
  checkGuard(guard);
  if (!ISOLATIONS.includes(isolation)) throw wrongType('isolation', `one of ${ISOLATIONS.join(', ')}`, isolation);
  for (let conflicts = 0; ; conflicts++) {
    const attempt = new Attempt(client, format, isolation, call);
    try {
      const result = await work(attempt);
      if (await attempt.commit(guard)) return result;
    } catch (err) {
      if (!attempt.isCompacted) throw err;
    }
    const limitMs = Math.min(BACKOFF_MS_MAX, 2 ** conflicts);
    if (conflicts === 0) continue;
    await pause(client.caller, client.caller.core.env.rng.below(limitMs), call.signal).catch((err: KeelError) => {
      throw err.with({ mayHaveHappened: false });
    });
  }
}

interface Write {
  /** Null for a deletion. */
  readonly value: Buffer | null;
  readonly options: PutOptions;
  /** Set after a deletion, when nothing of the stored key is to be kept. */
  readonly isNew: boolean;
  /** Set once `value` is known to fit the format. */
  isChecked: boolean;
}

/** Whether a put says what becomes of the key's lease. Null counts as absent, as in all options. */
function namesLease({ lease, ignoreLease }: PutOptions): boolean {
  return (lease ?? ignoreLease) !== undefined;
}

/** A run of an STM function, by the rules of etcd's client/v3/concurrency/stm.go. */
export class Attempt<Out, In> implements Transaction<Out, In> {
  /** Whether the revision of its reads was compacted under it. */
  isCompacted = false;
  readonly #client: BasicClient;
  readonly #format: Format<Out, In>;
  readonly #isolation: Isolation;
  readonly #call: CallOptions;
  readonly #reads = new TextMap<Promise<KeyValue | undefined>>();
  readonly #writes = new TextMap<Write>();
  /** The keys of whose stored value the function has seen every field and digit. */
  readonly #shownWhole = new TextSet();
  /** Revision of the first read, at which the serializable levels read all keys. */
  #snapshot: Promise<number> | null = null;
  #isOver = false;

  constructor(client: BasicClient, format: Format<Out, In>, isolation: Isolation, call: CallOptions) {
    this.#client = client;
    this.#format = format;
    this.#isolation = isolation;
    this.#call = call;
  }

  async get(key: Bytes): Promise<Out | undefined> {
    const name = toKey(key);
    const written = this.#writes.get(name);
    if (written !== undefined) {
      if (written.value === null) return undefined;
      const value = await this.#format.decode(key, written.value);
      written.isChecked = true;
      return value;
    }
    const kv = await this.read(key);
    if (kv === undefined) return undefined;
    const value = await decodeStored(this.#format, kv);
    // This is asked now, since the function may change the value in place.
    if (!this.#shownWhole.has(name) && this.#format.showsAll?.(kv.value, value)) this.#shownWhole.add(name);
    return value;
  }

  put(key: Bytes, value: In, given?: PutOptions): void {
    const options = readPutOptions(given);
    const bytes = this.#format.encode(key, value);
    // An argument of the wrong type fails here, where the stack shows the function's line.
    putRequest(key, bytes, options);
    const earlier = this.#writes.get(toKey(key));
    const { lease, ignoreLease } = namesLease(options) || earlier === undefined ? options : earlier.options;
    const isNew = earlier?.isNew ?? false;
    this.#write(key, { value: bytes, options: { ...options, lease, ignoreLease }, isNew, isChecked: false });
  }

  delete(key: Bytes): void {
    this.#write(key, { value: null, options: {}, isNew: true, isChecked: true });
  }

  /** Reads a key from the store, once. */
  read(key: Bytes): Promise<KeyValue | undefined> {
    const name = toKey(key);
    const kv = this.#reads.get(name) ?? this.#fetch(fromKey(name));
    this.#reads.set(name, kv);
    return kv;
  }

  /** @returns false after a conflict. @throws KeelError ERR_GUARD_FAILED */
  async commit(guard: GuardOptions['guard']): Promise<boolean> {
    this.#isOver = true;
    const seen = new TextMap<number>();
    for (const [name, kv] of this.#reads) seen.set(name, (await kv)?.modRevision ?? 0);
    const [anyRead] = seen.keys();
    const success: Op[] = [];
    for (const [name, write] of this.#writes) success.push(await this.#checked(name, write));
    if (success.length === 0) {
      if (this.#isolation !== 'repeatable-reads' || anyRead === undefined) return true;
      // Without an operation, a member would compare with its own state, which may lag.
      success.push(Op.get(fromKey(anyRead), { countOnly: true }));
    }
    if (this.#isolation === 'read-committed') seen.clear();
    const compare = [...seen].map(([name, revision]) => Compare.modRevision(fromKey(name), '=', revision));
    if (this.#isolation === 'read-committed') compare.push(...(await this.#unchangedLeases()));
    if (this.#isolation === 'serializable-snapshot' && this.#snapshot !== null) {
      const after = (await this.#snapshot) + 1;
      for (const name of this.#writes.keys()) {
        if (!seen.has(name)) compare.push(Compare.modRevision(fromKey(name), '<', after));
      }
    }
    // The guard has an outer transaction of its own, so that its failure does not look like a conflict.
    const isGuarded = guard !== undefined && this.#writes.size > 0;
    const txn = isGuarded ? guarded(guard, Op.txn({ compare, success })) : { compare, success };
    const send = async ({ idempotent }: { idempotent: boolean }): Promise<boolean> => {
      const { succeeded, responses } = await this.#client.txn(txn, { ...this.#call, idempotent });
      if (!isGuarded) return succeeded;
      if (!succeeded || responses[0]?.type !== 'txn') throw guardFailed(guard, responses);
      return responses[0].succeeded;
    };
    try {
      return await send({ idempotent: false });
    } catch (err) {
      // A transaction that changes a key whose revision it compares can succeed only once. If it succeeds now, the first
      // did not. If it fails, nobody can tell whether the first or another writer was the cause.
      const isOnce = [...this.#writes.keys()].some((name) => (seen.get(name) ?? 0) > 0);
      if (!isOnce || !isTransient(err) || !err.mayHaveHappened) throw err;
      if (await send({ idempotent: true }).catch(() => false)) return true;
      throw err;
    }
  }

  /** Refuses a value that its readers would refuse, and keeps what the function could not see of a value that it read. */
  async #checked(name: string, { value, options, isNew, isChecked }: Write): Promise<Op> {
    const key = fromKey(name);
    if (value === null) return Op.delete(key);
    if (!isChecked) await this.#format.decode(key, value);
    if (isNew || !this.#reads.has(name)) return Op.put(key, value, options);
    const stored = await this.#reads.get(name);
    // etcd refuses `ignoreLease` for a key that is new.
    if (stored === undefined) return Op.put(key, value, { ...options, ignoreLease: false });
    const whole = this.#shownWhole.has(name) ? value : await this.#format.keepHidden?.(key, stored.value, value);
    const keepsLease = stored.lease !== 0n && !namesLease(options);
    return Op.put(key, whole ?? value, keepsLease ? { ...options, ignoreLease: true } : options);
  }

  /** `read-committed` compares no revisions. But a key that has expired, or has got a lease, must not become permanent. */
  async #unchangedLeases(): Promise<Compare[]> {
    const compare: Compare[] = [];
    for (const [name, { options, isNew }] of this.#writes) {
      if (isNew || namesLease(options) || !this.#reads.has(name)) continue;
      compare.push(Compare.lease(fromKey(name), '=', (await this.#reads.get(name))?.lease ?? 0n));
    }
    return compare;
  }

  #write(key: Bytes, write: Write): void {
    if (this.#isOver) {
      throw new KeelError('ERR_INVALID_ARGUMENT', 'stm: a write after its function has returned; is an await missing?');
    }
    this.#writes.set(toKey(key), write);
  }

  async #fetch(key: Buffer): Promise<KeyValue | undefined> {
    const isFirst = this.#snapshot === null;
    const revision = isFirst || !this.#isolation.startsWith('serializable') ? 0 : await this.#snapshot;
    const found = this.#client.get(key, { ...this.#call, revision: revision ?? 0 });
    if (isFirst) {
      this.#snapshot = found.then(({ header }) => header.revision);
      // The snapshot's failure is reported by the first read.
      this.#snapshot.catch(() => {});
    }
    try {
      return (await found).kvs[0];
    } catch (err) {
      this.isCompacted ||= hasCode(err, 'ERR_COMPACTED');
      throw err;
    }
  }
}
