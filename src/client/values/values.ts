import type { CallOptions } from '../calls/caller.js';
import type { Bytes } from '../messages/bytes.js';
import type { GuardOptions } from '../messages/guard.js';
import { GUARD_ALIASES } from '../messages/guard.js';
import { CALL_ALIASES, CALL_NAMES, optionsOf, RANGE_ALIASES, RANGE_NAMES } from '../messages/option-names.js';
import type { Header, PutResult } from '../messages/results.js';
import type { BasicClient } from '../services/basic-client.js';
import type { WriteOptions } from '../services/kv.js';
import type { Format } from './formats.js';
import { roundTrip } from './formats.js';
import type { History, HistoryOptions } from './history.js';
import { history } from './history.js';
import type { EntriesOptions, Page, PageOptions } from './listings.js';
import { entries, page } from './listings.js';
import { LiveMap } from './live-map.js';
import type { PutAllEntries, PutAllOptions } from './put-all.js';
import { putAll } from './put-all.js';
import type { RegisterOptions } from './registration.js';
import { Registration } from './registration.js';
import type { StmOptions, Transaction } from './stm.js';
import { stm } from './stm.js';
import { decodeStored } from './stored.js';
import type { DELETE, Updated, UpdateOptions } from './update.js';
import { update } from './update.js';
import type { ValueWatchOptions } from './value-watch.js';
import { ValueWatch } from './value-watch.js';

/** Options of Values.get. */
export interface ValueOptions extends CallOptions {
  /** Read as of this revision; 0 is now. */
  readonly revision?: number | undefined;
  /** Read one member's state, which may lag, without a quorum. */
  readonly serializable?: boolean | undefined;
}

/** Result of Values.getWithRevision. */
export interface ValueResult<T> {
  readonly header: Header;
  /** Undefined for a missing key. */
  readonly value: T | undefined;
  /** Revision of the key's last change. It is 0 for a missing key, as in `Compare.modRevision`. */
  readonly modRevision: number;
}

const readGetOptions = optionsOf<ValueOptions>(
  'get',
  { ...CALL_NAMES, revision: true, serializable: true },
  { ...CALL_ALIASES, rev: 'revision', prefix: 'entries(prefix)', rangeEnd: 'entries(key, { rangeEnd })' },
);
/** The same call on the client would reach the keys of all namespaces. */
const ON_THE_NAMESPACE = 'the same call on the namespace that this view was made of, without .json() or .text()';
const readDeleteOptions = optionsOf<GuardOptions & CallOptions>(
  'delete',
  { ...CALL_NAMES, guard: true },
  {
    ...CALL_ALIASES,
    ...GUARD_ALIASES,
    ...Object.fromEntries(Object.keys({ ...RANGE_NAMES, ...RANGE_ALIASES }).map((name) => [name, ON_THE_NAMESPACE])),
  },
);
/** A signal with a timeout would end the map, and not only its start. */
const START_TIMEOUT = "the client's requestTimeoutMs, which limits the start";
const readLiveOptions = optionsOf<object>(
  'live',
  { signal: true },
  { abortSignal: 'signal', timeout: START_TIMEOUT, timeoutMs: START_TIMEOUT },
);

/**
 * The keys of a client or namespace, with values as text or JSON. Values are read as `Out` and written as `In`; one that
 * does not fit fails with ERR_INVALID_VALUE.
 */
export class Values<Out, In = Out> {
  readonly #client: BasicClient;
  readonly #format: Format<Out, In>;

  /** @internal use Namespace.text or Namespace.json */
  constructor(client: BasicClient, format: Format<Out, In>) {
    this.#client = client;
    this.#format = format;
  }

  /** Reads a value; undefined for a missing key. */
  async get(key: Bytes, options?: ValueOptions): Promise<Out | undefined> {
    return (await this.getWithRevision(key, options)).value;
  }

  /** Reads a value with its revision, which can guard a later write. */
  async getWithRevision(key: Bytes, options?: ValueOptions): Promise<ValueResult<Out>> {
    const { header, kvs } = await this.#client.get(key, readGetOptions(options));
    const [kv] = kvs;
    if (kv === undefined) return { header, value: undefined, modRevision: 0 };
    return { header, value: await decodeStored(this.#format, kv), modRevision: kv.modRevision };
  }

  /** Checks a value and writes it. */
  async put(key: Bytes, value: In, options?: WriteOptions): Promise<PutResult> {
    const [bytes] = await roundTrip(this.#format, key, value);
    return await this.#client.put(key, bytes, options);
  }

  /**
   * Checks and writes any number of entries, in several transactions. A key that comes twice ends with its last value.
   * @throws KeelError whose `written` and `inDoubt` say how far the call got
   */
  putAll(entries: PutAllEntries<In>, options?: PutAllOptions): Promise<{ written: number }> {
    return putAll(this.#client, this.#format, entries, options);
  }

  /** Deletes a key. @returns whether it was there */
  async delete(key: Bytes, options?: GuardOptions & CallOptions): Promise<boolean> {
    options = readDeleteOptions(options);
    return (await this.#client.delete(key, options)).deleted > 0;
  }

  /** As Namespace.update, with decoded values. */
  update<R extends In | undefined | typeof DELETE>(
    key: Bytes,
    change: (old: Out | undefined) => R | Promise<R>,
    options?: UpdateOptions,
  ): Promise<Updated<Out, R>> {
    return update(this.#client, this.#format, key, change, options);
  }

  /** As Namespace.stm, with decoded values. */
  stm<R>(work: (tx: Transaction<Out, In>) => R | Promise<R>, options?: StmOptions): Promise<R> {
    return stm(this.#client, this.#format, work, options);
  }

  /** Yields the keys with a prefix and their values, read in pages at one revision. */
  entries(prefix: Bytes = '', options?: EntriesOptions): AsyncGenerator<[string, Out]> {
    return entries(this.#client, this.#format, prefix, options);
  }

  /** Reads one page of the keys with a prefix. Its `cursor` leads to the next page. */
  page(prefix: Bytes = '', options?: PageOptions): Promise<Page<Out>> {
    return page(this.#client, this.#format, prefix, options);
  }

  /** Reads the writes and deletions of a key, newest first, as far as they are not compacted. */
  history(key: Bytes, options?: HistoryOptions): Promise<History<Out>> {
    return history(this.#client, this.#format, key, options);
  }

  /** Reads the keys with a prefix into a map that follows them until it is closed, or until the signal. */
  async live(prefix: Bytes = '', options: { readonly signal?: AbortSignal | undefined } = {}): Promise<LiveMap<Out>> {
    options = readLiveOptions(options);
    return await LiveMap.open<Out>(this.#client, this.#format, prefix, options.signal);
  }

  /** Watches the keys with a prefix. A loop over the result gets each change, with the old value and the revision. */
  watch(prefix: Bytes = '', options?: ValueWatchOptions): ValueWatch<Out> {
    return new ValueWatch<Out>(this.#client, this.#format, prefix, options);
  }

  /** As Namespace.register, with a value that is checked and encoded. */
  register(key: Bytes, value: In, options?: RegisterOptions): Promise<Registration<In>> {
    return Registration.open(this.#client, this.#format, key, value, options);
  }
}
