import * as wire from '../../../base/wire/index.js';
import { WATCH_PROGRESS } from '../../../client/core/codec.js';
import type { Status } from '../../../client/core/status.js';
import type { KeelClient } from '../../../client/index.js';
import { KeelError } from '../../../client/index.js';
import { Exit, Fail } from '../fail.js';
import type { KeyRange } from './ranges.js';
import { onWire } from './ranges.js';
import { backOff, hasCode } from './retry.js';

/** Interval at which a watch is asked whether it has caught up, ms. A server that has not does not answer. */
const PROGRESS_MS = 50;
/** Tag of the field `events` in a WatchResponse. */
const EVENTS_TAG = 90;

export interface EventQuery {
  /** The first and the last revision to read. */
  readonly from: number;
  readonly to: number;
  readonly prevKv?: boolean;
  readonly filters?: number[];
  /** Called if the events up to a revision are compacted. Unless it throws, the reading goes on after that revision. */
  onCompacted(revision: number): void;
}

export type KeyEvent = wire.Event & { kv: wire.KeyValue };

/**
 * Reads past events with a watch. The client's own watch is of no use here: it joins the fragments of an answer, which may hold a
 * thousand large revisions.
 */
export class EventReader {
  readonly #client: KeelClient;
  readonly #timeoutMs: number;
  readonly #progressMs: number;

  /** @param timeoutMs for each answer; 0: none */
  constructor(client: KeelClient, timeoutMs: number, progressMs = PROGRESS_MS) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    this.#progressMs = progressMs;
  }

  /** Yields each event once, in order, also if the member is lost midway. */
  async *events(range: KeyRange, query: EventQuery): AsyncGenerator<KeyEvent> {
    const { to, prevKv = false, filters = [] } = query;
    // etcd takes quadratic time to split many small events into fragments, so these are requested only for large events.
    let fragment = prevKv;
    let position = { revision: query.from, yielded: 0 };
    for (let attempt = 0; position.revision <= to; ) {
      const request = { ...onWire(range), startRevision: position.revision, prevKv, filters, fragment };
      let repeated = position.yielded;
      try {
        for await (const message of this.#watch(request)) {
          const { response, hasEvents } = decodeWithoutEvents(message);
          // The server tells its compact revision only by refusing a watch that starts before it.
          if (response.compactRevision > 0) {
            query.onCompacted(response.compactRevision);
            position = { revision: response.compactRevision + 1, yielded: 0 };
            break;
          }
          if (response.canceled) throw new Fail(Exit.ERROR, `watch was canceled: ${response.cancelReason}`);
          for (const event of decodeEvents(message)) {
            const revision = event.kv.modRevision;
            if (revision > to) return;
            if (revision > position.revision) position = { revision, yielded: 0 };
            else if (revision === request.startRevision && repeated-- > 0) continue;
            position.yielded++;
            attempt = 0;
            yield event;
          }
          const reached = hasEvents ? position.revision : (response.header?.revision ?? 0);
          if (!response.created && !response.fragment && reached >= to) return;
        }
      } catch (err) {
        if (!fragment && hasCode(err, 'ERR_RESOURCE_EXHAUSTED')) fragment = true;
        else await backOff(err, attempt++);
      }
    }
  }

  /** Yields the messages of one watch, which is paused while the caller works on a message. */
  async *#watch(options: Partial<wire.WatchCreateRequest>): AsyncGenerator<Buffer> {
    const create = wire.makeWatchRequest(wire.WatchKind.CREATE, wire.WatchCreateRequest.make(options));
    const queue: (Buffer | Status)[] = [];
    let wake = (): void => {};
    const enqueue = (item: Buffer | Status): void => {
      queue.push(item);
      stream.pause();
      wake();
    };
    const stream = this.#client.caller.core
      .stream(wire.Watch.Watch.path, wire.encodeWatchRequest(create), null, { message: enqueue, end: enqueue })
      .keepOpen();
    let asking: NodeJS.Timeout | undefined;
    const arrival = (): Promise<void> =>
      new Promise<void>((resolve, reject) => {
        // etcd is silent while it searches its history for the range.
        const deadline = performance.now() + 12 * this.#timeoutMs + this.#progressMs;
        const text = 'the history of the keys did not arrive in time; give a longer --command-timeout';
        wake = resolve;
        asking = setInterval(() => {
          if (this.#timeoutMs > 0 && performance.now() > deadline) reject(new Fail(Exit.ERROR, text));
          else stream.send(WATCH_PROGRESS);
        }, this.#progressMs);
        stream.resume();
      }).finally(() => clearInterval(asking));
    try {
      for (;;) {
        if (queue.length === 0) await arrival();
        const item = queue.shift() as Buffer | Status;
        if (!Buffer.isBuffer(item)) throw KeelError.fromStatus(item);
        yield item;
      }
    } finally {
      stream.cancel();
    }
  }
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
