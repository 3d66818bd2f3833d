import type { Histories } from './histories.js';

/** State of a key, named by its revision. */
export interface State {
  readonly main: number;
  readonly sub: number;
  /** Size of the state's row in the store, in bytes. */
  readonly size: number;
}

/**
 * Copy of a key with its history down to the last compaction; later writes do not change it. A worked history of key
 * `a`:
 *
 *   revision   3.0 put   5.0 put   6.2 delete   9.0 put
 *   version    1         2         tombstone    1
 *              `---- generation 1 ----------'   `-- generation 2
 *
 *   main 9, sub 0, version 1, created 9;  in its history 3.0, 5.0 and the tombstone 6.2
 *
 * A tombstone ends a generation; nothing else marks it. Compacted at 6, the history is the tombstone alone, which a
 * watch from 6 needs; compacted at 7, it is empty.
 */
export class KeyEntry implements State {
  readonly key: string;
  /** The newest revision. (main, sub) only grows. */
  readonly main: number;
  readonly sub: number;
  readonly size: number;
  /** The key's version at the newest revision, or 0 if that revision is a tombstone. */
  readonly version: number;
  /** create_revision of the newest generation; meaningless on a tombstone. */
  readonly created: number;
  /** Older revisions, in `histories`. Readable until the next compaction step. */
  readonly history: number;
  readonly #histories: Histories;

  constructor(
    histories: Histories,
    key: string,
    main: number,
    sub: number,
    size: number,
    version: number,
    created: number,
    history: number,
  ) {
    this.#histories = histories;
    this.key = key;
    this.main = main;
    this.sub = sub;
    this.size = size;
    this.version = version;
    this.created = created;
    this.history = history;
  }

  get isLive(): boolean {
    return this.version !== 0;
  }

  /** State at a revision; null if the key did not exist then or that state is compacted. */
  at(revision: number): State | null {
    if (this.main <= revision) return this.version === 0 ? null : this;
    const unit = this.#histories.find(this.history, revision);
    const last = unit === 0 ? null : this.#histories.changeAt(unit);
    return last === null || last.isDelete ? null : last;
  }
}
