import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Change, Changes } from './change.js';
import { bytesOfChanges, completeChanges } from './change.js';

interface Applied {
  readonly main: number;
  readonly changes: Changes;
  readonly bytes: number;
}

export interface LiveReceiver {
  /** Takes the next revision. Its changes have the previous rows that were wanted at its apply. */
  sendLive(main: number, changes: Changes): void;
  /** Called after a fetch, once the revisions that waited for the fetch have been passed to `sendLive`. */
  fetched(): void;
  failed(err: BackendError): void;
}

/**
 * Applied revisions on their way to the live watchers. Most revisions are sent at once. A revision whose previous rows are not in memory
 * waits for them, and all later revisions wait behind it, so the apply never waits for the disk.
 */
export class LiveQueue {
  readonly #space: Keyspace;
  readonly #receiver: LiveReceiver;
  readonly #fetchBytes: number;
  readonly #waiting = new RingBuffer<Applied>();
  #bytes = 0;
  #isFetching = false;

  /** @param fetchBytes memory for the previous rows of one fetch. A fetch may exceed it to complete its last revision */
  constructor(space: Keyspace, receiver: LiveReceiver, fetchBytes: number) {
    this.#space = space;
    this.#receiver = receiver;
    this.#fetchBytes = fetchBytes;
  }

  /** Memory of the waiting revisions, without the previous rows that are being fetched. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  push(main: number, changes: Changes): void {
    if (this.isEmpty && isComplete(changes)) return this.#receiver.sendLive(main, changes);
    const bytes = bytesOfChanges(changes);
    this.#waiting.push({ main, changes, bytes });
    this.#bytes += bytes;
  }

  /** Fetches the previous rows that the oldest revisions lack. The owner calls it after a turn's applies, so they share one fetch. */
  fetch(): void {
    if (this.#isFetching || this.isEmpty) return;
    const lacking: Change[] = [];
    for (let i = 0, bytes = 0; i < this.#waiting.length && bytes < this.#fetchBytes; i++) {
      for (const change of this.#waiting.at(i).changes ?? []) {
        bytes += change.lackingBytes;
        if (change.lacksPrevious) lacking.push(change);
      }
    }
    this.#isFetching = true;
    completeChanges(lacking, this.#space, this.#space.backend, (err) => {
      this.#isFetching = false;
      // Ignore the result if the queue was cleared during the fetch: the store may be closed.
      if (this.isEmpty) return;
      if (err !== null) return this.#receiver.failed(err);
      this.#passOn();
      this.fetch();
      this.#receiver.fetched();
    });
  }

  #passOn(): void {
    while (!this.isEmpty && isComplete(this.#waiting.at(0).changes)) {
      const { main, changes, bytes } = this.#waiting.shift() as Applied;
      this.#bytes -= bytes;
      this.#receiver.sendLive(main, changes);
    }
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
