import { RingBuffer } from '../../../base/util/ring-buffer.js';
import type { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Change, Changes } from './change.js';
import { bytesOfChanges, fetchPrevious } from './change.js';

interface Applied {
  readonly main: number;
  readonly changes: Changes;
  /** Compact revision at the apply. A later compaction takes nothing from watchers that keep up. */
  readonly compactRev: number;
  readonly bytes: number;
}

export interface LiveReceiver {
  /** Takes the next revision. Its changes have the previous rows that were wanted at its apply. */
  sendLive(main: number, changes: Changes, compactRev: number): void;
  /** Called after a fetch, when the revisions that waited for it were passed on. */
  fetched(): void;
  failed(err: BackendError): void;
}

/**
 * Applied revisions on their way to the synced watchers. Most pass at once. One whose previous rows are not in memory waits
 * for them, and all later ones wait behind it, so the apply never waits for the disk.
 */
export class LiveQueue {
  readonly #space: Keyspace;
  readonly #receiver: LiveReceiver;
  readonly #pieceBytes: number;
  readonly #waiting = new RingBuffer<Applied>();
  #bytes = 0;
  #isFetching = false;

  constructor(space: Keyspace, receiver: LiveReceiver, pieceBytes: number) {
    this.#space = space;
    this.#receiver = receiver;
    this.#pieceBytes = pieceBytes;
  }

  /** Memory of the waiting revisions, without the one piece of previous rows that is being fetched. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  push(main: number, changes: Changes): void {
    const { compactRev } = this.#space;
    if (this.isEmpty && isComplete(changes)) return this.#receiver.sendLive(main, changes, compactRev);
    const bytes = bytesOfChanges(changes);
    this.#waiting.push({ main, changes, compactRev, bytes });
    this.#bytes += bytes;
  }

  /** Fetches what the first revisions lack. The owner calls it after the applies of a turn, so that they share one fetch. */
  fetch(): void {
    if (this.#isFetching || this.isEmpty) return;
    const lacking: Change[] = [];
    for (let i = 0, bytes = 0; i < this.#waiting.length && bytes < this.#pieceBytes; i++) {
      for (const change of this.#waiting.at(i).changes ?? []) {
        bytes += change.lackingBytes;
        if (change.lacksPrevious) lacking.push(change);
      }
    }
    this.#isFetching = true;
    fetchPrevious(this.#space, lacking, (err) => {
      this.#isFetching = false;
      // The queue was cleared, and the store may be closed.
      if (this.isEmpty) return;
      if (err !== null) return this.#receiver.failed(err);
      for (
        let next = this.#waiting.peek();
        next !== undefined && isComplete(next.changes);
        next = this.#waiting.peek()
      ) {
        this.#waiting.shift();
        this.#bytes -= next.bytes;
        this.#receiver.sendLive(next.main, next.changes, next.compactRev);
      }
      this.fetch();
      this.#receiver.fetched();
    });
  }

  /** Drops the waiting revisions. */
  clear(): void {
    this.#waiting.clear();
    this.#bytes = 0;
  }
}

function isComplete(changes: Changes): boolean {
  if (changes !== null) for (const change of changes) if (change.lacksPrevious) return false;
  return true;
}
