import type { Bytes } from '../messages/bytes.js';
import { allOf } from '../messages/guard.js';
import { Compare, Op } from '../messages/ops.js';
import type { Header } from '../messages/results.js';
import type { RenewedLease } from '../recipe-parts/renewed-lease.js';
import { isEmpty, keysOf, Place } from './queue-place.js';

/**
 * A place in the queues of several locks. One transaction creates all its keys, so any two callers have the same order in
 * every queue that they share, and never wait for each other. It needs a lease of its own, whose revoke deletes the keys.
 */
export class JointPlace extends Place {
  readonly #places: readonly Place[];

  constructor(session: RenewedLease, prefixes: readonly Buffer[]) {
    super(session, prefixes[0] as Buffer);
    this.#places = prefixes.map((prefix) => new Place(session, prefix));
  }

  override guard(): Compare {
    return allOf(this.#places.map((place) => place.guard()));
  }

  override async look(signal: AbortSignal): Promise<{ holds: boolean; revision: number }> {
    const seen = await Promise.all(this.#places.map((place) => place.look(signal)));
    return { holds: seen.every(({ holds }) => holds), revision: Math.min(...seen.map(({ revision }) => revision)) };
  }

  override gone(signal: AbortSignal): Promise<void> {
    return Promise.race(this.#places.map((place) => place.gone(signal)));
  }

  protected override async join(_value: Bytes | undefined, waits: boolean): Promise<Header | null> {
    const { lease } = this.session;
    const { succeeded, header, responses } = await this.send({
      compare: waits ? [Compare.missing(this.key)] : this.#places.map(({ prefix }) => isEmpty(prefix)),
      success: this.#places.map(({ key }) => Op.put(key, '', { lease })),
      // An attempt whose response was lost may have created the keys.
      failure: [Op.get(this.key)],
    });
    this.revision = succeeded ? header.revision : (keysOf(responses[0])[0]?.createRevision ?? 0);
    const held = !waits && this.revision !== 0 ? header : null;
    for (const place of this.#places) {
      place.revision = this.revision;
      place.header = held;
    }
    return held;
  }

  override async waitForOlder(signal: AbortSignal): Promise<Header> {
    const waits = this.#places.map(async (place) => (place.header = await place.waitForOlder(signal)));
    const [header] = await Promise.all(waits);
    return header as Header;
  }
}
