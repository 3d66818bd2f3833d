import type { Event, WatchId } from '../../base/wire/index.js';

/** Fields of WatchCreateRequest. */
export interface WatchSpec {
  /** latin1 string, one char for each byte, as all keys of wire/. */
  readonly key: string;
  readonly rangeEnd: string;
  /** 0: from now on. */
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  /** 0 NOPUT, 1 NODELETE. */
  readonly filters: readonly number[];
}

/** Events in order, of complete revisions. */
export interface WatchBatch {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Store revision when the batch was sent. */
  readonly revision: number;
  readonly raftTerm: number;
  /** Empty for a progress notification: everything up to `revision` has been delivered. */
  readonly events: Event[];
}

/** Why the server ended a watch. */
export interface WatchEnd {
  /** gRPC code. */
  readonly code: number;
  readonly message: string;
  /** Lowest revision that can be watched, if the resume revision was compacted; else 0. */
  readonly compactRevision: number;
}

export interface WatchSink {
  /** The watch was created, for the first time. @param revision of the store then */
  created(revision: number): void;
  batch(batch: WatchBatch): void;
  /** The stream was lost; the watch resumes on another member from `nextRevision`. */
  interrupted(nextRevision: number): void;
  /** Called at most once and last; not after `cancel`. */
  ended(end: WatchEnd): void;
}

/**
 * State of a watch, which outlives its streams. A parked one is cancelled on the member while its consumer lags.
 *
 *   queued --sent--> creating --created--> live --stream lost--> queued
 *     ^                                      |
 *     `---- unpark ---- parked <---- park ---'        any --cancel / refused--> ended
 */
export type WatcherState = 'queued' | 'creating' | 'live' | 'parked' | 'ended';

export class Watcher {
  readonly spec: WatchSpec;
  readonly sink: WatchSink;
  state: WatcherState = 'queued';
  /** Chosen by the server for the current stream; -1 for none. */
  id: WatchId = -1;
  /**
   * Revision to resume from: one past the last revision that was delivered completely or covered by a progress
   * notification. 0 for a watch "from now on" until it is created.
   */
  nextRevision: number;
  /** Start revision of the create request on the current stream. */
  requestedRevision = 0;
  /** False if its owner cancels it at an interruption, so that it needs no background progress. */
  resumes = true;
  /** Store revision when the watch was created on the current stream. */
  createdRevision = 0;
  /** Pending progress requests sent before the watch was created: their answers may not cover it. */
  earlierProgressRequests = 0;
  announced = false;
  /** Whether the member had caught up with its leader when the last create was sent, so that its refusal is final. */
  isMemberCurrent = false;
  /** Fragments of a revision that is not complete yet. */
  fragments: Event[] | null = null;

  constructor(spec: WatchSpec, sink: WatchSink) {
    this.spec = spec;
    this.sink = sink;
    this.nextRevision = spec.startRevision;
  }
}
