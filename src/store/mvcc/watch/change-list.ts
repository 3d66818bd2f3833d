import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';
import type { Keyspace } from '../keyspace.js';
import type { Changes } from './change.js';
import { EventSlabs, RecordedChange } from './change.js';

/** Shared; must not be changed. */
const NO_CHANGES: RecordedChange[] = [];

/** Records the changes of the open transaction for watchers, unless they are too large to be held at once. */
export class ChangeList {
  /** It is null if the changes are not recorded. Watchers then read them from the history. */
  #changes: RecordedChange[] | null = null;
  /** Separate slabs for the events. The event log keeps the events alive, and would also keep any short-lived buffers in the same slab. */
  readonly #slabs = new EventSlabs();
  readonly #bytesMax: number;
  readonly #wantsPrevious: (key: string) => boolean;
  #bytes = 0;

  /** @param bytesMax bound of the changes with their previous rows; a single change may exceed it */
  constructor(bytesMax: number, wantsPrevious: (key: string) => boolean) {
    this.#bytesMax = bytesMax;
    this.#wantsPrevious = wantsPrevious;
  }

  get isRecording(): boolean {
    return this.#changes !== null;
  }

  /** Ends the transaction. */
  take(): Changes {
    const changes = this.#changes;
    this.#changes = null;
    return changes;
  }

  begin(isWatched: boolean): void {
    this.#changes = isWatched ? NO_CHANGES : null;
    this.#bytes = 0;
  }

  /**
   * Adds a change, before the cache has dropped the previous row.
   * @param kv the KeyValue of its event, which is copied
   * @returns whether a watcher wants the key's previous rows
   */
  add(space: Keyspace, key: string, made: KeyChange, kv: Buffer, previous: State | null): boolean {
    if (this.#changes === null) return false;
    const change = new RecordedChange(key, made, previous, this.#slabs);
    const isWanted = previous !== null && this.#wantsPrevious(key);
    const previousRow = isWanted ? space.rowInMemory(previous.main, previous.sub) : null;
    change.encode(kv, previousRow);
    change.lacksPrevious = isWanted && previousRow === null;
    this.#bytes += change.bytes + change.lackingBytes;
    // Start with an array of one: the event log keeps it, most transactions have one change, and V8 reserves 17 slots at the first push.
    if (this.#changes.length === 0) this.#changes = [change];
    else if (this.#bytes > this.#bytesMax) this.#changes = null;
    else this.#changes.push(change);
    return isWanted;
  }
}
