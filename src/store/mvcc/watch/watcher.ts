import type { WatchCreateRequest, WatchId } from '../../../base/wire/watch.js';
import { FilterType } from '../../../base/wire/watch.js';
import { rangeEndOf } from '../keyspace.js';
import type { WatchPart, WatchSink } from '../types.js';

/**
 *    live <----> behind <----> blocked        live      gets each revision as it is applied
 *                  ^                          behind    takes turns with others to catch up
 *                  `---------> waiting        blocked   is behind, and is paused or its stream is full
 *                                             waiting   is behind, and there is no memory to plan its events
 *    cancelled, from any state                cancelled gets nothing any more
 */
export type WatcherState = 'live' | 'behind' | 'blocked' | 'waiting' | 'cancelled';

/** Stream of a watcher, as the hub sees it. */
export interface WatcherStream {
  readonly sink: WatchSink;
  /** The sink is full, so that no events are sent. */
  readonly full: boolean;
  pendingEvents: number;
  /** The stream's watchers that are in the state 'blocked'. */
  readonly blocked: Set<Watcher>;
  /** Sends a response, even if the sink is full. */
  send(part: WatchPart): void;
  cancel(watchId: WatchId, reason: string): void;
}

/** Filter and position of a watch. It holds no events. */
export class Watcher {
  readonly id: WatchId;
  readonly stream: WatcherStream;
  readonly key: string;
  /** Range end as in the index: undefined for a single key, '' for no end. */
  readonly end: string | undefined;
  /** The requested start revision, or 0 for the next revision. No progress notification may be below it. */
  readonly startRev: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  /** Only the roster changes it. */
  state: WatcherState = 'behind';
  /** No event below this revision is still to be sent. */
  next: number;
  /** Earliest revision from which the client would resume. It knows only what it was sent, so a quiet watcher's is far below `next`. */
  resumeRev: number;
  /** The revision of the last compaction that did not keep this watcher's events. At first it is the store's compact revision. */
  compactRev: number;
  /** Nothing was sent since the last progress tick. */
  idle = true;
  /** The watcher gets nothing for now, as if its stream were full (W15). Only its stream changes this. */
  isPaused = false;

  constructor(
    stream: WatcherStream,
    id: WatchId,
    req: WatchCreateRequest,
    store: { readonly currentRev: number; readonly compactRev: number },
  ) {
    this.stream = stream;
    this.id = id;
    this.key = watchKeyOf(req);
    this.end = rangeEndOf(req.rangeEnd);
    this.startRev = req.startRevision;
    this.noPut = req.filters.includes(FilterType.NOPUT);
    this.noDelete = req.filters.includes(FilterType.NODELETE);
    this.prevKv = req.prevKv;
    this.progressNotify = req.progressNotify;
    this.fragment = req.fragment;
    // Start 0 means from the next revision on. Any other start up to the current revision replays (W3).
    this.next = req.startRevision === 0 ? store.currentRev + 1 : req.startRevision;
    this.resumeRev = req.startRevision === 0 ? store.currentRev : req.startRevision;
    this.compactRev = store.compactRev;
  }

  get takesEvents(): boolean {
    return !this.stream.full && !this.isPaused;
  }

  /** Range end as in a request. */
  get rangeEnd(): string {
    return this.end === '' ? '\0' : (this.end ?? '');
  }

  /** Range end for a walk over the index, which takes a single key as a range too. */
  get walkEnd(): string {
    return this.end ?? `${this.key}\0`;
  }

  /** Whether the watcher's filters accept this kind of change (W13). */
  accepts(isDelete: boolean): boolean {
    return !(isDelete ? this.noDelete : this.noPut);
  }

  /** Whether the watcher still needs this change. The change must be of a key in the watcher's range. */
  wants(change: { readonly main: number; readonly isDelete: boolean }): boolean {
    return change.main >= this.next && this.accepts(change.isDelete);
  }

  covers(key: string): boolean {
    if (this.end === undefined) return key === this.key;
    return key >= this.key && (this.end === '' || key < this.end);
  }
}

/** Key of a watch. An empty one means the smallest key. */
export function watchKeyOf(req: WatchCreateRequest): string {
  return req.key === '' ? '\0' : req.key;
}
