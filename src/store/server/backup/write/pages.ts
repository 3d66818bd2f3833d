export interface Page {
  readonly memory: Buffer;
  used: number;
  /** Records in it that are not released yet. */
  users: number;
}

const PAGE_BYTES = 256 << 10;
/** Largest record that shares a page, so that little of a page stays unused. */
const SHARED_BYTES_MAX = PAGE_BYTES / 4;
const SPARE_PAGES_MAX = 32;

/**
 * Memory for the tail's records, which is used again. They live for seconds, so V8 would free them only in a full collection, and
 * the member would pay for that and for fresh pages all the time.
 */
export class Pages {
  #current: Page | null = null;
  #spare: Page[] = [];
  #users = 0;

  /** @returns a page whose last `bytes` before `used` are the caller's */
  take(bytes: number): Page {
    this.#users++;
    if (bytes > SHARED_BYTES_MAX) return { memory: Buffer.allocUnsafeSlow(bytes), used: bytes, users: 1 };
    if (this.#current === null || this.#current.used + bytes > PAGE_BYTES) {
      this.#current = this.#spare.pop() ?? { memory: Buffer.allocUnsafeSlow(PAGE_BYTES), used: 0, users: 0 };
    }
    this.#current.used += bytes;
    this.#current.users++;
    return this.#current;
  }

  release(page: Page): void {
    this.#users--;
    if (--page.users > 0) return;
    page.used = 0;
    const isSpare = page !== this.#current && page.memory.length === PAGE_BYTES;
    // Once all is uploaded, the member may be idle for long.
    if (this.#users === 0) this.#spare = [];
    else if (isSpare && this.#spare.length < SPARE_PAGES_MAX) this.#spare.push(page);
  }
}
