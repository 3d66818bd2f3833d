import { deadlineExceeded } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import { CALL_ALIASES, optionsOf } from '../messages/option-names.js';
import { following, pause, unless } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { LiveState } from './live-state.js';

/** Options of LiveMap.reached. */
export interface ReachedOptions {
  /** Longest wait; 0 is none. Default: the client's requestTimeoutMs. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait with ERR_CANCELED. The map goes on. */
  readonly signal?: AbortSignal | undefined;
}

const readOptions = optionsOf<ReachedOptions>(
  'reached',
  { timeoutMs: true, signal: true },
  { timeout: CALL_ALIASES.timeout, abortSignal: CALL_ALIASES.abortSignal },
);

/** Time that the watch gets to bring a revision, before the store is asked. It doubles up to the maximum. */
const ASK_MS = 25;
const ASK_MS_MAX = 1000;

interface Wait {
  readonly revision: number;
  resolve(): void;
  reject(error: KeelError): void;
}

/**
 * The calls that wait for a revision of a live map. No event comes for a revision that wrote outside the prefix, and a member
 * may ignore a progress request. So the store is asked whether the prefix is still as the map shows it.
 */
export class LiveWaits {
  readonly #client: BasicClient;
  readonly #prefix: Bytes;
  readonly #state: LiveState<unknown>;
  readonly #isConnected: () => boolean;
  readonly #waits = new Set<Wait>();
  /** Ends the asking, which all waits share. */
  #asking: AbortController | null = null;
  #failure: KeelError | null = null;
  #doubted = -1;

  constructor(client: BasicClient, prefix: Bytes, state: LiveState<unknown>, isConnected: () => boolean) {
    this.#client = client;
    this.#prefix = prefix;
    this.#state = state;
    this.#isConnected = isConnected;
  }

  async reached(revision: number, options: ReachedOptions | undefined): Promise<void> {
    const { caller } = this.#client;
    const { signal, timeoutMs = caller.timeoutMs } = readOptions(options);
    if (!Number.isSafeInteger(revision) || revision < 0) {
      throw wrongType('reached: the revision', 'a whole number, such as header.revision of a write', revision);
    }
    if (this.#shows(revision)) return;
    if (this.#failure !== null) throw this.#failure;
    const { timers } = caller.core.env;
    const stop = following(signal);
    let wait!: Wait;
    const settled = new Promise<void>((resolve, reject) => (wait = { revision, resolve, reject }));
    const giveUp = () => wait.reject(KeelError.fromStatus(deadlineExceeded({ sent: false, cause: null })));
    const timer = timeoutMs > 0 ? timers.set(timeoutMs, giveUp) : null;
    this.#waits.add(wait);
    if (this.#asking === null) void this.#keepAsking();
    try {
      await unless(stop.signal, settled);
    } finally {
      if (timer !== null) timers.clear(timer);
      stop.abort();
      this.#waits.delete(wait);
      if (this.#waits.size === 0) this.#stopAsking();
    }
  }

  /** Call this when the state's revision has changed. */
  moved(): void {
    for (const wait of this.#waits) if (this.#shows(wait.revision)) wait.resolve();
  }

  /** A restored store may have used the revisions up to this one again, for writes that the map lacks. With -1, none is in doubt. */
  doubt(revision: number): void {
    this.#doubted = revision;
    this.moved();
  }

  #shows(revision: number): boolean {
    return revision > this.#doubted && revision <= this.#state.revision;
  }

  /** Fails all waits, now and later. Only the first error counts. */
  fail(error: KeelError): void {
    this.#failure ??= error;
    this.moved();
    for (const wait of this.#waits) wait.reject(this.#failure);
  }

  #stopAsking(): void {
    this.#asking?.abort();
    this.#asking = null;
  }

  async #keepAsking(): Promise<void> {
    this.#asking = new AbortController();
    const { signal } = this.#asking;
    for (let ms = ASK_MS; !signal.aborted && !this.#client.caller.closed.aborted; ) {
      const before = this.#state.revision;
      try {
        await pause(this.#client.caller, ms, signal);
        // A map that moves needs no help.
        if (this.#state.revision === before && this.#isConnected()) await this.#ask(signal);
      } catch {
        // The next round asks again. An error that lasts also stops the map, which fails the waits.
      }
      ms = this.#state.revision === before ? Math.min(2 * ms, ASK_MS_MAX) : ASK_MS;
    }
  }

  /** The prefix is unchanged if it has as many keys as before, and none of them is newer. */
  async #ask(signal: AbortSignal): Promise<void> {
    const state = this.#state;
    const shown = state.revision;
    const { count, header } = await this.#client.get(this.#prefix, { prefix: true, countOnly: true, signal });
    const { revision } = header;
    if (count !== state.count || ![...this.#waits].some((wait) => wait.revision > shown && wait.revision <= revision))
      return;
    const newer = { prefix: true, revision, minModRevision: shown + 1, keysOnly: true, limit: 1, signal };
    const { kvs } = await this.#client.get(this.#prefix, newer);
    if (kvs.length > 0 || state.revision !== shown || revision <= shown || !this.#isConnected()) return;
    state.revision = revision;
    this.moved();
  }
}
