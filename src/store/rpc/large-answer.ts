import type { TimerHandle } from '../../base/util/env.js';
import type { LargeRows } from '../mvcc/index.js';
import type { AnswerEnv, PartListener, PartSink } from './call.js';
import { Code } from './errors.js';

/** Interval at which the progress of an answer is judged, ms. */
const CHECK_MS = 250;
/** Bytes that a client must take for that to count as progress, while others wait for the memory of its answer. */
const WANTED_BYTES_MIN = 12 << 10;
/** Time without progress after which such a client loses its answer, ms. It outlasts a pause for garbage collection. */
const WANTED_MS_MAX = 2000;
/** Time in which a client may take nothing while nobody waits, ms. Its answer keeps deleted rows on disk meanwhile. */
const IDLE_MS_MAX = 300_000;

/** Encodes the rows of a piece as fields of the response. @param range position of their range in the answer */
type EncodePiece = (rows: readonly Buffer[], range: number) => Buffer;

/** Sends a large response piece by piece, and reads the next rows only when the transport has room. */
export class LargeAnswer implements PartListener {
  readonly #env: AnswerEnv;
  readonly #remote: string | undefined;
  readonly #rows: LargeRows;
  readonly #encode: EncodePiece;
  #sink!: PartSink;
  /** Range that is being sent, and the bytes of its rows that are still to be read. */
  #range = -1;
  #left = 0;
  #awaitsRoom = false;
  #closed = false;
  #timer: TimerHandle | null = null;
  /** The sink's count at the last check and at the last progress, and the times since it last moved and progressed. */
  #sentBytes = 0;
  #progressBytes = 0;
  #idleMs = 0;
  #stalledMs = 0;

  constructor(env: AnswerEnv, remote: string | undefined, rows: LargeRows, encode: EncodePiece) {
    this.#env = env;
    this.#remote = remote;
    this.#rows = rows;
    this.#encode = encode;
  }

  start(sink: PartSink): void {
    if (this.#closed) return;
    this.#sink = sink;
    this.#timer = this.#env.timers.set(CHECK_MS, this.#check);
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
        const encoded = this.#encode(rows, this.#range);
        this.#left -= encoded.length;
        this.#awaitsRoom = !this.#sink.rows(encoded);
        if (!this.#awaitsRoom) this.#goOn();
      } catch (thrown) {
        this.#abort(Code.INTERNAL, this.#env.failed(thrown as Error, this.#remote).message);
      }
    });
  }

  readonly #check = (): void => {
    this.#timer = this.#env.timers.set(CHECK_MS, this.#check);
    const { sentBytes, hasUnsent } = this.#sink;
    // A wait for this member's disk is not the client's fault.
    this.#idleMs = hasUnsent && sentBytes === this.#sentBytes ? this.#idleMs + CHECK_MS : 0;
    this.#sentBytes = sentBytes;
    this.#stalledMs += CHECK_MS;
    if (!hasUnsent || sentBytes - this.#progressBytes >= WANTED_BYTES_MIN) {
      this.#progressBytes = sentBytes;
      this.#stalledMs = 0;
    }
    if (this.#idleMs < IDLE_MS_MAX && (this.#stalledMs < WANTED_MS_MAX || !this.#rows.isWanted)) return;
    this.#rows.close(true);
    this.#abort(Code.RESOURCE_EXHAUSTED, 'the client does not read it, or too slowly for others that wait');
  };

  #abort(code: number, message: string): void {
    this.#env.log.warn('broke off a large answer', { 'remote-addr': this.#remote ?? '', reason: message });
    this.#sink.abort({ code, message });
    this.onClose();
  }
}
