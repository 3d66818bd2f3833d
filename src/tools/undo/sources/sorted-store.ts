import { LevelStores } from '../../../base/env/disk/level-store.js';
import { TextMap } from '../../../base/util/collections/text-map.js';
import type { KvRow, KvStore } from '../../../base/util/interfaces/env.js';
import { done } from '../../offline/env.js';

const BATCH_BYTES = 2 << 20;
/** Memory that a row takes in a batch beyond its key and value. */
const ROW_OVERHEAD_BYTES = 200;
const PAGE_ROWS = 200;

/** Named tables on disk, each sorted by key, so that memory does not grow with the number of keys. */
export class SortedStore {
  readonly #store: KvStore;
  /** The changes since the last flush. */
  readonly #pending = new TextMap<Buffer | null>();
  #batchBytes = 0;

  private constructor(store: KvStore) {
    this.#store = store;
  }

  /** @throws IoError, with the code ERR_LOCKED if another process has the store open */
  static async open(dir: string, options: { readonly create: boolean }): Promise<SortedStore> {
    const stores = new LevelStores({ writeBufferSize: 8 << 20, cacheSize: 1 << 20 });
    return new SortedStore(await done<KvStore>((cb) => stores.open(dir, options, cb)));
  }

  get(table: string, key: string): Buffer | undefined {
    const name = rowName(table, key);
    return this.#pending.has(name) ? (this.#pending.get(name) ?? undefined) : this.#store.getSync(bytesOf(name));
  }

  /** Adds a change to the next flush. Null deletes the row. */
  set(table: string, key: string, value: Buffer | null): void {
    // The value is copied, since it may be a view of a large or reused buffer.
    this.#pending.set(rowName(table, key), value && Buffer.from(value));
    this.#batchBytes += ROW_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
  }

  get needsFlush(): boolean {
    return this.#batchBytes >= BATCH_BYTES;
  }

  /** Writes the changes atomically and durably. */
  async flush(): Promise<void> {
    const batch = this.#store.newBatch(true);
    for (const [name, value] of this.#pending) {
      if (value === null) batch.del(bytesOf(name));
      else batch.put(bytesOf(name), value);
    }
    await done((cb) => batch.write({ sync: true }, cb));
    this.#pending.clear();
    this.#batchBytes = 0;
  }

  /** Yields the flushed rows from a key on. No cursor stays open between pages, so the caller may stop at any row. */
  async *rows(table: string, from = ''): AsyncGenerator<readonly [key: string, value: Buffer]> {
    for (let next = from; ; ) {
      const scan = this.#store.scan({ gte: bytesOf(rowName(table, next)), lt: bytesOf(`${table}\x01`) });
      const page = await done<KvRow[]>((cb) => scan.next(PAGE_ROWS, cb)).finally(() => scan.close());
      if (page.length === 0) return;
      for (const [bytes, value] of page) {
        const key = bytes.toString('latin1', table.length + 1);
        next = `${key}\0`;
        yield [key, value];
      }
    }
  }

  close(): Promise<void> {
    return done((cb) => this.#store.close((err) => cb(err, null)));
  }
}

function rowName(table: string, key: string): string {
  return `${table}\0${key}`;
}

function bytesOf(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}
