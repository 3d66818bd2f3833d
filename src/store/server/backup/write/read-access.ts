import type { Clock } from '../../../../base/util/interfaces/env.js';

/** Remembers whether the files of a history could be read, to tell a temporary denial from write-only credentials. */
export class ReadAccess {
  /** Last monotonic time at which any member read a file; -Infinity if no member ever has. */
  readAt = Number.NEGATIVE_INFINITY;
  /** The time since which all of this member's reads were denied, or null if its last read was not denied. */
  deniedSince: number | null = null;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  allowed(): void {
    this.readAt = this.#clock.now();
    this.deniedSince = null;
  }

  denied(): void {
    this.deniedSince ??= this.#clock.now();
  }

  /** Time since the last read, for peers and for the next start; null if there was none. */
  get readAgeMs(): number | null {
    return Number.isFinite(this.readAt) ? Math.ceil(this.#clock.now() - this.readAt) : null;
  }

  /** Merges in the `readAgeMs` of a peer or of an earlier process. */
  note(readAgeMs: unknown): void {
    if (typeof readAgeMs === 'number' && readAgeMs >= 0) {
      this.readAt = Math.max(this.readAt, this.#clock.now() - readAgeMs);
    }
  }
}
