import type { Event, KeyValue, WatchResponse } from '../../../base/wire/index.js';
import { EventType } from '../../../base/wire/index.js';
import type { Ledger, Write } from './ledger.js';
import { noteRevision } from './ledger.js';
import type { Resource } from './resource.js';

/** Checks one watch of one resource: it has to get every write once and in order, with the value that the write replaced. */
export class Watcher {
  isCreated = false;
  /** The revision of the last event, or the one after which the watch begins. */
  revision: number;
  readonly #name: string;
  readonly #resource: Resource;
  readonly #ledger: Ledger;
  readonly #onEvent: (lagMs: number) => void;
  readonly #received = new Set<Write>();

  /** @param onEvent gets the time from sending each write to receiving its event */
  constructor(
    endpoint: string,
    resource: Resource,
    revision: number,
    ledger: Ledger,
    onEvent: (lagMs: number) => void,
  ) {
    this.#name = `the watch of ${resource.name} at ${endpoint}`;
    this.#resource = resource;
    this.revision = revision;
    this.#ledger = ledger;
    this.#onEvent = onEvent;
  }

  /** @throws if the watch was canceled or an event is wrong */
  receive({ created, canceled, cancelReason, compactRevision, events }: WatchResponse): void {
    if (compactRevision > 0) throw this.#fault(`was canceled: another client has compacted to ${compactRevision}`);
    if (canceled) throw this.#fault(`was canceled: ${cancelReason}`);
    this.isCreated ||= created;
    const now = performance.now();
    for (const event of events) {
      const write = this.#check(event);
      this.#received.add(write);
      this.revision = write.revision;
      this.#onEvent(now - write.dueAt);
    }
  }

  /** @throws if an acknowledged write has had no event */
  checkComplete(): void {
    const missed = this.#resource.measured.find((write) => !this.#received.has(write));
    if (missed) throw this.#fault(`got no event for the write of ${missed.key} at revision ${missed.revision}`);
  }

  /** Whether the watch has had the event of the resource's last write. Call it only when all writes are acknowledged. */
  hasEnded(): boolean {
    return this.#resource.measured.every((write) => write.revision <= this.revision);
  }

  #check({ type, kv, prevKv }: Event): Write {
    if (kv === null) throw this.#fault('got an event without a key');
    const write = type === EventType.PUT ? this.#ledger.find(kv) : undefined;
    if (write === undefined) throw this.#fault(`got a change that the benchmark has not made: ${placeOf(kv)}`);
    if (!kv.key.startsWith(this.#resource.prefix)) throw this.#fault(`got an event outside its range: ${placeOf(kv)}`);
    if (this.#received.has(write)) throw this.#fault(`got an event twice: ${placeOf(kv)}`);
    if (kv.modRevision <= this.revision)
      throw this.#fault(`got an event out of order: ${placeOf(kv)}, after revision ${this.revision}`);
    noteRevision(write, kv.modRevision);
    if (!this.#isRowOf(prevKv, write.previous))
      throw this.#fault(`got ${prevKv === null ? 'no' : 'a wrong'} previous value for ${placeOf(kv)}`);
    return write;
  }

  #isRowOf(kv: KeyValue | null, write: Write | null): boolean {
    if (kv === null) return write === null;
    return this.#ledger.find(kv) === write && kv.modRevision === write.revision;
  }

  #fault(what: string): Error {
    return new Error(`${this.#name} ${what}`);
  }
}

const placeOf = ({ key, modRevision }: KeyValue): string => `${key} at revision ${modRevision}`;
