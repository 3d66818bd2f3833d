import type { KeyValue } from '../../../base/wire/index.js';
import { WatchCreateRequest } from '../../../base/wire/index.js';
import type { WatchPart, WatchStream } from '../../mvcc/index.js';
import type { ServerError } from '../../server/index.js';
import type { StreamCall } from '../call.js';
import type { Status } from '../errors.js';
import { StreamAccess } from '../streaming/stream-access.js';
import { KeyRequests, prefixOf } from './keys-in-order.js';
import type { StreamContext } from './route.js';

/** Receives the store's revision, and the key or null. */
type Found = (revision: number, kv: KeyValue | null) => void;

export interface QueueReaderOwner {
  /** Called when the member has rejected a read. */
  failed(status: Status): void;
  /** Called when the caller has lost its access to the queue for good. */
  lostAccess(err: ServerError): void;
}

/**
 * Follows the keys of a lock or an election for an open call, by one read or one watch at a time. While the caller may not read them, the
 * watch is paused and a rejected read waits.
 */
export class QueueReader {
  readonly #call: StreamCall;
  readonly #context: StreamContext;
  readonly #name: string;
  readonly #owner: QueueReaderOwner;
  readonly #access: StreamAccess<string>;
  #watch: WatchStream | null = null;
  /** Continues the call once its access is back. */
  #continuation: (() => void) | null = null;
  #isPaused = false;
  #isClosed = false;

  constructor(call: StreamCall, context: StreamContext, name: string, owner: QueueReaderOwner) {
    this.#call = call;
    this.#context = context;
    this.#name = name;
    this.#owner = owner;
    const { key, rangeEnd } = prefixOf(name);
    this.#access = new StreamAccess(call, context, {
      all: () => [name],
      refusalOf: () => call.member.guard.refusalToRead(call, key, rangeEnd),
      setPaused: (_, isPaused) => this.#setPaused(isPaused),
      end: (_, err) => owner.lostAccess(err),
    });
  }

  get(key: string, next: Found): void {
    this.#read((requests, found) => requests.get(key, found), next);
  }

  /** Finds the oldest key. */
  first(next: Found): void {
    this.#read((requests, found) => requests.first(this.#name, found), next);
  }

  /** Finds the newest key that was created up to `createRevisionMax`. */
  lastBefore(createRevisionMax: number, next: Found): void {
    this.#read((requests, found) => requests.lastBefore(this.#name, createRevisionMax, found), next);
  }

  /**
   * Watches until the listener calls `leave`.
   * @param listener receives the events, and the cancellation by a compaction. It returns false to stop the events until `resume`.
   */
  watch(
    range: { key: string; rangeEnd: string },
    startRevision: number,
    listener: (part: WatchPart, leave: (next: () => void) => void) => boolean,
  ): void {
    let hasLeft = false;
    // The close is deferred, since the store is in the middle of sending.
    const leave = (next: () => void): void => {
      hasLeft = true;
      this.#context.defer(() => {
        watch.close();
        this.#whenPermitted(next);
      });
    };
    const send = (part: WatchPart): boolean => part.created || hasLeft || listener(part, leave);
    const watch = this.#call.member.watch.openStream({ send }, {});
    this.#watch = watch;
    watch.create({ ...WatchCreateRequest.make(), ...range, startRevision });
  }

  resume(): void {
    this.#watch?.resume();
  }

  close(): void {
    this.#isClosed = true;
    this.#access.close();
    this.#watch?.close();
  }

  #read(ask: (requests: KeyRequests, found: Found) => void, next: Found): void {
    const refuse = (status: Status): void => {
      if (this.#isPaused) this.#whenPermitted(() => this.#read(ask, next));
      else this.#owner.failed(status);
    };
    ask(new KeyRequests(this.#call.member, this.#call, refuse), (revision, kv) => {
      this.#access.keepLogin();
      this.#whenPermitted(() => next(revision, kv));
    });
  }

  #whenPermitted(go: () => void): void {
    if (this.#isPaused) this.#continuation = go;
    else if (!this.#isClosed) go();
  }

  #setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    for (const watcher of this.#watch?.watchers.values() ?? []) this.#watch?.setPaused(watcher, isPaused);
    const go = this.#continuation;
    if (isPaused || go === null) return;
    this.#continuation = null;
    // This runs within an apply, where no request may start.
    this.#context.defer(() => this.#whenPermitted(go));
  }
}
