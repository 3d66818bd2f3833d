import { assert } from '../../../base/util/assert.js';
import type { RecordedChange } from './change.js';
import { compactedPart } from './watch-part.js';
import type { Watcher, WatcherState } from './watcher.js';
import { WatcherIndex } from './watcher-index.js';

const NEXT_STATES: Record<WatcherState, readonly WatcherState[]> = {
  live: ['behind', 'cancelled'],
  behind: ['live', 'blocked', 'waiting', 'cancelled'],
  blocked: ['behind', 'cancelled'],
  waiting: ['behind', 'cancelled'],
  cancelled: [],
};

export interface RosterListener {
  /** Called when a watcher has joined the queue of watchers that are behind. */
  onBehind(): void;
  /** Called when a watcher that was late has become live, or is cancelled. */
  onNotLate(watcher: Watcher): void;
}

/** Keeps each watcher in the collection that belongs to its state. */
export class Roster {
  /** Watchers that are behind, in the order of their turns. */
  readonly behind = new Set<Watcher>();
  readonly waiting = new Set<Watcher>();
  /** All watchers that are behind, blocked or waiting. */
  readonly late = new Set<Watcher>();
  readonly #live = new WatcherIndex();
  /** Watchers with prev_kv. The late ones count too, since they will look for the previous rows in the event log. */
  readonly #wantPrevious = new WatcherIndex();
  readonly #listener: RosterListener;

  constructor(listener: RosterListener) {
    this.#listener = listener;
  }

  get liveCount(): number {
    return this.#live.size;
  }

  wantsPrevious(key: string): boolean {
    return this.#wantPrevious.has(key);
  }

  /** Finds the live watchers of a key. */
  liveOf(key: string): Watcher[] {
    const found: Watcher[] = [];
    this.#live.match(key, found);
    return found;
  }

  /**
   * Maps each live watcher that wants some of these changes to the changes that it wants.
   * @param eventsMax bound for all lists together, not counting the first change of each; watchers that exceed it get null
   */
  matchLive(changes: readonly RecordedChange[], eventsMax: number): Map<Watcher, RecordedChange[] | null> {
    const matched = new Map<Watcher, RecordedChange[] | null>();
    let events = 0;
    for (const change of changes) {
      for (const watcher of this.liveOf(change.key)) {
        if (!watcher.wants(change)) continue;
        const own = matched.get(watcher);
        if (own === undefined) matched.set(watcher, [change]);
        else if (own !== null && ++events <= eventsMax) own.push(change);
        else if (own !== null) matched.set(watcher, null);
      }
    }
    return matched;
  }

  add(watcher: Watcher, state: 'live' | 'behind'): void {
    if (watcher.prevKv) this.#wantPrevious.add(watcher);
    this.#enter(watcher, state);
  }

  move(watcher: Watcher, state: WatcherState): void {
    assert(NEXT_STATES[watcher.state].includes(state), () => `watch: a ${watcher.state} watcher became ${state}`);
    if (watcher.state === 'live') this.#live.delete(watcher);
    else if (watcher.state === 'behind') this.behind.delete(watcher);
    else if (watcher.state === 'waiting') this.waiting.delete(watcher);
    else watcher.stream.blocked.delete(watcher);
    this.#enter(watcher, state);
  }

  /** Moves a live watcher to the state 'behind'. @param main the first revision that the watcher was not sent */
  fallBehind(watcher: Watcher, main: number): void {
    watcher.next = Math.max(watcher.next, main);
    this.move(watcher, 'behind');
  }

  /** Cancels a watcher whose events a compaction has removed. Its id stays in use (W6). */
  cancelCompacted(watcher: Watcher, compactRev: number, cancelReason = ''): void {
    this.move(watcher, 'cancelled');
    watcher.stream.send({ ...compactedPart(watcher.id, compactRev), cancelReason });
  }

  #enter(watcher: Watcher, state: WatcherState): void {
    watcher.state = state;
    if (state === 'live') this.#live.add(watcher);
    else if (state === 'behind') this.behind.add(watcher);
    else if (state === 'waiting') this.waiting.add(watcher);
    else if (state === 'blocked') watcher.stream.blocked.add(watcher);
    else if (watcher.prevKv) this.#wantPrevious.delete(watcher);

    if (state === 'behind') {
      this.late.add(watcher);
      this.#listener.onBehind();
    } else if ((state === 'live' || state === 'cancelled') && this.late.delete(watcher)) {
      this.#listener.onNotLate(watcher);
    }
  }
}
