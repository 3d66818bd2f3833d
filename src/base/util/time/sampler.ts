/** Lines of a kind that are logged each second before sampling starts. */
const FIRST = 100;
/** Later lines of the second: every hundredth is logged. */
const THEN_ONE_IN = 100;

/**
 * Limits frequent log lines, with etcd's sampling, so that an overloaded member does not spend its time on logging.
 */
export class Sampler {
  #second = Number.NaN;
  #count = 0;

  /** @param nowMs on any clock @returns whether to write this line */
  take(nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#count = 0;
    }
    this.#count++;
    return this.#count <= FIRST || (this.#count - FIRST) % THEN_ONE_IN === 0;
  }
}
