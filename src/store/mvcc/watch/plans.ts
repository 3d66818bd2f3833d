import { assert } from '../../../base/util/assert.js';
import { TextMap } from '../../../base/util/collections/text-map.js';
import { Bucket } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Slices } from '../slices.js';
import type { EventPlan, Pin, PlanScope } from './event-plan.js';
import { TABLE_EVENT_BYTES } from './event-table.js';
import { PlanWalk } from './plan-walk.js';
import type { Watcher } from './watcher.js';

/** Maximum number of events in a plan while there is plenty of memory. A longer history takes several plans, and a walk for each. */
const PLAN_EVENTS_MAX = 1 << 16;
/** Part of the free memory that a new plan may fill. */
const PLAN_PART = 1 / 4;
/** Looking at a key only compares numbers, so it is cheap: in a turn's budget, this many keys count as one row read. */
const KEYS_PER_ROW = 20;

const NO_PLANS: readonly EventPlan[] = [];

/** Result of asking for a further plan. A joined plan costs no memory. After 'walking' the caller asks again in a later turn. */
export type Planning = 'made' | 'joined' | 'walking' | 'no-memory';

export interface PlansOptions {
  /** Memory limit for all `EventPlan`s, in bytes. One plan of a single large revision may exceed it, and small plans are always made. */
  readonly watchPlanBytes: number;
  readonly readSliceKeys: number;
}

interface Walk {
  readonly watcher: Watcher;
  readonly scope: PlanScope;
  readonly task: Slices<EventPlan | null>;
}

/** Tracks the plans of all late watchers, with their users, their memory and their pins. One plan is made at a time. */
export class Plans {
  #options: PlansOptions;
  readonly #onFreed: () => void;
  readonly #byRange = new TextMap<Set<EventPlan>>();
  /** Plans of each watcher, for consecutive revisions from its position on. */
  readonly #byWatcher = new Map<Watcher, EventPlan[]>();
  #bytes = 0;
  #walk: Walk | null = null;
  /** Scope of each watcher's last walk that found no memory. Such a walk is not repeated until memory is free. */
  readonly #refused = new Map<Watcher, PlanScope>();

  /** @param onFreed called when the memory is no longer used up */
  constructor(options: PlansOptions, onFreed: () => void) {
    this.#options = options;
    this.#onFreed = onFreed;
  }

  get isUsedUp(): boolean {
    return this.#bytes >= this.#options.watchPlanBytes;
  }

  of(watcher: Watcher): readonly EventPlan[] {
    return this.#byWatcher.get(watcher) ?? NO_PLANS;
  }

  /** Returns the last revision that the watcher's plans cover. Without a plan, that is the last revision that the watcher was sent. */
  reach(watcher: Watcher): number {
    return this.of(watcher).at(-1)?.scope.to ?? watcher.next - 1;
  }

  /** Gives a watcher a further plan, for the revisions after its reach and at most up to `to`. */
  extend(watcher: Watcher, space: Keyspace, to: number): Planning {
    const from = this.reach(watcher) + 1;
    assert(from <= to, 'watch: a plan for no revision');
    assert(from > space.cutRev || from === watcher.compactRev, 'watch: a plan for revisions that are compacted');
    let last = to;
    for (const plan of this.#byRange.get(rangeName(watcher.key, watcher.walkEnd)) ?? NO_PLANS) {
      if (plan.serves(watcher, from)) {
        this.#give(watcher, plan);
        return 'joined';
      }
      // End the new plan just before an existing plan begins, so that the watcher can then join the existing plan.
      if (plan.scope.from > from) last = Math.min(last, plan.scope.from - 1);
    }
    const scope = { key: watcher.key, end: watcher.walkEnd, from, to: last, isCompacted: from === watcher.compactRev };
    const isRefused = (): boolean => {
      const refused = this.#refused.get(watcher);
      return refused?.from === from && refused.to <= last;
    };
    if (isRefused()) return 'no-memory';
    this.#walk ??= { watcher, scope, task: this.#newWalk(space, scope) };
    this.#walkOn(this.#walk);
    if (this.reach(watcher) >= from) return 'made';
    return isRefused() ? 'no-memory' : 'walking';
  }

  /** Does one slice of the running walk, even if the walk is for another watcher. */
  #walkOn({ watcher, scope, task }: Walk): void {
    const { done, value: plan } = task.next();
    if (done !== true) return;
    this.#walk = null;
    if (plan !== null) this.#give(watcher, plan);
    // Record the refusal only if memory is still used up: some may have become free during the walk.
    else if (this.isUsedUp) this.#refused.set(watcher, scope);
  }

  #newWalk(space: Keyspace, scope: PlanScope): Slices<EventPlan | null> {
    const { watchPlanBytes, readSliceKeys } = this.#options;
    const fitting = ((watchPlanBytes - this.#bytes) * PLAN_PART) / TABLE_EVENT_BYTES;
    const eventsMax = Math.max(readSliceKeys, Math.min(fitting, PLAN_EVENTS_MAX));
    return new PlanWalk(space, scope, {
      sliceKeys: readSliceKeys * KEYS_PER_ROW,
      eventsMax,
      mayExceed: !this.isUsedUp,
    }).run();
  }

  #give(watcher: Watcher, plan: EventPlan): void {
    this.#endWalkOf(watcher);
    this.#byWatcher.set(watcher, [...this.of(watcher), plan]);
    this.use(plan);
  }

  #endWalkOf(watcher: Watcher): void {
    if (this.#walk?.watcher === watcher) this.#walk = null;
  }

  /** Drops the plans of a watcher that end before its position. */
  dropPassed(watcher: Watcher): void {
    if (this.#walk !== null && this.#walk.scope.from < watcher.next) this.#endWalkOf(watcher);
    this.#keepOnly(watcher, (plan) => plan.scope.to >= watcher.next);
  }

  /** Drops those of a watcher's plans that no compaction has reached, since they can be made again. */
  dropRepeatable(watcher: Watcher): void {
    this.#endWalkOf(watcher);
    this.#keepOnly(watcher, (plan) => plan.scope.from <= plan.space.cutRev);
  }

  dropAll(watcher: Watcher): void {
    this.#refused.delete(watcher);
    this.#endWalkOf(watcher);
    this.#keepOnly(watcher, () => false);
  }

  #keepOnly(watcher: Watcher, isKept: (plan: EventPlan) => boolean): void {
    const dropped = this.of(watcher).filter((plan) => !isKept(plan));
    const kept = this.of(watcher).filter(isKept);
    if (kept.length > 0) this.#byWatcher.set(watcher, kept);
    else this.#byWatcher.delete(watcher);
    for (const plan of dropped) this.release(plan);
  }

  use(plan: EventPlan): void {
    if (plan.users++ > 0) return;
    this.#bytes += plan.memoryBytes;
    const name = rangeName(plan.scope.key, plan.scope.end);
    this.#byRange.set(name, (this.#byRange.get(name) ?? new Set()).add(plan));
  }

  release(plan: EventPlan): void {
    assert(plan.users > 0, 'watch: a plan is released twice');
    if (--plan.users > 0) return;
    const name = rangeName(plan.scope.key, plan.scope.end);
    const others = this.#byRange.get(name);
    if (others?.delete(plan) === true && others.size === 0) this.#byRange.delete(name);
    if (plan.pin !== null && --plan.pin.plans === 0) plan.pin.view.close();
    const wasUsedUp = this.isUsedUp;
    this.#bytes -= plan.memoryBytes;
    this.#wakeWaiters(wasUsedUp);
  }

  resize(watchPlanBytes: number): void {
    const wasUsedUp = this.isUsedUp;
    this.#options = { ...this.#options, watchPlanBytes };
    this.#wakeWaiters(wasUsedUp);
  }

  #wakeWaiters(wasUsedUp: boolean): void {
    if (!wasUsedUp || this.isUsedUp) return;
    this.#refused.clear();
    this.#onFreed();
  }

  /** Pins the plans that begin at or before `revision`, so that their rows stay readable whatever is deleted from now on. */
  pinUpTo(revision: number, putBytes: number): void {
    let pin: Pin | null = null;
    for (const plans of this.#byRange.values()) {
      for (const plan of plans) {
        if (plan.pin !== null || plan.scope.from > revision) continue;
        pin ??= { view: plan.space.backend.view(Bucket.key), putBytes, plans: 0 };
        pin.plans++;
        plan.pin = pin;
      }
    }
  }

  /** Lets no further watcher join the plans that exist now. */
  stopSharing(): void {
    this.#byRange.clear();
  }
}

function rangeName(key: string, end: string): string {
  return `${key.length} ${key}${end}`;
}
