import { assert } from '../../../base/util/assert.js';
import { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import { MESSAGE_BYTES_MAX } from '../read/chunk.js';
import type { ChunkLimits, Delivery, EventChunk } from './deliver.js';
import { ChunkSize } from './deliver.js';
import type { EventLog } from './event-log.js';
import type { EventPlan, Stretch } from './event-plan.js';
import { History } from './history.js';
import type { LargeRevisionOwner } from './large-revision.js';
import { LargeRevision } from './large-revision.js';
import type { Plans } from './plans.js';
import type { Roster } from './roster.js';
import { ENVELOPE_BYTES } from './watch-part.js';
import type { Watcher } from './watcher.js';

/** Events and changes that one step looks at, for each of its two queues. */
const STEP_EVENTS = 40_000;
/** The fixed cost of a watcher's turn, expressed as a number of events. */
const TURN_EVENTS = 40;

const TOO_LARGE = 'keel: the events of one revision exceed 2 GiB: watch with fragment, or without prev_kv';

export interface CatchUpOptions {
  readonly eventLogBytes: number;
  readonly watchFragmentBytes: number;
  readonly readSliceKeys: number;
  readonly readChunkBytes: number;
  readonly wake: () => void;
}

/** The parts of the hub that CatchUp uses. */
export interface CatchUpHub {
  readonly space: Keyspace;
  /** Last revision that the live watchers were sent. */
  readonly revision: number;
  readonly log: EventLog;
  readonly roster: Roster;
  readonly plans: Plans;
  readonly delivery: Delivery;
  failed(err: BackendError): void;
}

/**
 * Gives the watchers that are behind one chunk each, in turns. A chunk comes from the event log if possible, and else from the history.
 * The fetches of one step run together, and the next step begins when they have ended.
 */
export class CatchUp implements LargeRevisionOwner {
  readonly #hub: CatchUpHub;
  readonly #history: History;
  readonly #wake: () => void;
  readonly #responseLimits: ChunkLimits;
  readonly #largeLimits: ChunkLimits;
  /** Bytes that a queue may read in one step. They must fit into the history's cache of changes. */
  readonly #stepBytes: number;
  /** The large revisions that are being sent, and the queue of large revisions whose clients are ready for more. */
  readonly #large = new Set<LargeRevision>();
  readonly #asking = new Set<LargeRevision>();
  #readBytesAtSweep = 0;

  constructor(hub: CatchUpHub, options: CatchUpOptions) {
    const { eventLogBytes, readChunkBytes, watchFragmentBytes, readSliceKeys, wake } = options;
    this.#hub = hub;
    this.#wake = wake;
    this.#history = new History(eventLogBytes, () => this.#hasWork && wake());
    // Limit the events per response: the objects of more events would outlive V8's young generation, and pile up until a full collection.
    this.#responseLimits = { bytes: 2 * readChunkBytes, events: readSliceKeys };
    this.#largeLimits = {
      bytes: Math.min(readChunkBytes, watchFragmentBytes - ENVELOPE_BYTES),
      events: readSliceKeys,
    };
    this.#stepBytes = eventLogBytes / 4;
  }

  get #hasWork(): boolean {
    return this.#hub.roster.behind.size > 0 || this.#asking.size > 0;
  }

  /** @returns whether there is more to do that need not wait for the disk */
  step(): boolean {
    if (this.#history.isFetching || !this.#hasWork) return false;
    this.#takeTurns(this.#asking, (large) => {
      this.#asking.delete(large);
      return this.#metered(large.watcher, () => large.readNext(this.#history, this.#largeLimits));
    });
    this.#takeTurns(this.#hub.roster.behind, (watcher) => this.#metered(watcher, () => this.#advance(watcher)));
    return !this.#history.isFetching && this.#hasWork;
  }

  /** Serves each item of a queue at most once, until the step has used its budget. @param serve returns its cost in events */
  #takeTurns<T>(queue: Set<T>, serve: (one: T) => number): void {
    const readBytesMax = this.#history.readBytes + this.#stepBytes;
    let turns = queue.size;
    let events = 0;
    for (const one of queue) {
      if (turns-- === 0 || events >= STEP_EVENTS || this.#history.readBytes > readBytesMax) return;
      queue.delete(one);
      queue.add(one);
      events += TURN_EVENTS + serve(one);
    }
  }

  /** Runs a turn, and charges it to the watcher's meter. Shared rows are charged to the first watcher that reads them. */
  #metered(watcher: Watcher, turn: () => number): number {
    const { readBytes, readRows } = this.#history;
    const events = turn();
    const meter = watcher.stream.sink.meterFor?.(watcher.id);
    // Cap the cost: a turn that has only walked a slice of the index reports the events of a whole step.
    meter?.add('event-replayed', Math.min(events, this.#responseLimits.events));
    if (this.#history.readRows === readRows) return events;
    meter?.add('replay-read', 1);
    meter?.add('row-loaded', this.#history.readRows - readRows);
    meter?.add('byte-loaded', this.#history.readBytes - readBytes);
    return events;
  }

  #advance(watcher: Watcher): number {
    const { roster, plans, log, space, revision } = this.#hub;
    if (watcher.next > revision || !watcher.takesEvents) {
      roster.move(watcher, watcher.next > revision ? 'live' : 'blocked');
      return 0;
    }
    const recent = log.chunkFor(watcher, this.#responseLimits);
    if (recent !== null) {
      this.#deliver(watcher, recent);
      return recent.looked;
    }
    if (plans.of(watcher).length === 0 && plans.extend(watcher, space, revision) === 'no-memory')
      roster.move(watcher, 'waiting');
    const [plan] = plans.of(watcher);
    // Without a plan, report the cost of a whole step, since one slice of a long walk uses up a step.
    return plan === undefined ? STEP_EVENTS : this.#readChunk(watcher, plan);
  }

  /** Reads whole revisions until they fill a response. A large revision gets a separate response. */
  #readChunk(watcher: Watcher, plan: EventPlan): number {
    assert(plan.scope.from <= watcher.next && watcher.next <= plan.scope.to, 'watch: a plan of other revisions');
    const start = plan.firstFrom(watcher.next);
    const size = new ChunkSize(this.#responseLimits);
    let end = start;
    while (end < plan.length && !size.isFull) {
      const revision = plan.revisionAt(end, watcher);
      if (this.#isLarge(revision)) {
        if (end > start) break;
        if (watcher.stream.sink.delivery !== undefined) return this.#sendLarge(watcher, plan, revision);
      }
      size.addRevision(revision.count, revision.bytes);
      end = revision.end;
    }
    const upTo = end === plan.length ? plan.scope.to : plan.main(end - 1);
    this.#history.read(plan, start, end, watcher, (err, changes) => {
      if (err === null) this.#deliver(watcher, { changes, upTo });
      else if (!plan.space.retired) this.#hub.failed(err);
    });
    return end - start;
  }

  #isLarge({ count, bytes }: Stretch): boolean {
    return count > 1 && (count > this.#responseLimits.events || bytes > this.#responseLimits.bytes);
  }

  #sendLarge(watcher: Watcher, plan: EventPlan, revision: Stretch): number {
    if (revision.bytes > MESSAGE_BYTES_MAX && !watcher.fragment) {
      watcher.stream.cancel(watcher.id, TOO_LARGE);
    } else {
      const large = new LargeRevision(plan, revision, watcher, this);
      this.#large.add(large);
      this.#hub.plans.use(plan);
      this.#deliver(watcher, { changes: [], upTo: plan.main(revision.start), large });
    }
    return revision.end - revision.start;
  }

  #deliver(watcher: Watcher, chunk: EventChunk): void {
    // During a fetch, the watcher may have been cancelled or paused, or another watcher may have filled its stream.
    if (watcher.state !== 'behind' || !watcher.takesEvents) return;
    const { delivery, plans, roster, revision } = this.#hub;
    delivery.deliver(watcher, chunk);
    plans.dropPassed(watcher);
    // Make the watcher live in the same turn as its last chunk, so that no write can come in between.
    if (watcher.state === 'behind' && watcher.next > revision) roster.move(watcher, 'live');
  }

  /** Frees the changes that were read, unless more were read since the last call. */
  sweep(): void {
    if (this.#history.readBytes === this.#readBytesAtSweep) this.#history.clear();
    this.#readBytesAtSweep = this.#history.readBytes;
  }

  /** Forgets the changes that were read, before the rows are replaced. */
  forget(): void {
    this.#history.clear();
  }

  close(): void {
    for (const large of this.#large) large.fail(new BackendError('ERR_CLOSED', 'backend: closed'));
  }

  // --- called by large revisions ---

  get isShortOfMemory(): boolean {
    return this.#hub.roster.waiting.size > 0;
  }

  asked(large: LargeRevision): void {
    this.#asking.add(large);
    this.#wake();
  }

  closed(large: LargeRevision): void {
    this.#large.delete(large);
    this.#asking.delete(large);
    this.#hub.plans.release(large.plan);
  }
}
