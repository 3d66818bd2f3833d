import type { TimerHandle } from '../../../base/util/env.js';
import { ReaderProgress } from '../../../base/util/reader-progress.js';
import type { LargeRows } from '../../mvcc/index.js';
import type { AnswerEnv, PartListener, PartSink } from '../call.js';
import { Code } from '../errors.js';

/** Interval at which the progress of an answer is judged, ms. */
const CHECK_MS = 1000;

/** Encodes the rows of a piece as fields of the response. @param range position of their range in the answer */
type EncodePiece<Piece> = (rows: readonly Buffer[], range: number) => Piece;

/**
 * Sends a large response piece by piece, and reads the next rows only when the transport has room. It breaks the response off
 * only if the client has stopped reading while others wait for the memory, or has taken nothing for minutes.
 */
export class LargeAnswer<Piece extends { readonly length: number } = Buffer> implements PartListener {
  readonly #env: AnswerEnv;
  readonly #remote: string | undefined;
  readonly #rows: LargeRows;
  readonly #encode: EncodePiece<Piece>;
  #sink!: PartSink<Piece>;
  /** Range that is being sent, and the bytes of its rows that are still to be read. */
  #range = -1;
  #left = 0;
  #awaitsRoom = false;
  #closed = false;
  #timer: TimerHandle | null = null;
  readonly #progress = new ReaderProgress();

  constructor(env: AnswerEnv, remote: string | undefined, rows: LargeRows, encode: EncodePiece<Piece>) {
    this.#env = env;
    this.#remote = remote;
    this.#rows = rows;
    this.#encode = encode;
  }

  start(sink: PartSink<Piece>): void {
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
    const progress = this.#progress;
    progress.note(this.#sink, CHECK_MS);
    const isInTheWay = progress.hasStopped && this.#rows.isWanted;
    if (isInTheWay || progress.hasLeft) this.#abort(Code.RESOURCE_EXHAUSTED, 'the client has stopped reading it');
  };

  #abort(code: number, message: string): void {
    this.#env.log.warn('broke off a large answer', { 'remote-addr': this.#remote ?? '', reason: message });
    this.#sink.abort({ code, message });
    this.onClose();
  }
}
