import { assert } from '../../../base/util/assert.js';
import type { BackendError } from '../../storage/backend/index.js';
import type { LargeRows, RowsCallback } from '../types.js';
import type { ChunkLimits } from './deliver.js';
import type { EventPlan, Stretch } from './event-plan.js';
import type { History } from './history.js';
import type { Watcher } from './watcher.js';

export interface LargeRevisionOwner {
  /** Whether watchers wait for the memory of plans. */
  readonly isShortOfMemory: boolean;
  /** Asks for a call of `readNext`. */
  asked(large: LargeRevision): void;
  closed(large: LargeRevision): void;
}

/**
 * One watcher's events of a revision that is too large to be held at once. The plan gives the size of the whole response, so even one
 * message of a gigabyte is sent chunk by chunk. Sending continues if the watcher is cancelled, since a message cannot be broken off.
 */
export class LargeRevision implements LargeRows {
  readonly pinsRows = true;
  readonly plan: EventPlan;
  readonly count: number;
  readonly sizes: readonly number[];
  readonly watcher: Watcher;
  readonly #owner: LargeRevisionOwner;
  readonly #start: number;
  readonly #end: number;
  /** Next event of the plan. */
  #event: number;
  #onRows: RowsCallback | null = null;
  #failure: BackendError | null = null;
  #isClosed = false;

  constructor(plan: EventPlan, revision: Stretch, watcher: Watcher, owner: LargeRevisionOwner) {
    this.plan = plan;
    this.count = revision.count;
    this.sizes = [revision.bytes];
    this.watcher = watcher;
    this.#owner = owner;
    this.#event = revision.start;
    this.#start = revision.start;
    this.#end = revision.end;
  }

  get isWanted(): boolean {
    return this.#owner.isShortOfMemory;
  }

  next(cb: RowsCallback): void {
    if (this.#failure !== null) return cb(this.#failure, []);
    assert(this.#onRows === null && this.#event < this.#end, 'watch: events are asked for out of turn');
    this.#onRows = cb;
    if (!this.#isClosed) this.#owner.asked(this);
  }

  restart(): void {
    this.#event = this.#start;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onRows = null;
    this.#owner.closed(this);
  }

  /** Ends the response with an error. */
  fail(err: BackendError): void {
    const onRows = this.#onRows;
    this.#failure = err;
    this.close();
    onRows?.(err, []);
  }

  /** Reads as many events as fit, and at least one. @returns the number of events that it has looked at */
  readNext(history: History, limits: ChunkLimits): number {
    const { watcher } = this;
    const start = this.#event;
    let count = 0;
    let bytes = 0;
    for (; this.#event < this.#end && count < limits.events; this.#event++) {
      const more = this.plan.bytes(this.#event, watcher);
      if (count > 0 && bytes + more > limits.bytes) break;
      if (more > 0) count++;
      bytes += more;
    }
    const end = this.#event;
    history.read(this.plan, start, end, watcher, (err, changes) => {
      if (err !== null) return this.fail(err);
      const onRows = this.#onRows;
      const events = changes.map((change) => change.event(watcher.prevKv));
      this.#onRows = null;
      onRows?.(null, events);
    });
    return end - start;
  }
}
