import type { Compare } from '../messages/ops.js';
import type { KeyValue } from '../messages/results.js';
import { scan } from '../recipe-parts/scan.js';
import { hasCode } from '../recipe-parts/waits.js';
import type { QueueKind } from './queue-keys.js';
import { isQueueKey } from './queue-keys.js';
import type { Position } from './queue-place.js';
import { Place } from './queue-place.js';

/**
 * A place of a job with `rerunAfterCrash`. It is in the queue of the lock with the job's name.
 * Unlike a lock, it passes other keys below that name, such as the claim of the job `name/weekly`.
 */
export class JobPlace extends Place {
  override readonly kind: QueueKind = 'job';
  #hasPassedKeys = false;

  /** No comparison can tell the keys that were passed from those that a restore brings back. `look` can. */
  override guard(): Compare {
    return this.#hasPassedKeys ? this.isOurs() : super.guard();
  }

  override async look(signal: AbortSignal): Promise<{ holds: boolean; revision: number }> {
    if (!this.#hasPassedKeys) return await super.look(signal);
    const { header, own, older } = await this.position(signal);
    return { holds: own?.createRevision === this.revision && older === undefined, revision: header.revision };
  }

  override async holders(signal: AbortSignal): Promise<KeyValue[]> {
    const oldest = await super.holders(signal);
    if (oldest.every((kv) => isQueueKey(this.prefix, kv))) return oldest;
    return (await this.#queue(0, signal)).slice(0, 1);
  }

  protected override async position(signal: AbortSignal): Promise<Position> {
    const seen = await super.position(signal, false);
    if (seen.older === undefined || isQueueKey(this.prefix, seen.older)) return seen;
    this.#hasPassedKeys = true;
    try {
      const queue = await this.#queue(seen.header.revision, signal);
      return { ...seen, older: queue.findLast(({ createRevision }) => createRevision < this.revision) };
    } catch (err) {
      if (!hasCode(err, 'ERR_COMPACTED') && !hasCode(err, 'ERR_FUTURE_REV')) throw err;
      return await this.position(signal);
    }
  }

  /** Reads the keys of the callers, the oldest first. */
  async #queue(revision: number, signal: AbortSignal): Promise<KeyValue[]> {
    const queue: KeyValue[] = [];
    for await (const kv of scan(this.session.client, this.prefix, { revision, signal }, (kv) => kv)) {
      if (isQueueKey(this.prefix, kv)) queue.push(kv);
    }
    return queue.sort((a, b) => a.createRevision - b.createRevision);
  }
}
