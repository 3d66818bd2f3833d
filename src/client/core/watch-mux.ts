import type { TimerHandle } from '../../base/util/interfaces/env.js';
import type { Event, WatchId, WatchResponse } from '../../base/wire/index.js';
import { BACKGROUND_PROGRESS_MS, BackgroundProgress } from './background-progress.js';
import { decodeWatch, encodeWatchCancel, encodeWatchCreate, WATCH_PROGRESS } from './codec.js';
import type { Status } from './status.js';
import { CLOSED, GrpcCode } from './status.js';
import { StreamKeeper } from './stream-keeper.js';
import type { Link } from './token.js';
import type { Connection } from './transport.js';
import type { WatchEnd, WatchSink, WatchSpec } from './watcher.js';
import { Watcher } from './watcher.js';

const WATCH_PATH = '/etcdserverpb.Watch/Watch';

export interface WatchMuxOptions {
  readonly requireLeader: boolean;
  /** Interval of progress requests, which advance the resume revision of idle watches; 0 is never. See also BackgroundProgress. */
  readonly progressRequestMs: number | 'background';
}

/**
 * Runs all watches with the same stream metadata over one stream. When the stream is lost, it is reopened on another
 * member, and every watch resumes where it stopped.
 *
 * The server chooses the ids and answers creates in their order, so the first pending create is always the one
 * that a created response is for.
 */
export class WatchMux {
  readonly #link: Link;
  readonly #options: WatchMuxOptions;
  readonly #keeper: StreamKeeper;
  readonly #watchers = new Set<Watcher>();
  /** Pending creates, oldest first; null for a watch that was cancelled or parked meanwhile. */
  #creating: (Watcher | null)[] = [];
  readonly #byId = new Map<WatchId, Watcher>();
  #progressTimer: TimerHandle | null = null;
  /** Unanswered progress requests on this stream. A member may ignore them. */
  #progressPending = 0;
  /** Belongs to the open stream. */
  #background: BackgroundProgress | null = null;

  constructor(link: Link, options: WatchMuxOptions) {
    this.#link = link;
    this.#options = options;
    this.#keeper = new StreamKeeper(link, WATCH_PATH, options.requireLeader, {
      opened: (connection) => this.#opened(connection),
      message: (reply) => this.#message(decodeWatch(reply)),
      lost: () => this.#lost(),
      failed: (status) => this.#failed(status),
    });
  }

  /** Calls `fn` at the end of the turn, on the client's own clock. */
  defer(fn: () => void): void {
    this.#link.env.timers.defer(fn);
  }

  get user(): string | undefined {
    return this.#link.user;
  }

  get idle(): boolean {
    return this.#watchers.size === 0;
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    const watcher = new Watcher(spec, sink);
    this.#watchers.add(watcher);
    if (this.#link.closed) {
      this.#link.env.timers.defer(() => this.#end(watcher, { ...endOf(CLOSED) }));
      return watcher;
    }
    if (this.#keeper.open) this.#create(watcher);
    else this.#keeper.start();
    this.#armProgress();
    return watcher;
  }

  cancel(watcher: Watcher): void {
    if (watcher.state === 'ended') return;
    this.#detach(watcher);
    watcher.state = 'ended';
    this.#watchers.delete(watcher);
    this.#stopIfIdle();
  }

  /** Cancels the watch on the member, as its consumer lags. `unpark` resumes it where it stopped. */
  park(watcher: Watcher): void {
    if (watcher.state === 'ended' || watcher.state === 'parked') return;
    this.#detach(watcher);
    watcher.state = 'parked';
  }

  unpark(watcher: Watcher): void {
    if (watcher.state !== 'parked') return;
    watcher.state = 'queued';
    if (this.#keeper.open) this.#create(watcher);
    else this.#keeper.start();
  }

  /** Asks for a progress notification for all watches. A member does not answer while one of them lags. */
  requestProgress(): void {
    if (!this.#keeper.open || this.#byId.size === 0) return;
    this.#background?.programAsked();
    this.#sendProgressRequest();
  }

  #sendProgressRequest(): void {
    this.#progressPending++;
    this.#keeper.send(WATCH_PROGRESS);
  }

  close(): void {
    this.#keeper.stop();
    this.#background?.stop();
    this.#stopProgress();
    for (const watcher of [...this.#watchers]) this.#end(watcher, endOf(CLOSED));
  }

  #create(watcher: Watcher, isMemberCurrent = false): void {
    watcher.isMemberCurrent = isMemberCurrent;
    watcher.state = 'creating';
    watcher.requestedRevision = watcher.nextRevision;
    this.#creating.push(watcher);
    this.#keeper.send(encodeWatchCreate(watcher.spec, watcher.nextRevision));
  }

  /** Removes a watcher from the stream, whatever its state. */
  #detach(watcher: Watcher): void {
    watcher.fragments = null;
    if (watcher.state === 'creating') {
      this.#creating[this.#creating.indexOf(watcher)] = null;
    } else if (watcher.state === 'live') {
      this.#byId.delete(watcher.id);
      if (this.#keeper.open) this.#keeper.send(encodeWatchCancel(watcher.id));
    }
    watcher.id = -1;
  }

  /** Closes the stream if no watch is left. */
  #stopIfIdle(): void {
    if (this.#watchers.size > 0) return;
    this.#keeper.stop();
    this.#forgetStream();
    this.#stopProgress();
  }

  #opened(connection: Connection): void {
    if (this.#options.progressRequestMs === 'background') {
      this.#background = new BackgroundProgress(this.#link, connection, () => this.#sendProgressRequest());
    }
    for (const watcher of this.#watchers) if (watcher.state === 'queued') this.#create(watcher);
  }

  #lost(): void {
    this.#forgetStream();
    for (const watcher of this.#watchers) {
      // Its owner must hear of every lost member, after which the store may be another one.
      if (watcher.state === 'parked' && !watcher.resumes) watcher.sink.interrupted(watcher.nextRevision);
      if (watcher.state !== 'creating' && watcher.state !== 'live') continue;
      const wasLive = watcher.state === 'live' || (watcher.announced && !watcher.resumes);
      watcher.state = 'queued';
      watcher.id = -1;
      watcher.fragments = null;
      if (wasLive) watcher.sink.interrupted(watcher.nextRevision);
    }
    this.#stopIfIdle();
  }

  #failed(status: Status): void {
    this.#forgetStream();
    for (const watcher of [...this.#watchers]) this.#end(watcher, endOf(status));
    this.#stopIfIdle();
  }

  #forgetStream(): void {
    this.#creating = [];
    this.#byId.clear();
    this.#progressPending = 0;
    this.#background?.stop();
    this.#background = null;
  }

  #message(response: WatchResponse): void {
    this.#keeper.good();
    if (response.header) this.#background?.saw(response.header);
    if (response.created) return this.#created(response);
    if (response.watchId === -1 && !response.canceled && response.events.length === 0)
      return this.#progressAll(response);
    const watcher = this.#byId.get(response.watchId);
    // Responses to a watch that was just cancelled or parked may still arrive.
    if (watcher === undefined) return;
    if (response.canceled) return this.#canceled(watcher, response);
    this.#events(watcher, response);
  }

  #created(response: WatchResponse): void {
    const watcher = this.#creating.shift();
    if (watcher === undefined) return;
    if (response.canceled) {
      if (watcher !== null) this.#refused(watcher, response);
      return;
    }
    if (watcher === null) {
      this.#keeper.send(encodeWatchCancel(response.watchId));
      return;
    }
    const revision = response.header?.revision ?? 0;
    watcher.state = 'live';
    watcher.id = response.watchId;
    watcher.createdRevision = revision;
    watcher.earlierProgressRequests = this.#progressPending;
    // Fixes the start of a watch "from now on", so that a new stream misses nothing.
    if (watcher.nextRevision === 0) watcher.nextRevision = revision + 1;
    this.#byId.set(watcher.id, watcher);
    if (this.#creating.length === 0) this.#keeper.authorized();
    if (!watcher.announced) {
      watcher.announced = true;
      watcher.sink.created(revision);
    }
  }

  /** Handles a response with both created and canceled set: the create was refused. */
  #refused(watcher: Watcher, response: WatchResponse): void {
    const reason = bareReason(response.cancelReason);
    watcher.state = 'queued';
    if (this.#keeper.maybeRestart(reason.message)) return;
    // A member checks a watch against its own copy of the permissions, which may lack a grant that was just made.
    if (reason.code === GrpcCode.PERMISSION_DENIED && !watcher.isMemberCurrent) {
      this.#keeper.catchUp(() => watcher.state === 'queued' && this.#create(watcher, true));
      return;
    }
    this.#end(watcher, this.#endFor(response));
    this.#stopIfIdle();
  }

  #canceled(watcher: Watcher, response: WatchResponse): void {
    this.#byId.delete(watcher.id);
    // A member keeps a watch that a compaction ended, and answers no progress request until it is cancelled.
    if (response.compactRevision !== 0) this.#keeper.send(encodeWatchCancel(watcher.id));
    this.#end(watcher, this.#endFor(response));
    this.#stopIfIdle();
  }

  #endFor(response: WatchResponse): WatchEnd {
    // A negative start revision is refused with the text of a compaction, but without a compact revision.
    if (response.compactRevision !== 0 || response.cancelReason === COMPACTED_TEXT) {
      return { code: GrpcCode.OUT_OF_RANGE, message: COMPACTED_TEXT, compactRevision: response.compactRevision };
    }
    if (response.cancelReason === '') {
      return { code: GrpcCode.UNKNOWN, message: 'etcdserver: watch canceled', compactRevision: 0 };
    }
    return { ...bareReason(response.cancelReason), compactRevision: 0 };
  }

  /**
   * Handles the answer to a progress request: all events up to its revision were sent, for all watches of the stream.
   * The answer to a request that was sent before a watch was created may be older than the watch. It counts for that
   * watch only if the revision shows otherwise.
   */
  #progressAll(response: WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    if (this.#progressPending > 0) this.#progressPending--;
    const isShown = this.#background?.answered(revision) ?? true;
    for (const watcher of [...this.#byId.values()]) {
      const isEarlier = watcher.earlierProgressRequests > 0;
      if (isEarlier) watcher.earlierProgressRequests--;
      const counts = !isEarlier || watcher.createdRevision < revision || watcher.nextRevision > revision;
      if (counts) this.#progress(watcher, response, isShown);
    }
  }

  #progress(watcher: Watcher, response: WatchResponse, isShown = true): void {
    // A listener of another watch may just have ended this one.
    if (watcher.state === 'ended') return;
    const revision = response.header?.revision ?? 0;
    if (watcher.nextRevision <= revision) watcher.nextRevision = revision + 1;
    if (isShown) this.#deliver(watcher, response, []);
  }

  #events(watcher: Watcher, response: WatchResponse): void {
    if (response.events.length === 0 && !response.fragment && watcher.fragments === null) {
      this.#progress(watcher, response);
      return;
    }
    let events = response.events;
    if (watcher.fragments !== null) {
      for (const event of events) watcher.fragments.push(event);
      events = watcher.fragments;
    }
    if (response.fragment) {
      // The resume revision moves only when all fragments have arrived.
      watcher.fragments = events;
      return;
    }
    watcher.fragments = null;
    const first = events[0]?.kv?.modRevision ?? 0;
    if (first < watcher.nextRevision) {
      // A member may send events again after an interruption: drop those already delivered.
      events = events.filter((e) => (e.kv?.modRevision ?? 0) >= watcher.nextRevision);
      if (events.length === 0) return;
    }
    watcher.nextRevision = (events[events.length - 1]?.kv?.modRevision ?? 0) + 1;
    this.#deliver(watcher, response, events);
  }

  #deliver(watcher: Watcher, response: WatchResponse, events: Event[]): void {
    const header = response.header;
    watcher.sink.batch({
      clusterId: header?.clusterId ?? 0n,
      memberId: header?.memberId ?? 0n,
      revision: header?.revision ?? 0,
      raftTerm: header?.raftTerm ?? 0,
      events,
    });
  }

  #end(watcher: Watcher, end: WatchEnd): void {
    if (watcher.state === 'ended') return;
    watcher.state = 'ended';
    watcher.fragments = null;
    this.#watchers.delete(watcher);
    watcher.sink.ended(end);
  }

  #armProgress(): void {
    const { progressRequestMs } = this.#options;
    if (progressRequestMs === 0 || this.#progressTimer !== null) return;
    const isBackground = progressRequestMs === 'background';
    this.#progressTimer = this.#link.env.timers.set(isBackground ? BACKGROUND_PROGRESS_MS : progressRequestMs, () => {
      this.#progressTimer = null;
      if (isBackground) this.#tickBackground();
      else this.requestProgress();
      if (this.#watchers.size > 0) this.#armProgress();
    });
  }

  #tickBackground(): void {
    const live = [...this.#byId.values()];
    if (!live.some(({ resumes }) => resumes)) return;
    this.#background?.tick(live.reduce((highest, { requestedRevision }) => Math.max(highest, requestedRevision), 0));
  }

  #stopProgress(): void {
    if (this.#progressTimer !== null) this.#link.env.timers.clear(this.#progressTimer);
    this.#progressTimer = null;
  }
}

const COMPACTED_TEXT = 'etcdserver: mvcc: required revision has been compacted';

const CODE_NAMES: Record<string, number> = {
  PermissionDenied: GrpcCode.PERMISSION_DENIED,
  InvalidArgument: GrpcCode.INVALID_ARGUMENT,
  Unauthenticated: GrpcCode.UNAUTHENTICATED,
  Unavailable: GrpcCode.UNAVAILABLE,
};

/** Parses the auth store's refusal, which is a status as text: "rpc error: code = PermissionDenied desc = ...". */
function bareReason(reason: string): { code: number; message: string } {
  const match = /^rpc error: code = (\w+) desc = (.*)$/s.exec(reason);
  if (match === null) return { code: GrpcCode.UNKNOWN, message: reason };
  return { code: CODE_NAMES[match[1]!] ?? GrpcCode.UNKNOWN, message: match[2]! };
}

function endOf(status: Status): WatchEnd {
  return { code: status.code, message: status.message, compactRevision: 0 };
}
