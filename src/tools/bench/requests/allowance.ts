import { compactStore } from '../compact.js';
import type { RequestLoad } from '../options.js';
import type { Site } from '../work.js';
import { ROW_BYTES } from '../work.js';

/** Old revisions from which a compaction is due even if there is room, since each of them takes memory in the members. */
const HISTORY_MAX = 1_000_000;
const RETRY_MS = 1000;

export const putsWithin = ({ valueBytes }: RequestLoad, bytes: number): number =>
  Math.floor(bytes / (valueBytes + ROW_BYTES));

/** The number of puts that fit into the site's limit of bytes, over the whole command. Only a compaction raises it. */
export class Allowance {
  /** The compaction that is under way. It never rejects. */
  compaction: Promise<void> | null = null;
  readonly #load: RequestLoad;
  readonly #site: Site;
  readonly #capacity: number;
  #freed = 0;
  #retryAt = 0;

  constructor(load: RequestLoad, site: Site) {
    this.#load = load;
    this.#site = site;
    this.#capacity = putsWithin(load, site.bytesMax);
  }

  get puts(): number {
    return this.#capacity + this.#freed;
  }

  /** False also if the newest values of the keys alone fill most of the limit. */
  get isRenewable(): boolean {
    const mayCompact = this.#load.compacts || this.#site.members !== undefined;
    return mayCompact && this.#load.keys <= 0.75 * this.#capacity;
  }

  /** @param ended the number of puts that have ended so far */
  maybeCompact(ended: number): void {
    if (!this.isRenewable || this.compaction !== null || performance.now() < this.#retryAt) return;
    const overwritten = ended - this.#load.keys;
    if (overwritten - this.#freed < Math.min(HISTORY_MAX, (this.#capacity - this.#load.keys) / 2)) return;
    this.compaction = this.#free(overwritten)
      .catch((err) => {
        this.#retryAt = performance.now() + RETRY_MS;
        this.#site.tell(`the compaction has made no room: ${err.message}`);
      })
      .finally(() => (this.compaction = null));
  }

  async compact(): Promise<void> {
    const { client, prefix, signal } = this.#site;
    const { header } = await client.get(prefix, { signal });
    await compactStore(header.revision, this.#site, { physical: true });
  }

  async #free(overwritten: number): Promise<void> {
    await this.compact();
    // A store may give the space back later, and the quota counts it until then.
    if ((await this.#site.freeQuota()) < 2 * this.#site.bytesMax) throw new Error('the database has not shrunk');
    this.#freed = overwritten;
  }
}
