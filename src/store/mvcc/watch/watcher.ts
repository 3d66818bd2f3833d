import type { WatchCreateRequest, WatchId } from '../../../base/wire/watch.js';
import { FilterType } from '../../../base/wire/watch.js';
import { rangeEndOf } from '../keyspace.js';
import type { WatchPart, WatchSink } from '../types.js';
import type { Change } from './change.js';

/**
 *                 start > current           caught up
 *    create ------------------> SYNCED <------------------ UNSYNCED
 *       `--------------------------------------------------->^  |
 *          start <= current         stream full, restore ----'  | below the compact revision
 *                                                               v
 *    cancel, close: CLOSED from any                          COMPACTED (registered until cancelled)
 */
export const SYNCED = 0;
export const UNSYNCED = 1;
export const COMPACTED = 2;
export const CLOSED = 3;

/** Stream of a watcher, as the hub and its rounds see it. */
export interface WatcherStream {
  readonly sink: WatchSink;
  /** The sink is full, so that no events are sent. */
  full: boolean;
  /** Unsynced watchers that wait for room in the sink. */
  readonly blocked: Set<Watcher>;
  /** Sends a control response, to a full sink too: there are no more of them than client requests. */
  send(part: WatchPart): void;
  cancel(watchId: WatchId, reason: string): void;
}

/** Cursor and filter of a watch. It holds no events except those of the response that is being built. */
export class Watcher {
  readonly id: WatchId;
  readonly stream: WatcherStream;
  readonly key: string;
  /** Range end as in the index: undefined for a single key, '' for no end. */
  readonly end: string | undefined;
  /** Requested start revision; 0: the next one. No progress notification may be below it. */
  readonly startRev: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  state = UNSYNCED;
  /** No event below this revision is still to be sent. Does not move while the watcher is synced. */
  next: number;
  /** Revision from which the event log has the previous rows that this watcher wants. */
  logFrom = 0;
  /** Nothing was sent since the last progress tick. */
  idle = true;
  /** Events of the response that is being built. */
  batch: Buffer[] = [];
  batchBytes = 0;
  /** Number of revisions in it, and the last one. */
  batchRevs = 0;
  batchLast = 0;

  constructor(stream: WatcherStream, id: WatchId, req: WatchCreateRequest, next: number) {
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
    this.next = next;
  }

  wants(change: Pick<Change, 'main' | 'isDelete'>): boolean {
    return change.main >= this.next && !(change.isDelete ? this.noDelete : this.noPut);
  }

  covers(key: string): boolean {
    if (this.end === undefined) return key === this.key;
    return key >= this.key && (this.end === '' || key < this.end);
  }

  push(main: number, event: Buffer): void {
    if (this.batch.length === 0 || main !== this.batchLast) this.batchRevs++;
    this.batchLast = main;
    this.batch.push(event);
    this.batchBytes += event.length;
  }

  clearBatch(): void {
    this.batch = [];
    this.batchBytes = 0;
    this.batchRevs = 0;
  }
}

/** Key of a watch. An empty one means the smallest key. */
export function watchKeyOf(req: WatchCreateRequest): string {
  return req.key === '' ? '\0' : req.key;
}
