import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { currentMember, needsLogin } from '../api/call.js';
import type { KeyRange } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import { pause, watch } from '../api/watch.js';
import { isVisible } from './while-visible.js';

export interface Deletion {
  readonly key: Bytes;
  readonly revision: number;
}

export const DELETIONS_MAX = 100_000;

/** Finds the deletions in a range of keys, from the oldest revision that the store has, and then follows new ones. */
export class DeletionSearch {
  /** The newest deletions that were found so far, the oldest first. */
  readonly found = signal<readonly Deletion[]>([]);
  /** 0 if the search began at the store's first revision. */
  readonly compactRevision = signal(0);
  readonly error = signal('');
  readonly #range: KeyRange;
  #next = 1;

  constructor(range: KeyRange) {
    this.#range = range;
  }

  /** Runs until `end`. A later run goes on from there. */
  async run(end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      try {
        await this.#followUntilCompacted(end);
      } catch (err) {
        if (!end.aborted) this.error.value = (err as Error).message;
        await pause();
      }
    }
  }

  async #followUntilCompacted(end: AbortSignal): Promise<void> {
    const request = { ...this.#range, start_revision: this.#next, filters: ['NOPUT'] } as const;
    this.#next = await watch(currentMember(), request, end, (changes) => this.#take(changes));
    this.compactRevision.value = this.#next;
  }

  #take(changes: readonly Change[]): void {
    this.error.value = '';
    const deletions = changes.map(({ entry }) => ({ key: entry.key, revision: entry.modRevision }));
    const last = deletions.at(-1);
    if (last === undefined) return;
    this.#next = last.revision + 1;
    this.found.value = this.found.value.concat(deletions).slice(-DELETIONS_MAX);
  }
}

/** Runs a search while it is wanted and the tab is visible. */
export function useDeletions(range: KeyRange, isWanted = true): DeletionSearch {
  const search = useMemo(() => new DeletionSearch(range), [range.key, range.range_end]);
  const isRunning = isWanted && isVisible.value && !needsLogin.value;
  useEffect(() => {
    const end = new AbortController();
    if (isRunning) void search.run(end.signal);
    return () => end.abort();
  }, [search, isRunning]);
  return search;
}
