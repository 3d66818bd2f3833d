import { Watch } from '../../base/wire/index.js';
import { addAbortListener, removeAbortListener } from '../calls/abort-listeners.js';
import type { Caller } from '../calls/caller.js';
import type { ClientEnv } from '../core/env.js';
import type { OneStream } from '../core/one-stream.js';
import type { Status } from '../core/status.js';
import { CANCELED } from '../core/status.js';
import { KeelError } from '../errors.js';

/** A watch stream that is paused while its reader works on a message. */
export class PausedStream {
  readonly #stream: OneStream;
  readonly #queue: (Buffer | Status)[] = [];
  readonly #timers: ClientEnv['timers'];
  readonly #signal: AbortSignal | undefined;
  #wake = (): void => {};

  constructor({ core }: Caller, firstRequest: Buffer, signal: AbortSignal | undefined) {
    this.#timers = core.env.timers;
    this.#signal = signal;
    const enqueue = (item: Buffer | Status): void => {
      this.#queue.push(item);
      this.#stream.pause();
      this.#wake();
    };
    this.#stream = core.stream(Watch.Watch.path, firstRequest, null, { message: enqueue, end: enqueue }).keepOpen();
    addAbortListener(signal, this.cancel);
  }

  /** A request may be dropped if no message has arrived yet. */
  send(request: Buffer): void {
    this.#stream.send(request);
  }

  /**
   * @returns null if no message arrives in time
   * @throws KeelError if the stream has ended
   */
  async next(timeoutMs: number): Promise<Buffer | null> {
    if (this.#queue.length === 0 && !this.#signal?.aborted) {
      const timer = this.#timers.set(timeoutMs, () => this.#wake());
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#stream.resume();
      });
      this.#timers.clear(timer);
    }
    if (this.#signal?.aborted) throw KeelError.canceled(this.#signal.reason);
    const item = this.#queue.shift() ?? null;
    if (item !== null && !Buffer.isBuffer(item)) throw KeelError.fromStatus(item);
    return item;
  }

  readonly cancel = (): void => {
    removeAbortListener(this.#signal, this.cancel);
    // Unlike `cancel`, `abort` makes the core forget the stream.
    this.#stream.abort(CANCELED);
  };
}
