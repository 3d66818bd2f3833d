import type { TimerHandle } from '../../base/util/env.js';
import { encodeRangeRows } from '../../base/wire/index.js';
import type { LargeRows } from '../mvcc/index.js';
import type { AnswerEnv, PartListener, PartSink, ResponseOutline, UnaryCall } from './call.js';
import { Code } from './errors.js';

/** Interval at which the progress of an answer is judged, ms. */
const CHECK_MS = 10_000;
/** Bytes that a client must take per interval while others wait for the memory of its answer. */
const WANTED_BYTES_MIN = 64 << 10;
/** Intervals in which a client may take nothing while nobody waits. Its answer keeps deleted rows on disk meanwhile. */
const IDLE_CHECKS_MAX = 30;

/** Sends a large response piece by piece, and reads the next rows only when the transport has room. */
export class LargeAnswer implements PartListener {
  readonly #env: AnswerEnv;
  readonly #call: UnaryCall;
  readonly #rows: LargeRows;
  #sink!: PartSink;
  /** Range that is being sent, and the bytes of its rows that are still to be read. */
  #range = -1;
  #left = 0;
  #awaitsRoom = false;
  #closed = false;
  #timer: TimerHandle | null = null;
  #sentBytes = 0;
  #idleChecks = 0;

  constructor(call: UnaryCall, rows: LargeRows) {
    this.#env = call.env;
    this.#call = call;
    this.#rows = rows;
  }

  start(outline: ResponseOutline): void {
    if (this.#call.isOver) return this.onClose();
    let bytes = 0;
    for (const frame of outline.frames) bytes += frame.length;
    for (const size of this.#rows.sizes) bytes += size;
    this.#timer = this.#env.timers.set(CHECK_MS, this.#check);
    this.#sink = this.#call.replyInParts(outline, bytes, this);
    this.#goOn();
  }

  onDrain(): void {
    if (!this.#awaitsRoom) return;
    this.#awaitsRoom = false;
    this.#goOn();
  }

  onClose(): void {
    this.#closed = true;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
    this.#rows.close();
  }

  #goOn(): void {
    if (this.#closed) return;
    while (this.#left === 0) {
      this.#sink.frame(++this.#range);
      const size = this.#rows.sizes[this.#range];
      if (size === undefined) return this.#sink.end();
      this.#left = size;
    }
    this.#rows.next((err, rows) => {
      if (this.#closed) return;
      if (err !== null) return this.#abort(Code.INTERNAL, err.message);
      try {
        const encoded = encodeRangeRows(rows, 0, rows.length);
        this.#left -= encoded.length;
        this.#awaitsRoom = !this.#sink.rows(encoded);
        if (!this.#awaitsRoom) this.#goOn();
      } catch (thrown) {
        this.#abort(Code.INTERNAL, this.#env.failed(thrown as Error, this.#call.remote).message);
      }
    });
  }

  readonly #check = (): void => {
    this.#timer = this.#env.timers.set(CHECK_MS, this.#check);
    const { sentBytes, hasUnsent } = this.#sink;
    // A wait for this member's disk is not the client's fault.
    const moved = hasUnsent ? sentBytes - this.#sentBytes : Number.POSITIVE_INFINITY;
    this.#sentBytes = sentBytes;
    this.#idleChecks = moved === 0 ? this.#idleChecks + 1 : 0;
    if (this.#idleChecks >= IDLE_CHECKS_MAX || (moved < WANTED_BYTES_MIN && this.#rows.isWanted))
      this.#abort(Code.RESOURCE_EXHAUSTED, 'the client does not read it, or too slowly for others that wait');
  };

  #abort(code: number, message: string): void {
    this.#env.log.warn('broke off a large answer', { 'remote-addr': this.#call.remote ?? '', reason: message });
    this.#sink.abort({ code, message });
    this.onClose();
  }
}
