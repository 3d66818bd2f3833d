import { assert } from '../../../../base/util/assert.js';
import type { Coverage } from '../plan/coverage.js';
import type { Tail } from './tail.js';

/** Tracks how far the backup reaches. Uploads, inspections and the leader's reports advance it, and the tail drops the entries below it. */
export class Watermark {
  /** The size of the log since the newest snapshot. This member's own uploads count with their uncompressed size. */
  logBytes = 0;
  readonly #tail: Tail;
  #coverage: Coverage | null = null;

  constructor(tail: Tail) {
    this.#tail = tail;
  }

  /** Null until an inspection or the leader has shown where the uploaded log ends. */
  get coverage(): Coverage | null {
    return this.#coverage;
  }

  get known(): Coverage {
    assert(this.#coverage !== null, 'backup: the end of the uploaded log is not known yet');
    return this.#coverage;
  }

  set(coverage: Coverage): void {
    assert(coverage.shipped >= (this.#coverage?.shipped ?? 0), 'backup: the uploaded log has become shorter');
    this.#coverage = coverage;
    this.#tail.keepAfter(coverage.shipped);
  }
}
