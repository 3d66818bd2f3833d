import type { Keyspace } from '../keyspace.js';
import type { Plans } from './plans.js';
import type { Roster } from './roster.js';
import type { Watcher } from './watcher.js';

/** Time for which a compaction waits for memory to plan the events of late watchers, ms. */
export const MEMORY_WAIT_MS = 10_000;
/**
 * A watcher that still reads from the view of an earlier compaction is kept through the next compaction only if at most this many bytes
 * were put in between. So a slow watcher keeps at most this much on disk, beyond what the store had at the earlier compaction.
 */
export const PINNED_PUT_BYTES_MAX = 64 << 20;
/** Plans that one step makes or finds for a compaction. */
const STEP_PLANS = 500;

export interface RetentionHub {
  readonly space: Keyspace;
  readonly roster: Roster;
  readonly plans: Plans;
}

/**
 * Keeps late watchers through a compaction (W6). Before the compaction deletes anything, their events up to its revision
 * are planned and the rows are pinned. That is this member's own work, so the compaction does not wait for any client to read.
 */
export class Retention {
  readonly #hub: RetentionHub;
  readonly #wake: () => void;
  #now = 0;
  /** When the pending compaction first found no memory for a plan, or null if that has not happened. */
  #shortSince: number | null = null;

  constructor(hub: RetentionHub, wake: () => void) {
    this.#hub = hub;
    this.#wake = wake;
  }

  get #mayWaitForMemory(): boolean {
    return this.#shortSince === null || this.#now - this.#shortSince < MEMORY_WAIT_MS;
  }

  /**
   * Does one slice of making the late watchers independent of all that a compaction at this revision deletes.
   * @param putBytes bytes that were put into the store since the start
   * @returns whether the compaction may begin; if not, a wake-up follows
   */
  prepare(revision: number, putBytes: number): boolean {
    const { roster, plans, space } = this.#hub;
    if (this.#shortSince !== null && this.#mayWaitForMemory && plans.isUsedUp) return false;
    const unplanned = [...roster.late].filter((watcher) => this.#lacksPlan(watcher, revision));
    // The watchers that have nearly caught up get the memory first.
    unplanned.sort((a, b) => b.next - a.next);
    let plansLeft = STEP_PLANS;
    for (const watcher of unplanned) {
      if (!this.#deservesPlans(watcher, putBytes)) this.giveUp(watcher, revision);
      // Queue a waiting watcher again: it may get a plan here, and must then read that plan's events.
      if (watcher.state === 'waiting') roster.move(watcher, 'behind');
      while (this.#lacksPlan(watcher, revision)) {
        const hadMemory = !plans.isUsedUp;
        const planning = plansLeft-- > 0 ? plans.extend(watcher, space, revision) : 'walking';
        if (planning === 'walking') {
          this.#wake();
          return false;
        }
        // Without memory a watcher may get one small plan, but not a chain of them.
        if (hadMemory || planning === 'joined' || plans.reach(watcher) >= revision) continue;
        this.#shortSince ??= this.#now;
        if (this.#mayWaitForMemory) return false;
        this.giveUp(watcher, revision);
      }
    }
    this.#shortSince = null;
    plans.pinUpTo(revision, putBytes);
    return true;
  }

  #lacksPlan(watcher: Watcher, revision: number): boolean {
    const { roster, plans } = this.#hub;
    return roster.late.has(watcher) && watcher.compactRev < revision && plans.reach(watcher) < revision;
  }

  #deservesPlans(watcher: Watcher, putBytes: number): boolean {
    const oldestPin = this.#hub.plans.of(watcher)[0]?.pin;
    const keepsTooMuch = oldestPin != null && putBytes - oldestPin.putBytes > PINNED_PUT_BYTES_MAX;
    return !this.#mustYield(watcher) && !keepsTooMuch;
  }

  #mustYield({ stream }: Watcher): boolean {
    return (
      stream.full && stream.sink.reader?.mustYield({ isWanted: this.#hub.plans.isUsedUp, pinsRows: true }) === true
    );
  }

  /** Stops keeping a late watcher through a compaction: drops its plans, and cancels it if its position is below the compact revision. */
  giveUp(watcher: Watcher, compactRev: number): void {
    const { roster, plans, space } = this.#hub;
    if (watcher.state === 'cancelled') return;
    plans.dropAll(watcher);
    watcher.compactRev = Math.max(watcher.compactRev, compactRev);
    if (watcher.next < watcher.compactRev) roster.cancelCompacted(watcher, space.compactRev);
  }

  /** Drops the plans of watchers whose clients do not read. @param now ms on the monotonic clock; call it about once a second */
  sweep(now: number): void {
    const { roster, plans, space } = this.#hub;
    this.#now = now;
    const isShort = plans.isUsedUp && this.#shortSince === null;
    for (const watcher of roster.late) {
      if (watcher.state !== 'blocked' || plans.of(watcher).length === 0) continue;
      if (this.#mustYield(watcher)) this.giveUp(watcher, space.cutRev);
      else if (isShort) plans.dropRepeatable(watcher);
    }
    if (this.#shortSince !== null) this.#wake();
  }
}
