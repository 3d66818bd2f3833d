import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore, ObjectStoreOptions } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import { listHistories } from '../layout/listing.js';

export type SourceContent =
  | { readonly kind: 'backup'; readonly store: ObjectStore; readonly histories: readonly string[] }
  | { readonly kind: 'file'; readonly store: ObjectStore; readonly name: string };

/** A URL from which a cluster can be restored: a continuous backup, or a snapshot file. */
export class RestoreSource {
  readonly #env: Env;
  readonly #url: string;
  readonly #options: ObjectStoreOptions;
  readonly #stores: ObjectStore[] = [];

  constructor(env: Env, url: string, options: ObjectStoreOptions = {}) {
    this.#env = env;
    this.#url = url;
    this.#options = options;
  }

  /** A URL at which there is nothing counts as a backup without histories. */
  *find(): Task<SourceContent> {
    const store = this.#open(this.#url);
    let histories: string[];
    try {
      histories = yield* listHistories(store);
    } catch (err) {
      // A file cannot be listed, and the credentials for one object may not allow a listing.
      const file = hasCode(err, 'ENOTDIR', 'ERR_S3_DENIED') ? yield* this.#findFile() : null;
      if (file === null) throw err;
      return file;
    }
    const file = histories.length === 0 ? yield* this.#findFile() : null;
    return file ?? { kind: 'backup', store, histories };
  }

  *#findFile(): Task<SourceContent | null> {
    const folder = this.#url.slice(0, this.#url.lastIndexOf('/') + 1);
    const last = this.#url.slice(folder.length);
    if (last === '' || folder === 's3://') return null;
    const isLocal = folder.startsWith('file:');
    const name = isLocal ? decodeURIComponent(last) : last;
    const store = this.#open(folder);
    try {
      const start = yield* wait<Buffer>((done) => store.read(name, 0, 1, done));
      // Some S3 servers and tools mark a folder with an empty object.
      return start.length === 0 && !isLocal ? null : { kind: 'file', store, name };
    } catch (err) {
      if (hasCode(err, 'ENOENT', 'EISDIR')) return null;
      throw err;
    }
  }

  #open(url: string): ObjectStore {
    const store = this.#env.openObjects(url, this.#options);
    this.#stores.push(store);
    return store;
  }

  close(): void {
    for (const store of this.#stores.splice(0)) store.close();
  }
}

function hasCode(err: unknown, ...codes: string[]): boolean {
  return codes.includes((err as NodeJS.ErrnoException).code ?? '');
}
