import type { Clock } from '../../../base/util/interfaces/env.js';
import type { Refused } from '../api.js';
import { refusal } from '../errors.js';
import type { Reader, ReadIndexer } from '../replication/read-index.js';

export interface ReadsParts {
  readonly indexer: ReadIndexer;
  /** Runs a read of the local state now, or after the install of a snapshot. */
  readonly local: { whenReadable(read: () => void): void };
  readonly clock: Clock;
  readonly wake: () => void;
}

export interface ReadsLimits {
  readonly readIndexRetryMs: number;
  readonly requestTimeoutMs: number;
}

/** For this long after a serializable read, another serializable read is expected. */
const EXPECTED_MS = 1000;

/** Runs reads when they may see the local state. */
export class ReadRequests {
  readonly #parts: ReadsParts;
  readonly #limits: ReadsLimits;
  #open = true;
  #serializableAt = Number.NEGATIVE_INFINITY;

  constructor(parts: ReadsParts, limits: ReadsLimits) {
    this.#parts = parts;
    this.#limits = limits;
  }

  /** Runs a serializable read on the local state, any other after a round of ReadIndex. */
  read(reader: Reader, { serializable }: { readonly serializable: boolean }): void {
    if (!this.#open) return reader.fail(refusal('ERR_STOPPED'));
    const { indexer, local, clock, wake } = this.#parts;
    const now = clock.now();
    if (serializable) {
      if (!this.expectsSerializable(now)) wake();
      this.#serializableAt = now;
      return local.whenReadable(() => reader.ready(clock.now()));
    }
    if (reader.ctx?.phases !== undefined) reader.ctx.phases.readIndexAt = now;
    indexer.add(reader, now);
    wake();
  }

  /** Whether this member has recently served serializable reads. They bypass the leader, which therefore cannot know of these clients. */
  expectsSerializable(now: number): boolean {
    return now - this.#serializableAt < EXPECTED_MS;
  }

  /** Calls `go` after a round of ReadIndex: all that was committed before is applied here. */
  whenCurrent(refused: Refused, go: () => void): void {
    this.read({ ready: go, fail: (err) => refused.fail(err) }, { serializable: false });
  }

  tick(now: number): void {
    this.#parts.indexer.tick(now, this.#limits.readIndexRetryMs, this.#limits.requestTimeoutMs);
  }

  /** Refuses pending and further reads. */
  close(): void {
    this.#open = false;
    this.#parts.indexer.failAll(refusal('ERR_STOPPED'));
  }
}
