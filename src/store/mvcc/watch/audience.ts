import { sumOf } from '../read/piece.js';
import type { Change } from './change.js';
import type { Watcher } from './watcher.js';

/** Events for one response, and the revision of the first. */
export interface Unsent {
  readonly events: readonly Buffer[];
  readonly bytes: number;
  readonly first: number;
}

/**
 * Watchers of a round that differ only in their cursors. Each event is matched and queued once for all of them, so a
 * round's work and memory do not grow with their number.
 */
export class Audience {
  readonly key: string;
  readonly end: string | undefined;
  readonly prevKv: boolean;
  /** Its watchers, each with the cursor at which it joined. */
  readonly members = new Map<Watcher, number>();
  /** Bytes of the queued events, the number of their revisions, and the last of these. */
  bytes = 0;
  revisions = 0;
  last = 0;
  readonly #noPut: boolean;
  readonly #noDelete: boolean;
  #from = Number.POSITIVE_INFINITY;
  #events: Buffer[] = [];
  /** Revision of each queued event. */
  #mains: number[] = [];

  static of(watchers: readonly Watcher[]): Map<Watcher, Audience> {
    const byFilter = new Map<string, Audience>();
    const byWatcher = new Map<Watcher, Audience>();
    for (const watcher of watchers) {
      const filter = JSON.stringify([watcher.key, watcher.end, watcher.prevKv, watcher.noPut, watcher.noDelete]);
      const audience = byFilter.get(filter) ?? new Audience(watcher);
      audience.members.set(watcher, watcher.next);
      audience.#from = Math.min(audience.#from, watcher.next);
      byFilter.set(filter, audience);
      byWatcher.set(watcher, audience);
    }
    return byWatcher;
  }

  private constructor({ key, end, prevKv, noPut, noDelete }: Watcher) {
    this.key = key;
    this.end = end;
    this.prevKv = prevKv;
    this.#noPut = noPut;
    this.#noDelete = noDelete;
  }

  wants(change: Pick<Change, 'main' | 'isDelete'>): boolean {
    return change.main >= this.#from && !(change.isDelete ? this.#noDelete : this.#noPut);
  }

  push(main: number, event: Buffer): void {
    if (main !== this.last) this.revisions++;
    this.last = main;
    this.bytes += event.length;
    this.#events.push(event);
    this.#mains.push(main);
  }

  /** Empties the queue. @returns the events of each member that has some; most members get the very same list */
  take(): [Watcher, Unsent][] {
    const [events, mains] = [this.#events, this.#mains];
    const byStart = new Map<number, Unsent>([[0, { events, bytes: this.bytes, first: mains[0] as number }]]);
    const taken: [Watcher, Unsent][] = [];
    for (const [watcher, from] of this.members) {
      if (from > this.last) continue;
      const start = mains.findIndex((main) => main >= from);
      if (!byStart.has(start)) {
        const tail = events.slice(start);
        byStart.set(start, { events: tail, bytes: sumOf(tail, ({ length }) => length), first: mains[start] as number });
      }
      taken.push([watcher, byStart.get(start) as Unsent]);
    }
    [this.#events, this.#mains] = [[], []];
    this.bytes = this.revisions = this.last = 0;
    return taken;
  }
}
