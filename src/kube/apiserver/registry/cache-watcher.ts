import { expired } from '../../api/api-error.js';
import { storageReadError } from '../../api/unreadable.js';
import type { EncodedObject } from './encoded-object.js';
import type { CacheEvent, EventRing } from './event-ring.js';
import type { ObjectFilter, StoreEvent, StoreWatch, WatchSink } from './object-store.js';
import { ChangeEvent } from './object-store.js';
import { tooOldResourceVersion } from './store-error.js';

/** Events that a watcher delivers in one turn of the event loop, before others get theirs. */
const TURN_EVENTS = 200;

/** Filter of one watch on a prefix's events. */
export interface WatcherSpec {
  readonly namespace: string;
  readonly name: string | undefined;
  readonly filter: ObjectFilter | undefined;
  readonly bookmarks: boolean;
  readonly placeholders: boolean;
}

/** Objects to deliver before the first change. */
export interface InitialState {
  readonly objects: readonly EncodedObject[];
  readonly revision: number;
  /** Send a marked bookmark after the last object. */
  readonly mark: boolean;
}

/** Part of the WatchCache that a watcher uses. */
export interface WatcherHost {
  readonly ring: EventRing;
  /** Revision of the cache: all events up to it have been pushed to the ring. */
  readonly revision: number;
  /** Whether the ring has had its last event. */
  readonly closed: boolean;
  /** Says why an object cannot be read now, if that is so. */
  problemAt(namespace: string, name: string): string | undefined;
  bookmark(revision: number, initialEventsEnd: boolean): StoreEvent;
  gone(watcher: CacheWatcher): void;
}

/**
 * API watch of a prefix. It has no queue, only a position in the ring, which moves when its sink accepts events. A sink
 * that is slower than the ring forgets is ended with 410, like a watch that starts too late.
 */
export class CacheWatcher implements StoreWatch {
  readonly spec: WatcherSpec;
  readonly #host: WatcherHost;
  readonly #sink: WatchSink;
  /** Delivered before events of the ring; null when done. */
  #initial: InitialState | null;
  #initialGiven = 0;
  /** Number of the next event. */
  #next: number;
  /** Revision of the last event delivered, for the text of a 410. */
  #revision: number;
  #paused = false;
  #pumping = false;
  #turn: NodeJS.Immediate | null = null;
  #over = false;

  constructor(host: WatcherHost, spec: WatcherSpec, sink: WatchSink, next: number, revision: number) {
    this.spec = spec;
    this.#host = host;
    this.#sink = sink;
    this.#initial = null;
    this.#next = next;
    this.#revision = revision;
  }

  /** Sets the initial state. Call before the first pump. */
  beginWith(initial: InitialState): void {
    this.#initial = initial;
  }

  resume(): void {
    if (this.#over || !this.#paused) return;
    this.#paused = false;
    this.pump();
  }

  stop(): void {
    if (this.#over) return;
    this.#finish();
  }

  end(error: Error | null): void {
    if (this.#over) return;
    this.#finish();
    this.#sink.end(error);
  }

  /** Sends a bookmark if the watch wants them and has no event pending. */
  bookmark(): void {
    if (!this.spec.bookmarks || this.#over || this.#paused || this.#pumping || this.#initial !== null) return;
    if (this.#next < this.#host.ring.end) return;
    this.#send(this.#host.bookmark(this.#host.revision, false));
  }

  /** Ends the watch if its next event has left the ring, also while its sink is paused. */
  checkPlace(): void {
    if (this.#over || this.#next >= this.#host.ring.first) return;
    this.end(tooOldResourceVersion(this.#revision, this.#host.ring.oldest));
  }

  /** Delivers pending events, at most TURN_EVENTS at once. */
  pump(): void {
    if (this.#pumping || this.#turn !== null) return;
    this.#pumping = true;
    try {
      this.#deliver();
    } catch (err) {
      // The caller feeds all other watches of the prefix too.
      this.end(err as Error);
    }
    this.#pumping = false;
  }

  #deliver(): void {
    let left = TURN_EVENTS;
    while (!this.#over && !this.#paused) {
      if (left-- === 0) {
        this.#turn = setImmediate(() => {
          this.#turn = null;
          this.pump();
        });
        break;
      }
      if (this.#initial !== null) this.#sendInitial(this.#initial);
      else if (this.#next < this.#host.ring.first) this.checkPlace();
      else if (this.#next < this.#host.ring.end) this.#sendEvent(this.#host.ring.at(this.#next++));
      else if (this.#host.closed) this.end(null);
      else break;
    }
  }

  #sendInitial(initial: InitialState): void {
    const object = initial.objects[this.#initialGiven++];
    if (object !== undefined) {
      this.#send(new ChangeEvent('ADDED', object));
      return;
    }
    this.#initial = null;
    this.#revision = initial.revision;
    if (initial.mark) this.#send(this.#host.bookmark(initial.revision, true));
  }

  #sendEvent(event: CacheEvent): void {
    const { namespace, name, filter } = this.spec;
    if (namespace !== '' && event.namespace !== namespace) return;
    if (name !== undefined && event.objectName !== name) return;
    const before = event.previous !== null && (filter === undefined || filter(event.previous));
    const after = event.object !== null && (filter === undefined || filter(event.object));
    if (!before && !after) return;
    const isUnknown = event.previous?.problem !== undefined || event.object?.problem !== undefined;
    if (isUnknown && !this.spec.placeholders) return this.end(this.#unreadable(event));
    this.#revision = event.revision;
    this.#send(!after ? event.deleted : before ? event.modified : event.added);
  }

  /** Once the object is readable or removed, 410 makes the client list again. A 500 would recur at each retry. */
  #unreadable({ namespace, objectName }: CacheEvent): Error {
    const problem = this.#host.problemAt(namespace, objectName);
    if (problem !== undefined) return storageReadError(problem);
    return expired(`too old resource version: ${this.#revision} (a version of "${objectName}" could not be read)`);
  }

  #send(event: StoreEvent): void {
    if (!this.#sink.event(event)) this.#paused = true;
  }

  #finish(): void {
    this.#over = true;
    if (this.#turn !== null) clearImmediate(this.#turn);
    this.#turn = null;
    this.#initial = null;
    this.#host.gone(this);
  }
}
