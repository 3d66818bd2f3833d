import { Watch } from '../../base/wire/index.js';
import type { OneStream } from '../../client/core/one-stream.js';
import type { Status } from '../../client/core/status.js';
import type { KeelClient } from '../../client/index.js';
import { KeelError } from '../../client/index.js';

/** A watch stream that is paused while its reader works on a message. */
export class PausedStream {
  readonly #stream: OneStream;
  readonly #queue: (Buffer | Status)[] = [];
  #wake = (): void => {};

  constructor(client: KeelClient, firstRequest: Buffer) {
    const enqueue = (item: Buffer | Status): void => {
      this.#queue.push(item);
      this.#stream.pause();
      this.#wake();
    };
    this.#stream = client.caller.core
      .stream(Watch.Watch.path, firstRequest, null, { message: enqueue, end: enqueue })
      .keepOpen();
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
    if (this.#queue.length === 0) {
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        timer = setTimeout(resolve, timeoutMs);
        this.#stream.resume();
      });
      clearTimeout(timer);
    }
    const item = this.#queue.shift() ?? null;
    if (item !== null && !Buffer.isBuffer(item)) throw KeelError.fromStatus(item);
    return item;
  }

  cancel(): void {
    this.#stream.cancel();
  }
}
