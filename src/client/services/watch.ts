import { AsyncResource } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { FilterType, WatchCreateRequest } from '../../base/wire/index.js';
import { addAbortListener, removeAbortListener } from '../calls/abort-listeners.js';
import { onReturn } from '../calls/iterators.js';
import { tell, tellStopped } from '../calls/listeners.js';
import type { WatchMux } from '../core/watch-mux.js';
import type { WatchBatch as CoreBatch, Watcher } from '../core/watcher.js';
import { KeelError } from '../errors.js';
import type { Bytes, KeyRange } from '../messages/bytes.js';
import { resolveRange } from '../messages/bytes.js';
import { checked } from '../messages/encode.js';
import { nameOf } from '../messages/named-keys.js';
import { optionsOf, RANGE_ALIASES, RANGE_NAMES } from '../messages/option-names.js';
import { prefixed } from '../messages/prefixed.js';
import type { Header, WatchEvent } from '../messages/results.js';
import { toEvent, toHeader } from '../messages/results.js';

/** Options of `watch`: which keys to watch, and from which revision. */
export interface WatchOptions extends KeyRange {
  /** First revision to watch; 0 (default): from now on. */
  readonly startRevision?: number | undefined;
  /** Include the previous value in events. */
  readonly prevKv?: boolean | undefined;
  /** Receive batches without events from time to time, which tell the revision that an idle watch has reached. */
  readonly progressNotify?: boolean | undefined;
  /** Leave out puts, or deletions. */
  readonly filters?: readonly ('noput' | 'nodelete')[] | undefined;
  /** Let the server split large revisions into several messages, which are joined here. Default true. */
  readonly fragment?: boolean | undefined;
  /** Change the member if it loses its leader. Default true. */
  readonly requireLeader?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Complete revisions, in order. */
export interface WatchBatch {
  readonly header: Header;
  /** Empty for a progress notification: every event up to header.revision has been delivered. */
  readonly events: WatchEvent[];
}

/** Events that a Watch emits, with the arguments of their listeners. */
export interface WatchEvents {
  /** The watch was created, for the first time. @param revision of the store then */
  created: [revision: number];
  batch: [batch: WatchBatch];
  /** Each event of each batch. */
  event: [event: WatchEvent];
  /** The member was lost; the watch resumes on another one from `nextRevision`, without a gap. */
  interrupted: [nextRevision: number];
  /** The watch failed; ERR_COMPACTED if events that it needs were compacted. Without a listener, it becomes a process warning. */
  error: [error: KeelError];
  /** Emitted last, also after an error or `cancel`. */
  end: [];
}

export const START_ALIASES = {
  rev: 'startRevision',
  revision: 'startRevision',
  withRev: 'startRevision',
  fromRevision: 'startRevision',
};

export const readWatchOptions = optionsOf<WatchOptions>(
  'watch',
  {
    ...RANGE_NAMES,
    startRevision: true,
    prevKv: true,
    progressNotify: true,
    filters: true,
    fragment: true,
    requireLeader: true,
    signal: true,
  },
  {
    ...RANGE_ALIASES,
    ...START_ALIASES,
    withPrevKv: 'prevKv',
    withPreviousKv: 'prevKv',
    noPut: "filters: ['noput']",
    noDelete: "filters: ['nodelete']",
    abortSignal: 'signal',
  },
);

const FILTERS = { noput: FilterType.NOPUT, nodelete: FilterType.NODELETE };

/** Limits of the queue. Beyond them the watch is cancelled on the server until the queue is consumed. */
const QUEUED_EVENTS_MAX = 10_000;
const QUEUED_BYTES_MAX = 32 * 1024 * 1024;

/**
 * A watch that survives the loss of its member. Consume it with `for await (const batch of watch)` or with listeners
 * on `batch` or `event`, not both. Events are queued up to a limit; a slow consumer catches up from the store.
 */
export class Watch extends EventEmitter<WatchEvents> implements AsyncIterable<WatchBatch> {
  readonly #mux: WatchMux;
  readonly #watcher: Watcher;
  readonly #signal: AbortSignal | undefined;
  readonly #onAbort = () => {
    this.#dropQueue();
    this.cancel();
  };
  /** Listeners run in the async context of the call that made this watch, not in that of the stream, which all share. */
  readonly #context = new AsyncResource('KeelWatch');
  #queue: CoreBatch[] = [];
  #queuedEvents = 0;
  #queuedBytes = 0;
  /** Revision of the first event that was dropped from the queue. */
  #droppedRevision: number | undefined;
  /** Revision of the event that the listeners get next, while they are given a batch. */
  #untoldRevision: number | undefined;
  /** Revisions of the event that `events` has yielded, until it is handled, and of the one after it in its batch. */
  #unhandledRevision: number | undefined;
  #followingRevision: number | undefined;
  /** Wakes the waiting iterator. */
  #wake: (() => void) | null = null;
  #iterated = false;
  #error: KeelError | null = null;
  #over = false;
  #isClosed = false;
  /** Whether a consumer has got the error, or need not. */
  #isReported = false;
  /** Length of the namespace's prefix. */
  readonly #cut: number;

  /** @internal use KeelClient.watch */
  constructor(mux: WatchMux, key: Bytes, options: WatchOptions, prefix = '') {
    super();
    options = readWatchOptions(options);
    this.#cut = prefix.length;
    this.#mux = mux;
    this.#signal = options.signal;
    const own = resolveRange(key, options);
    // A watch takes the empty key for the smallest one.
    const range = prefix === '' ? own : prefixed(prefix, { ...own, key: own.key || '\0' });
    const spec = {
      key: range.key,
      rangeEnd: range.rangeEnd,
      startRevision: options.startRevision ?? 0,
      prevKv: options.prevKv ?? false,
      progressNotify: options.progressNotify ?? false,
      fragment: options.fragment ?? true,
      filters: (options.filters ?? []).map((filter) => FILTERS[filter]),
    };
    checked(WatchCreateRequest, spec);
    const origin = new Error();
    this.#watcher = mux.watch(spec, {
      created: (revision) => this.#emit('created', revision),
      batch: (batch) => this.#arrived(batch),
      interrupted: (nextRevision) => this.#emit('interrupted', nextRevision),
      ended: (end) =>
        this.#ended(
          KeelError.fromWatchEnd(end)
            .calledAt(origin)
            .deniedTo(mux.user)
            .with({ key: nameOf(own) }),
        ),
    });
    (this as EventEmitter).on('newListener', (name: string | symbol) => {
      if (name === 'batch' || name === 'event') mux.defer(() => this.#flow());
    });
    if (options.signal?.aborted) mux.defer(this.#onAbort);
    else addAbortListener(options.signal, this.#onAbort);
  }

  /** Revision to resume from after an interruption; 0 for a watch "from now on" that is not created yet. It goes back to the first dropped batch. */
  get nextRevision(): number {
    this.#dropIfAborted();
    return this.#droppedRevision ?? this.#watcher.nextRevision;
  }

  /** @internal as `nextRevision`, but it goes back to the first revision that the loop over `events` has not marked as handled */
  get unhandledRevision(): number {
    return this.#unhandledRevision ?? this.#queuedRevision ?? this.nextRevision;
  }

  /** @internal marks the event that `events` has just yielded */
  handled(): void {
    this.#unhandledRevision = this.#followingRevision;
  }

  get #queuedRevision(): number | undefined {
    return this.#queue.find(({ events }) => events.length > 0)?.events[0]?.kv?.modRevision;
  }

  /** Resolves with the store's revision when the watch is created; rejects if it ends before. */
  created(): Promise<number> {
    if (this.#watcher.announced) return Promise.resolve(this.#watcher.createdRevision);
    if (this.#over) {
      this.#isReported = true;
      return Promise.reject(this.#error ?? KeelError.canceled(undefined));
    }
    return new Promise((resolve, reject) => {
      const onCreated = (revision: number) => {
        this.off('end', onEnd);
        resolve(revision);
      };
      const onEnd = () => {
        this.off('created', onCreated);
        this.#isReported = true;
        reject(this.#error ?? KeelError.canceled(this.#signal?.reason));
      };
      this.once('created', onCreated);
      this.once('end', onEnd);
    });
  }

  /** Asks for a progress notification, for all watches of the client. The server may ignore it. */
  requestProgress(): void {
    this.#mux.requestProgress();
  }

  /** @internal for a helper that reads its keys again after the loss of a member, and so never resumes its watch */
  cancelAtInterruption(): void {
    this.#watcher.resumes = false;
    this.once('interrupted', () => this.cancel());
  }

  /** Ends the watch. An iterator first returns the queued batches. */
  cancel(): void {
    if (this.#over) return;
    this.#mux.cancel(this.#watcher);
    this.#end();
  }

  /** Ends the watch, and drops the batches that are still queued. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#droppedRevision = this.#untoldRevision ?? this.#droppedRevision;
    this.#dropQueue();
    this.cancel();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cancel();
  }

  [Symbol.asyncIterator](): AsyncGenerator<WatchBatch, void, undefined> {
    return onReturn(this.#batches(), this.#onAbort);
  }

  async *#batches(): AsyncGenerator<WatchBatch, void, undefined> {
    for (let batch = this.#poll(); batch !== null; batch = this.#poll()) {
      if (batch === undefined) await this.#arrival();
      else yield toBatch(batch, this.#cut);
    }
  }

  /**
   * @internal yields each event, and whether it is the last of its revision; for a progress notification, the revision. It
   * converts the events one by one, since a huge batch would block the event loop.
   */
  async *events(): AsyncGenerator<[event: WatchEvent, isLast: boolean] | number, void, undefined> {
    for (let batch = this.#poll(); batch !== null; batch = this.#poll()) {
      if (batch === undefined) await this.#arrival();
      else if (batch.events.length === 0) yield batch.revision;
      const events = batch?.events ?? [];
      for (let i = 0; i < events.length; i++) {
        const event = toEvent(events[i]!, this.#cut);
        this.#unhandledRevision = event.kv.modRevision;
        this.#followingRevision = events[i + 1]?.kv?.modRevision;
        yield [event, this.#followingRevision !== event.kv.modRevision];
      }
    }
  }

  #arrival(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** @returns undefined if no batch is there yet, and null at the end. @throws KeelError of a watch that has failed */
  #poll(): CoreBatch | undefined | null {
    this.#iterated = true;
    if (this.#signal?.aborted) {
      this.#onAbort();
      return null;
    }
    const batch = this.#take();
    if (batch !== undefined) return batch;
    if (this.#error !== null) throw this.#error;
    return this.#over ? null : undefined;
  }

  #dropQueue(): void {
    this.#droppedRevision ??= this.#queuedRevision;
    this.#queue = [];
  }

  /** The signal's listener is not enough: the program's own listeners may run first, and a watch that has ended has none. */
  #dropIfAborted(): void {
    if (this.#signal?.aborted) this.#dropQueue();
  }

  get #listened(): boolean {
    return this.listenerCount('batch') > 0 || this.listenerCount('event') > 0;
  }

  #arrived(batch: CoreBatch): void {
    if (this.#queue.length === 0 && !this.#iterated && this.#listened) {
      this.#tell(toBatch(batch, this.#cut));
      return;
    }
    this.#queue.push(batch);
    this.#queuedEvents += batch.events.length;
    this.#queuedBytes += sizeOf(batch);
    if (this.#queuedEvents > QUEUED_EVENTS_MAX || this.#queuedBytes > QUEUED_BYTES_MAX) this.#mux.park(this.#watcher);
    this.#wakeUp();
  }

  #take(): CoreBatch | undefined {
    this.#dropIfAborted();
    const batch = this.#queue.shift();
    if (batch === undefined) return undefined;
    this.#queuedEvents -= batch.events.length;
    this.#queuedBytes -= sizeOf(batch);
    if (this.#queue.length === 0 && !this.#over) this.#mux.unpark(this.#watcher);
    return batch;
  }

  /** Hands the queued batches to a new listener, and an error that came before it. */
  #flow(): void {
    if (this.#iterated || !this.#listened) return;
    for (let batch = this.#take(); batch !== undefined; batch = this.#take()) this.#tell(toBatch(batch, this.#cut));
    this.#report();
    this.#warn();
  }

  #tell(batch: WatchBatch): void {
    const { events } = batch;
    if (this.listenerCount('event') > 0) this.#untoldRevision = events[0]?.kv.modRevision;
    this.#emit('batch', batch);
    for (let i = 0; i < events.length && !this.#isClosed && this.listenerCount('event') > 0; i++) {
      this.#untoldRevision = events[i + 1]?.kv.modRevision;
      this.#emit('event', events[i]!);
    }
    this.#untoldRevision = undefined;
  }

  #emit<K extends keyof WatchEvents>(name: K, ...args: WatchEvents[K]): void {
    this.#context.runInAsyncScope(() => tell<WatchEvents, K>(this, name, ...args));
  }

  #ended(error: KeelError): void {
    if (!this.#over) this.#flow();
    if (this.#over) return;
    this.#error = error;
    this.#report();
    this.#end();
    this.#warn();
  }

  /** Whether the caller has got the error as an event, or gets it from its loop. */
  get #hasToldCaller(): boolean {
    return this.#isReported || this.#iterated;
  }

  #report(): void {
    if (this.#error === null || this.#hasToldCaller || this.listenerCount('error') === 0) return;
    this.#isReported = true;
    this.#emit('error', this.#error);
  }

  #warn(): void {
    const error = this.#error;
    if (error === null || error.code === 'ERR_CANCELED' || this.#hasToldCaller || !this.#listened) return;
    this.#isReported = true;
    this.#context.runInAsyncScope(() => tellStopped<WatchEvents>(this, 'a watch', 'WARN_WATCH_FAILED', error));
  }

  #end(): void {
    if (this.#over) return;
    this.#over = true;
    removeAbortListener(this.#signal, this.#onAbort);
    this.#wakeUp();
    this.#emit('end');
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}

function sizeOf(batch: CoreBatch): number {
  let bytes = 0;
  for (const event of batch.events) {
    bytes += (event.kv?.key.length ?? 0) + (event.kv?.value.length ?? 0) + (event.prevKv?.value.length ?? 0);
  }
  return bytes;
}

function toBatch(batch: CoreBatch, cut: number): WatchBatch {
  const { clusterId, memberId, revision, raftTerm } = batch;
  const header = toHeader({ clusterId, memberId, revision, raftTerm });
  return { header, events: batch.events.map((event) => toEvent(event, cut)) };
}
