import type { TimerHandle } from '../../../base/util/interfaces/env.js';
import type { LargeRows } from '../../mvcc/index.js';
import type { PartListener, PartSink, ResponseEnv } from '../call.js';
import { Code } from '../errors.js';

/**
 * Time for which a chunk may wait for its client before other reads may reclaim its memory. The time doubles whenever a client resumes
 * after its chunk was reclaimed, so that a slow client's rows are not read over and over. A stalled client never resumes.
 */
const HOLD_MS = 50;
const HOLD_MS_MAX = 32 * HOLD_MS;
/** A client counts as slow if it holds a chunk for this long. */
const SLOW_HOLD_MS = 8 * HOLD_MS;

/** Encodes rows as fields of the response. @param range position of their range in the response */
type EncodeChunk<Chunk> = (rows: readonly Buffer[], range: number) => Chunk;

/**
 * Sends a large response chunk by chunk, and reads the next rows only when the transport has room. The store is the buffer: if other
 * reads need the memory of an unsent chunk, the transport drops the chunk, which is read again when the client continues.
 */
export class ChunkedResponse<Chunk extends { readonly length: number } = Buffer> implements PartListener {
  readonly #env: ResponseEnv;
  readonly #remote: string | undefined;
  readonly #rows: LargeRows;
  readonly #encode: EncodeChunk<Chunk>;
  #sink: PartSink<Chunk> | null = null;
  /** Index of the range that is being sent, and the byte offsets in that range at which the newest chunk starts and ends. */
  #range = -1;
  #start = 0;
  #end = 0;
  #awaitsDrain = false;
  #isTruncated = false;
  #isClosed = false;
  #holdMs = HOLD_MS;
  #timer: TimerHandle | null = null;

  constructor(env: ResponseEnv, remote: string | undefined, rows: LargeRows, encode: EncodeChunk<Chunk>) {
    this.#env = env;
    this.#remote = remote;
    this.#rows = rows;
    this.#encode = encode;
  }

  /** @param measure sees all chunks before the first is sent. The rows, which must be of one range, are then read twice. */
  start(sink: PartSink<Chunk>, measure?: (chunk: Chunk) => void): void {
    if (this.#isClosed) return;
    this.#sink = sink;
    if (measure === undefined) this.#continue();
    else this.#measureRest(measure, this.#rows.sizes[0]!);
  }

  #measureRest(measure: (chunk: Chunk) => void, restBytes: number): void {
    this.#read(0, (chunk) => {
      measure(chunk);
      if (chunk.length < restBytes) return this.#measureRest(measure, restBytes - chunk.length);
      this.#rows.restart!();
      this.#continue();
    });
  }

  onDrain(): void {
    if (!this.#awaitsDrain) return;
    this.#awaitsDrain = false;
    this.#stopTimer();
    if (this.#isTruncated) {
      this.#rows.rewind!();
      this.#end = this.#start;
      this.#holdMs = Math.min(2 * this.#holdMs, HOLD_MS_MAX);
    } else {
      this.#holdMs = Math.max(this.#holdMs / 2, HOLD_MS);
    }
    this.#rows.isSlow = this.#holdMs >= SLOW_HOLD_MS;
    this.#continue();
  }

  onClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopTimer();
    this.#declareHolding({ isReserved: false });
    this.#rows.close();
  }

  #continue(): void {
    if (this.#isClosed) return;
    const { sizes } = this.#rows;
    while (this.#end === (sizes[this.#range] ?? 0)) {
      this.#sink!.frame(++this.#range);
      this.#end = 0;
      if (this.#range < sizes.length) continue;
      this.onClose();
      return this.#sink!.end();
    }
    this.#read(this.#range, (chunk) => this.#send(chunk));
  }

  #read(range: number, take: (chunk: Chunk) => void): void {
    this.#rows.next((err, rows) => {
      if (this.#isClosed) return;
      if (err !== null) return this.#abort(err.message);
      try {
        take(this.#encode(rows, range));
      } catch (thrown) {
        this.#abort(this.#env.failed(thrown as Error, this.#remote).message);
      }
    });
  }

  #send(chunk: Chunk): void {
    this.#start = this.#end;
    this.#end += chunk.length;
    const isLast = this.#end === this.#rows.sizes[this.#range];
    const isReserved = this.#rows.makeReclaimable !== undefined;
    this.#declareHolding({ isReserved });
    this.#awaitsDrain = !this.#sink!.rows(chunk, { isFirst: this.#start === 0, isLast });
    this.#isTruncated = false;
    if (!this.#awaitsDrain || this.#isClosed) return this.#continue();
    if (isReserved) this.#timer = this.#env.timers.set(this.#holdMs, this.#offerChunk);
  }

  readonly #offerChunk = (): void => {
    this.#timer = null;
    this.#rows.makeReclaimable!(() => {
      this.#isTruncated = this.#sink!.reader?.queue.truncate?.() ?? false;
      this.#declareHolding({ isReserved: this.#isTruncated });
    });
  };

  #declareHolding({ isReserved }: { isReserved: boolean }): void {
    const reader = this.#sink?.reader;
    if (!reader) return;
    reader.holding = this.#isClosed ? null : this.#rows;
    reader.isReserved = isReserved;
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
  }

  #abort(message: string): void {
    this.#env.log.warn('failed to send a large response', { 'remote-addr': this.#remote ?? '', reason: message });
    this.#sink!.abort({ code: Code.INTERNAL, message });
    this.onClose();
  }
}
