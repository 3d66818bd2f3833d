import type { BackendError, BackendView } from '../../storage/backend/index.js';
import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';
import { Change, completeChanges, EventSlabs } from './change.js';
import type { EventPlan } from './event-plan.js';
import type { Watcher } from './watcher.js';

export type ChangesCallback = (err: BackendError | null, changes: readonly Change[]) => void;

/**
 * The second source of events: it reads the rows that a plan lists. The most recently read changes are cached, so watchers that need the
 * same revisions share one read and one encoding, even if their ranges differ.
 */
export class History {
  /** Bytes of the events that were read since the start, and the number of their rows. */
  readBytes = 0;
  readRows = 0;
  readonly #generationBytes: number;
  readonly #rowMemoryBytes: number;
  readonly #onFetched: () => void;
  /** Separate slabs: in a slab shared with the event log, the history's events would stay in memory as long as the log's events. */
  readonly #slabs = new EventSlabs();
  /** Cached changes by `slotOf`, in two generations. When the young generation is full, it replaces the old generation. */
  #young = new Map<number, Change>();
  #old = new Map<number, Change>();
  #youngBytes = 0;
  /** Reused buffer for the rows of the first fetch of each step. The rows are no longer needed once their events are encoded. */
  #rowMemory: Buffer | null = null;
  #fetches = 0;
  #failure: BackendError | null = null;
  /** Reads whose callbacks wait until all running fetches have ended. */
  #waiting: { readonly changes: readonly Change[]; readonly cb: ChangesCallback }[] = [];

  /** @param onFetched called when the last running fetch of rows has ended, after the callbacks of the waiting reads */
  constructor(keptBytes: number, onFetched: () => void) {
    this.#generationBytes = keptBytes / 2;
    this.#rowMemoryBytes = Math.floor(keptBytes / 8);
    this.#onFetched = onFetched;
  }

  get isFetching(): boolean {
    return this.#fetches > 0;
  }

  /** Reads the events from `start` to before `end` that a watcher accepts. Calls back at once if they are in memory. */
  read(plan: EventPlan, start: number, end: number, watcher: Watcher, cb: ChangesCallback): void {
    const changes: Change[] = [];
    const unread: Change[] = [];
    for (let event = start; event < end; event++) {
      const planned = plan.change(event);
      if (!watcher.accepts(planned.isDelete)) continue;
      const previous = plan.previous(event, watcher);
      let change = this.#find(planned, previous);
      if (change === undefined) {
        change = this.#add(planned, previous);
        unread.push(change);
      }
      changes.push(change);
    }
    if (unread.length > 0) this.#fetch(plan, unread);
    if (changes.some(({ lacksRow }) => lacksRow)) this.#waiting.push({ changes, cb });
    else cb(null, changes);
  }

  /** Forgets the changes that were read. */
  clear(): void {
    this.#young.clear();
    this.#old.clear();
    this.#rowMemory = null;
    this.#youngBytes = 0;
  }

  #find(planned: KeyChange, previous: State | null): Change | undefined {
    const slot = slotOf(planned, previous);
    const found = this.#young.get(slot) ?? this.#old.get(slot);
    return found?.main === planned.main && found.sub === planned.sub ? found : undefined;
  }

  #add(planned: KeyChange, previous: State | null): Change {
    const change = new Change(planned, previous, this.#slabs);
    change.lacksPrevious = previous !== null;
    const bytes = change.bytes + (previous?.size ?? 0);
    if (this.#youngBytes >= this.#generationBytes) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#youngBytes = 0;
    }
    this.#young.set(slotOf(planned, previous), change);
    this.#youngBytes += bytes;
    this.readBytes += bytes;
    this.readRows += previous === null ? 1 : 2;
    return change;
  }

  #fetch({ space, pin }: EventPlan, changes: readonly Change[]): void {
    const source = pin?.view ?? space.backend;
    const memory = this.isFetching ? undefined : (this.#rowMemory ??= Buffer.allocUnsafeSlow(this.#rowMemoryBytes));
    const from: Pick<BackendView, 'getMany'> = {
      getMany: (bucket, keys, cb) => source.getMany(bucket, keys, cb, memory),
    };
    this.#fetches++;
    completeChanges(changes, space, from, (err) => {
      this.#failure ??= err;
      if (--this.#fetches > 0) return;
      const failure = this.#failure;
      this.#failure = null;
      if (failure !== null) this.clear();
      for (const { changes, cb } of this.#waiting.splice(0)) cb(failure, changes);
      this.#onFetched();
    });
  }
}

/** A small integer for one form of an event, since such keys are the fastest in a Map. Two changes may share a slot. */
function slotOf({ main, sub }: KeyChange, previous: State | null): number {
  const mixed = (Math.imul(main, 0x9e3779b1) + sub) & 0x1fffffff;
  return mixed * 2 + (previous === null ? 0 : 1);
}
