import * as wire from '../../base/wire/index.js';
import { SKIPPED_REASON } from '../../base/wire/watch.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import { hasReliableProgress } from '../core/background-progress.js';
import { encodeWatchCancel, WATCH_PROGRESS } from '../core/codec.js';
import { KeelError } from '../errors.js';
import type { KeySpan } from '../messages/bytes.js';
import { onWire } from '../messages/bytes.js';
import { hasCode, isTransient, pause, RETRY_MS } from '../recipe-parts/waits.js';
import { PausedStream } from './paused-stream.js';

/** Interval at which a watch is asked whether it has caught up, ms. A server that has not does not answer. */
const PROGRESS_MS = 50;
/** Tag of the field `events` in a WatchResponse. */
const EVENTS_TAG = 90;
/** Number of ranges that are watched at a time. etcd serves up to 512 watchers with one pass over its history. */
const WATCHERS_MAX = 500;
/** How long a proxy may be silent if there is no timeout, ms. */
const PROXY_SILENCE_MS = 5000;

export interface ReaderOptions {
  /** The time that a request may take, from which the limits for a silence and for retries follow; 0 is none. */
  readonly timeoutMs: number;
  readonly progressMs?: number | undefined;
  readonly signal?: AbortSignal;
  /** Makes the error for an endpoint that has been silent for too long. */
  silenceError(isProxy: boolean): Error;
}

export interface EventQuery {
  /** The first and the last revision to read. */
  readonly from: number;
  readonly to: number;
  readonly prevKv?: boolean;
  readonly filters?: number[];
  /** Whether to ask for fragments from the start. Default: with `prevKv`. */
  readonly fragment?: boolean;
  /** Called if the events up to a revision are compacted. Unless it throws, the reading goes on after that revision. */
  onCompacted(revision: number): void;
}

export type KeyEvent = wire.Event & { kv: wire.KeyValue };

/** How far a range has been read. */
interface Position {
  readonly range: KeySpan;
  revision: number;
  /** Number of events of that revision that were yielded. */
  yielded: number;
  /** Number of events of that revision that the current watch has delivered. */
  received: number;
}

/**
 * Reads past events with a watch. The client's own watch is of no use here: it joins the fragments of an answer, which may hold a
 * thousand large revisions.
 *
 * A watch from the past is expensive for etcd (`syncWatchers` in mvcc/watchable_store.go). It blocks writes while it reads the rows of
 * all keys from the watch's start to the newest revision. It then sends up to 1,000 revisions of the range, and repeats that pass for
 * the next 1,000. Filters apply afterwards, and save no pass. So callers should start late, and choose narrow ranges.
 */
export class EventReader {
  readonly #caller: Caller;
  readonly #timeoutMs: number;
  readonly #progressMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #silenceError: ReaderOptions['silenceError'];
  /**
   * etcd's grpc-proxy answers no progress request, so only an event at or after the last revision ends a reading. It also merges a
   * watch with other watches of its range after the first response, and drops what etcd had still to send. So each watch then
   * serves for one response, and has no filters, which could hide that response.
   */
  #isProxy = false;

  constructor(caller: Caller, { timeoutMs, progressMs = PROGRESS_MS, signal, silenceError }: ReaderOptions) {
    this.#caller = caller;
    this.#signal = signal;
    this.#silenceError = silenceError;
    this.#timeoutMs = timeoutMs;
    this.#progressMs = progressMs;
  }

  /** Yields each event once, also if the member is lost midway. The events of one range are in order. */
  async *events(ranges: KeySpan | readonly KeySpan[], query: EventQuery): AsyncGenerator<KeyEvent> {
    let open = [ranges].flat().map((range) => ({ range, revision: query.from, yielded: 0, received: 0 }));
    // etcd takes quadratic time to split many small events into fragments, so these are requested only for large events.
    let fragment = query.fragment ?? query.prevKv ?? false;
    const { clock } = this.#caller.core.env;
    for (let failingSince: number | undefined; ; ) {
      open = open.filter(({ revision }) => revision <= query.to);
      if (open.length === 0) return;
      try {
        for await (const event of this.#read(open, query, fragment)) {
          failingSince = undefined;
          if (!query.filters?.includes(filterOf(event))) yield event;
        }
      } catch (err) {
        if (!fragment && hasCode(err, 'ERR_RESOURCE_EXHAUSTED')) {
          fragment = true;
          continue;
        }
        failingSince ??= clock.now();
        const isLate = this.#timeoutMs > 0 && clock.now() - failingSince > 2 * this.#timeoutMs;
        if (isLate || !(isTransient(err) || hasCode(err, 'ERR_WATCH_CANCELED'))) throw err;
        await pause(this.#caller, RETRY_MS, this.#signal);
      }
    }
  }

  /** Watches the first of the open ranges on one stream, and moves their positions. It may end before they have reached `to`. */
  async *#read(open: readonly Position[], query: EventQuery, fragment: boolean): AsyncGenerator<KeyEvent> {
    const { to, prevKv = false } = query;
    const filters = this.#isProxy ? [] : (query.filters ?? []);
    const positions = open.slice(0, this.#isProxy ? 1 : WATCHERS_MAX);
    const [first, ...others] = positions.map((position, i) => {
      position.received = 0;
      const options = { ...onWire(position.range), startRevision: position.revision, prevKv, filters, fragment };
      const request = wire.WatchCreateRequest.make({ ...options, watchId: i + 1 });
      return wire.encodeWatchRequest(wire.makeWatchRequest(wire.WatchKind.CREATE, request));
    });
    const stream = new PausedStream(this.#caller, first as Buffer, this.#signal);
    let [created, finished] = [0, 0];
    // The answer to an earlier progress request would say nothing about the watchers that are created after it.
    const askProgress = (): void => {
      if (created === positions.length && !this.#isProxy) stream.send(WATCH_PROGRESS);
    };
    try {
      while (finished < positions.length) {
        const message = await this.#nextMessage(stream, askProgress);
        const { response, hasEvents } = decodeWithoutEvents(message);
        const position = positions[this.#isProxy ? 0 : Number(response.watchId) - 1];
        if (position !== undefined && position.revision > to) continue;
        if (position !== undefined && response.cancelReason === SKIPPED_REASON) {
          const skipped = position.revision;
          for (const each of open)
            if (each.revision >= skipped && each.revision <= response.compactRevision)
              moveAfter(each, response.compactRevision);
          return;
        }
        // The server tells its compact revision only by refusing a watch that starts before it.
        if (response.compactRevision > 0) {
          query.onCompacted(response.compactRevision);
          for (const each of open)
            if (each.revision <= response.compactRevision) moveAfter(each, response.compactRevision);
          return;
        }
        if (response.canceled) {
          // A read renews a token that has expired, and fails if the user lacks the permission.
          const read = { ...onWire((position ?? (open[0] as Position)).range), countOnly: true };
          await this.#caller.ask(wire.KV.Range, read, 'read', { signal: this.#signal });
          throw new KeelError('ERR_WATCH_CANCELED', `watch was canceled: ${response.cancelReason}`);
        }
        if (response.created) {
          // A member takes the watch ID that it is given, but the proxy numbers its watchers from 0.
          if (position === undefined) {
            this.#isProxy = true;
            return;
          }
          if (created++ === 0) for (const request of others) stream.send(request);
        } else if (position !== undefined && hasEvents) {
          yield* newEvents(message, position, to);
          if (!response.fragment) moveAfter(position, position.revision);
          if (this.#isProxy) return;
          if (position.revision <= to) continue;
          stream.send(encodeWatchCancel(response.watchId));
          finished++;
        } else if ((response.header?.revision ?? 0) >= to) {
          for (const each of positions) moveAfter(each, to);
          return;
        }
      }
    } finally {
      stream.cancel();
    }
  }

  async #nextMessage(stream: PausedStream, askProgress: () => void): Promise<Buffer> {
    // etcd is silent while it searches its history for the range.
    const memberMs = this.#timeoutMs > 0 ? 12 * this.#timeoutMs + this.#progressMs : Number.POSITIVE_INFINITY;
    const proxyMs = this.#timeoutMs > 0 ? this.#timeoutMs : PROXY_SILENCE_MS;
    const { clock } = this.#caller.core.env;
    const deadline = clock.now() + (this.#isProxy ? proxyMs : memberMs);
    for (;;) {
      const message = await stream.next(this.#progressMs);
      if (message !== null) return message;
      if (clock.now() > deadline) throw this.#silenceError(this.#isProxy);
      askProgress();
    }
  }
}

/** @returns the version of an etcd that may report progress before it has sent all past events, or else null */
export async function unreliableVersion(caller: Caller, options?: CallOptions): Promise<string | null> {
  try {
    const { version } = await caller.ask(wire.Maintenance.Status, {}, 'read', options);
    return hasReliableProgress(version.replace(/-.*/, '')) ? null : version;
  } catch (err) {
    // Only later releases keep their status from a user.
    if (hasCode(err, 'ERR_PERMISSION_DENIED')) return null;
    throw err;
  }
}

function moveAfter(position: Position, revision: number): void {
  Object.assign(position, { revision: revision + 1, yielded: 0, received: 0 });
}

/** Yields the events of a message up to a revision, except for those that an earlier watch has delivered. */
function* newEvents(message: Buffer, position: Position, to: number): Generator<KeyEvent> {
  for (const event of decodeEvents(message)) {
    if (event.kv.modRevision > position.revision) moveAfter(position, event.kv.modRevision - 1);
    if (position.revision > to) return;
    if (++position.received <= position.yielded) continue;
    position.yielded++;
    yield event;
  }
}

/** Returns the filter that drops an event. */
function filterOf({ type }: KeyEvent): number {
  return type === wire.EventType.PUT ? wire.FilterType.NOPUT : wire.FilterType.NODELETE;
}

function decodeWithoutEvents(message: Buffer): { response: wire.WatchResponse; hasEvents: boolean } {
  const others: Buffer[] = [];
  for (const reader = new wire.Reader(message); reader.pos < reader.end; ) {
    const start = reader.pos;
    const tag = reader.tag();
    skipField(reader, tag);
    if (tag !== EVENTS_TAG) others.push(message.subarray(start, reader.pos));
  }
  const rest = Buffer.concat(others);
  return { response: wire.WatchResponse.decode(rest), hasEvents: rest.length < message.length };
}

/** Decodes one event at a time. As objects, the million events of a large delete take ten times the memory of their message. */
function* decodeEvents(message: Buffer): Generator<KeyEvent> {
  for (const reader = new wire.Reader(message); reader.pos < reader.end; ) {
    const tag = reader.tag();
    if (tag === EVENTS_TAG) yield wire.Event.decode(reader.bytes()) as KeyEvent;
    else skipField(reader, tag);
  }
}

/** The fields of a WatchResponse are varints or have a length. */
function skipField(reader: wire.Reader, tag: number): void {
  if ((tag & 7) === 0) reader.wide();
  else reader.passBytes();
}
