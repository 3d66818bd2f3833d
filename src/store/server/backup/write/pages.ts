export interface Page {
  readonly memory: Buffer;
  used: number;
  /** Number of records in the page that are not released yet. */
  users: number;
}

const PAGE_BYTES = 256 << 10;
/** Largest record that shares a page, so that little of a page stays unused. */
const SHARED_BYTES_MAX = PAGE_BYTES / 4;
const SPARE_PAGES_MAX = 32;

/**
 * A pool of reusable memory for the tail's records. Records live for seconds, so V8 would free them only in a full collection, and the
 * member would constantly pay for those collections and for fresh pages.
 */
export class Pages {
  #current: Page | null = null;
  #spare: Page[] = [];
  #users = 0;

  /** @returns a page in which the range from `used - bytes` to `used` belongs to the caller */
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
    // Free the spare pages once everything is uploaded, since the member may then be idle for a long time.
    if (this.#users === 0) this.#spare = [];
    else if (isSpare && this.#spare.length < SPARE_PAGES_MAX) this.#spare.push(page);
  }
}
