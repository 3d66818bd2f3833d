import type { ObjectStore, StoredObject } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import type { BackupFile } from './layout.js';
import { folderOf, indexText, LAYOUT_VERSION, LAYOUTS, parseFile, parseSnapshots } from './layout.js';

/** Maximum number of names in one page. It exceeds S3's 1,000 because a directory is read in full for each page. */
const PAGE_NAMES = 10_000;

export function listPage(store: ObjectStore, prefix: string, after: string, limit: number): Task<StoredObject[]> {
  return wait((done) => store.list(prefix, done, { after, limit }));
}

/** Returns the first object whose name begins with `prefix` and sorts after `after`. */
export function* firstObject(store: ObjectStore, prefix: string, after = ''): Task<StoredObject | undefined> {
  return (yield* listPage(store, prefix, after, 1))[0];
}

/** Iterates over a listing of any length, with one page in memory. */
export class Listing {
  readonly #store: ObjectStore;
  readonly #prefix: string;
  /** The next page begins after this name. Null after the last page. */
  #after: string | null;
  /** The remaining objects of the current page, in reverse order. */
  #page: StoredObject[] = [];

  constructor(store: ObjectStore, prefix: string, after = '') {
    this.#store = store;
    this.#prefix = prefix;
    this.#after = after;
  }

  /** @returns null at the end */
  *next(): Task<StoredObject | null> {
    if (this.#page.length === 0 && this.#after !== null) {
      const page = yield* listPage(this.#store, this.#prefix, this.#after, PAGE_NAMES);
      this.#after = page.length < PAGE_NAMES ? null : (page.at(-1) as StoredObject).name;
      this.#page = page.reverse();
    }
    return this.#page.pop() ?? null;
  }
}

/** Lists a history's log files that end at `index` or later. It merges both layouts, in the order of the files' last entries. */
export class LogListing {
  /** One listing per layout. `head` is the listing's next file: undefined if not fetched yet, and null at the end. */
  readonly #lists: { readonly listing: Listing; head: BackupFile | null | undefined }[];

  constructor(store: ObjectStore, history: string, index = 0, layouts = LAYOUTS) {
    this.#lists = layouts
      .map((layout) => folderOf(history, 'log', layout))
      .map((folder) => ({ listing: new Listing(store, folder, folder + indexText(index)), head: undefined }));
  }

  /** @returns null at the end */
  *next(): Task<BackupFile | null> {
    let first: { head: BackupFile | null | undefined } | undefined;
    for (const list of this.#lists) {
      while (list.head === undefined) {
        const object = yield* list.listing.next();
        list.head = object && (parseFile(object) ?? undefined);
      }
      if (list.head !== null && list.head.index <= (first?.head?.index ?? list.head.index)) first = list;
    }
    const file = first?.head ?? null;
    if (first !== undefined) first.head = undefined;
    return file;
  }
}

export function* listSnapshots(store: ObjectStore, history: string, layouts = LAYOUTS): Task<BackupFile[]> {
  const objects: StoredObject[] = [];
  for (const layout of layouts) {
    const listing = new Listing(store, folderOf(history, 'snapshots', layout));
    for (let object = yield* listing.next(); object !== null; object = yield* listing.next()) objects.push(object);
  }
  return parseSnapshots(objects);
}

/**
 * Returns the names of the histories in a destination, oldest first. It takes one request per history.
 * @throws Error if the destination has files of a newer layout, without which an export could miss the newest writes
 */
export function* listHistories(store: ObjectStore): Task<string[]> {
  if ((yield* firstObject(store, `v${LAYOUT_VERSION + 1}/`)) !== undefined) {
    throw new Error(`the backup has layout version ${LAYOUT_VERSION + 1}; read it with a newer keelutl`);
  }
  const histories = new Set<string>();
  for (const prefix of LAYOUTS.map((layout) => `v${layout}/`)) {
    for (let object = yield* firstObject(store, prefix); object !== undefined; ) {
      const [, history = '', inside] = object.name.split('/');
      if (inside !== undefined) histories.add(history);
      // Skip the rest of this history's folder: "0" is the character after "/".
      object = yield* firstObject(store, prefix, inside === undefined ? object.name : `${prefix}${history}0`);
    }
  }
  return [...histories].sort();
}
