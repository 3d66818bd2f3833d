import { onReturn } from '../calls/iterators.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { quoted } from '../messages/bytes.js';
import { optionsOf, TIMEOUT_AS_SIGNAL } from '../messages/option-names.js';
import type { WatchEvent } from '../messages/results.js';
import { hasCode } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Watch } from '../services/watch.js';
import { START_ALIASES } from '../services/watch.js';
import type { Format } from './formats.js';
import type { Change, InvalidOptions } from './stored.js';
import { decodeListed, decodeStored, LEFT_OUT } from './stored.js';

/** Options of Values.watch. */
export interface ValueWatchOptions extends InvalidOptions {
  /** First revision to watch; 0 (default): from now on. */
  readonly startRevision?: number | undefined;
  /** Ends the watch, and its loop without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** A change with the value that it has replaced. */
export interface WatchedChange<T> extends Change<T> {
  /**
   * Undefined only if the key was missing. If the key had a value that cannot be given, this is the error that says why:
   * ERR_COMPACTED or ERR_INVALID_VALUE.
   */
  readonly oldValue: T | KeelError | undefined;
}

const readOptions = optionsOf<ValueWatchOptions>(
  'watch',
  { startRevision: true, onInvalid: true, signal: true },
  { ...START_ALIASES, ...TIMEOUT_AS_SIGNAL },
);

/** The changes of the keys with a prefix, decoded and in order, for a `for await` loop. It survives the loss of its member. */
export class ValueWatch<T> implements AsyncIterable<WatchedChange<T>> {
  readonly #watch: Watch;
  readonly #format: Format<T, never>;
  readonly #options: ValueWatchOptions;
  #isClosed = false;

  /** @internal use Values.watch */
  constructor(client: BasicClient, format: Format<T, never>, prefix: Bytes, options: ValueWatchOptions | undefined) {
    this.#format = format;
    this.#options = readOptions(options);
    const { startRevision, signal } = this.#options;
    this.#watch = client.watch(prefix, { prefix: true, prevKv: true, startRevision, signal });
  }

  /**
   * The `startRevision` with which another watch misses nothing: the first revision that the loop has not had whole. It is 0
   * for a watch "from now on" that is not created yet.
   */
  get nextRevision(): number {
    return this.#watch.unhandledRevision;
  }

  /** Resolves with the store's revision when the watch is created; rejects if it ends before. */
  created(): Promise<number> {
    return this.#watch.created();
  }

  /** Ends the watch and its loop. Leaving the loop does that too. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#watch.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncGenerator<WatchedChange<T>, void, undefined> {
    return onReturn(this.#changes(), () => void this.close());
  }

  get #isOver(): boolean {
    return this.#isClosed || this.#options.signal?.aborted === true;
  }

  async *#changes(): AsyncGenerator<WatchedChange<T>, void, undefined> {
    try {
      for await (const item of this.#watch.events()) {
        if (typeof item === 'number') continue;
        const change = this.#isOver ? null : await this.#decode(item[0]);
        if (this.#isOver) return;
        this.#watch.handled();
        if (change !== null) yield change;
      }
    } finally {
      await this.close();
    }
  }

  /** @returns null for a value that `onInvalid` has got */
  async #decode(event: WatchEvent): Promise<WatchedChange<T> | null> {
    const { type, kv } = event;
    const value = type === 'put' ? await decodeListed(this.#format, kv, this.#options.onInvalid) : undefined;
    if (value === LEFT_OUT) return null;
    return { key: `${kv.key}`, value, oldValue: await this.#oldValue(event), revision: kv.modRevision };
  }

  /** An invalid old value ends no watch, since the change may be its repair. */
  async #oldValue({ type, kv, prevKv }: WatchEvent): Promise<T | KeelError | undefined> {
    if (type === 'put' && kv.version === 1) return undefined;
    if (prevKv === null) {
      const message = `the value of ${quoted(kv.key)} before revision ${kv.modRevision} is compacted`;
      return new KeelError('ERR_COMPACTED', message, { key: `${kv.key}` });
    }
    try {
      return await decodeStored(this.#format, prevKv);
    } catch (err) {
      if (!hasCode(err, 'ERR_INVALID_VALUE')) throw err;
      return err as KeelError;
    }
  }
}
