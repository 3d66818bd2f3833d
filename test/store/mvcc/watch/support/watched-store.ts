import type { WatchCreateRequest } from '../../../../../src/base/wire/index.js';
import type {
  MvccOptions,
  WatchHub,
  WatchPart,
  WatchSink,
  WatchStream,
  WatchStreamOptions,
} from '../../../../../src/store/mvcc/index.js';
import { ALL, ObservedStore } from '../../read/support/observed-store.js';
import { put, watch } from '../../support/requests.js';
import { Socket } from '../../support/socket.js';
import { plainEvent, RecordingSink } from '../../support/watch-log.js';

type Receiver = Pick<WatchSink, 'delivery' | 'reader'>;

export const bytesOf = (events: readonly Buffer[]): number => events.reduce((sum, { length }) => sum + length, 0);

/** Writes a put as `key@revision` and a deletion as `-key@revision`. A `<` adds the first letters of the previous value. */
function showEvent(event: Buffer): string {
  const { type, key, mod, prev } = plainEvent(event);
  return `${type === 'put' ? '' : '-'}${key}@${mod}${prev === null ? '' : `<${prev.slice(0, 3)}`}`;
}

/** Writes the events of a response, or only the first and the last if there are many. */
function showEvents(events: readonly Buffer[]): string[] {
  if (events.length <= 10) return events.map(showEvent);
  return [showEvent(events[0]!), `(${events.length - 2} more)`, showEvent(events.at(-1)!)];
}

/** Writes a response as its watch id, the revision of its header, and what else it has. */
function show(part: WatchPart): string {
  if (part.eventBytes !== bytesOf(part.events)) throw new Error('a response has other bytes than it claims');
  const words = [`${part.watchId}`, `@${part.revision}`, ...showEvents(part.events)];
  if (part.created) words.push('created');
  if (part.canceled) words.push('canceled');
  if (part.compactRevision !== 0) words.push(`compacted ${part.compactRevision}`);
  if (part.cancelReason !== '') words.push(`(${part.cancelReason})`);
  if (part.large !== null) words.push('large');
  if (part.fragment) words.push('fragment');
  return words.join(' ');
}

/** A watch stream with the responses that it was sent. */
export class Client {
  readonly sink: RecordingSink;
  readonly stream: WatchStream;
  readonly #subject: WatchedStore;

  constructor(subject: WatchedStore, receiver: Receiver, options?: WatchStreamOptions) {
    this.#subject = subject;
    this.sink = Object.assign(new RecordingSink(), receiver);
    this.stream = subject.hub.openStream(this.sink, options);
  }

  /** Creates a watcher, by default of all keys, and drops its created response. */
  watch(init: Partial<WatchCreateRequest> = {}): this {
    this.stream.create(watch({ ...ALL, ...init }));
    this.sink.parts = this.sink.parts.filter(({ created }) => !created);
    return this;
  }

  /** Makes the stream full from its next response on. */
  slowDown(): this {
    this.sink.open = false;
    return this;
  }

  /** Makes the stream full now. */
  stall(): this {
    this.slowDown().stream.refuse('a response that fills the stream');
    this.sink.parts.pop();
    return this;
  }

  resume(): this {
    this.sink.open = true;
    this.stream.resume();
    return this;
  }

  /** Returns the responses since the last call, without a turn of the loop. */
  saidAtOnce(): string[] {
    return this.sink.take().map(show);
  }

  /** Returns the responses since the last call, once the loop is at rest. */
  said(): string[] {
    this.#subject.loop.run();
    return this.saidAtOnce();
  }

  /** Returns the events since the last call, once the loop is at rest. */
  events(): Buffer[] {
    this.#subject.loop.run();
    return this.sink.take().flatMap(({ events }) => events);
  }
}

export class WatchedStore extends ObservedStore {
  /** Errors for which the member would stop. */
  readonly errors: unknown[];

  constructor(options: MvccOptions = {}) {
    const errors: unknown[] = [];
    super({ onError: (err) => errors.push(err), ...options });
    this.errors = errors;
  }

  get hub(): WatchHub {
    return this.store.watch;
  }

  open(receiver: Receiver = {}, options?: WatchStreamOptions): Client {
    return new Client(this, receiver, options);
  }

  /** Opens a stream with one watcher. */
  watch(init: Partial<WatchCreateRequest> = {}): Client {
    return this.open().watch(init);
  }

  /** Opens a stream with one watcher, whose client reads large revisions chunk by chunk. */
  connect(init: Partial<WatchCreateRequest> = {}): Socket {
    const socket = new Socket(this.hub, { defer: this.loop.defer, isStreamed: true });
    socket.stream.create(watch({ ...ALL, ...init }));
    return socket;
  }

  /** Puts a key, each time in a revision of its own. */
  put(key: string, value = '', times = 1): this {
    const req = put(key, value);
    for (let i = 0; i < times; i++) this.apply((store) => store.applyPut(req));
    return this;
  }
}
