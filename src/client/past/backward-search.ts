import type { KeySpan } from '../messages/bytes.js';
import type { EventReader, KeyEvent } from './event-reader.js';

/** Number of revisions that etcd sends for each pass over its history. */
const BATCH_REVISIONS = 1000;
/** Factor by which each window of revisions is longer than the one before it. */
const WINDOW_GROWTH = 8;

export interface SearchQuery<Entry> {
  readonly ranges: readonly KeySpan[];
  /** Number of revisions that are wanted; may be Infinity. */
  readonly limit: number;
  /** See EventQuery. */
  readonly fragment?: boolean;
  /** Notes an event in the entry of its revision. The events of one range come in order. */
  add(byRevision: Map<number, Entry>, event: KeyEvent): void;
  onProgress?(searchedRevisions: number): void;
}

/**
 * Finds the newest revisions that changed some keys. A watch reads only forwards, and its cost grows with the age of its start. So
 * this reads growing windows of revisions, the newest window first, and only as many as its caller needs.
 */
export class BackwardSearch<Entry extends { readonly revision: number }> {
  /** The changes up to this revision are compacted; 0 if none are. */
  compactRevision = 0;
  readonly #reader: EventReader;
  readonly #query: SearchQuery<Entry>;
  #searchedRevisions = 0;

  constructor(reader: EventReader, query: SearchQuery<Entry>) {
    this.#reader = reader;
    this.#query = query;
  }

  /**
   * @param isCompacted whether the store refuses a read at revision 1
   * @returns the entries after `compactRevision`, newest first and without a gap. One entry beyond the limit shows that there are more.
   */
  async upTo(revision: number, isCompacted: boolean): Promise<Entry[]> {
    // A refused watch names the compact revision. It is tried only if it will be refused, since etcd would otherwise read everything.
    if (isCompacted) await this.#readBatch(1, 1);
    return await this.#take(this.#windows(revision));
  }

  /** As `upTo`, for one revision alone. */
  at(revision: number): Promise<Entry[]> {
    return this.#take(this.#search(revision, revision));
  }

  async #take(found: AsyncIterable<Entry>): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const entry of found) if (entries.push(entry) > this.#query.limit) break;
    // A compaction during the search may have left a gap between the entries up to its revision.
    return entries.filter(({ revision }) => revision > this.compactRevision);
  }

  async *#windows(to: number): AsyncGenerator<Entry> {
    for (let length = this.#query.limit + 1; to > this.compactRevision; length *= WINDOW_GROWTH) {
      const from = Math.max(to - length, this.compactRevision) + 1;
      yield* this.#search(from, to);
      to = from - 1;
    }
  }

  /** If a window has more than one batch of entries, the rest is bisected, so that a few passes reach the newest entries. */
  async *#search(from: number, to: number): AsyncGenerator<Entry> {
    if (from > to) return;
    const { entries, end } = await this.#readBatch(from, to);
    const middle = Math.floor((end + to) / 2);
    yield* this.#search(middle + 1, to);
    yield* this.#search(end + 1, middle);
    yield* entries;
  }

  /** Reads the oldest entries of a window. @returns them newest first, and the revision up to which they are complete */
  async #readBatch(from: number, to: number): Promise<{ entries: Entry[]; end: number }> {
    const { ranges, limit, fragment = false, add, onProgress } = this.#query;
    // The first revision of a batch may lie before the window, and the last only shows that the others are complete.
    const revisionsMax = Math.max(BATCH_REVISIONS, limit + 3);
    const byRevision = new Map<number, Entry>();
    const onCompacted = (revision: number): void => {
      // A member that lags may name an earlier compaction.
      this.compactRevision = Math.max(this.compactRevision, revision);
    };
    let end = to;
    for (const range of ranges) {
      const revisions = new Set<number>();
      onProgress?.(this.#searchedRevisions);
      // etcd serves a watch from its compact revision, but may have lost the deletes of that revision. So this starts one earlier.
      const query = { from: Math.max(1, from - 1), to: end, fragment, onCompacted };
      for await (const event of this.#reader.events(range, query)) {
        const revision = event.kv.modRevision;
        if (revisions.add(revision).size === revisionsMax) {
          end = revision - 1;
          break;
        }
        if (revision >= from) add(byRevision, event);
        onProgress?.(this.#searchedRevisions + Math.max(0, revision - from));
      }
    }
    this.#searchedRevisions += end - from + 1;
    return { entries: newestFirst(byRevision).filter(({ revision }) => revision <= end), end };
  }
}

export function newestFirst<Entry extends { readonly revision: number }>(
  byRevision: ReadonlyMap<number, Entry>,
): Entry[] {
  return [...byRevision.values()].sort((a, b) => b.revision - a.revision);
}
