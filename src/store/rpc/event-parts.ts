import type { Timers } from '../../base/util/env.js';

/** Mean size below which events are joined. A stream's queue needs more memory and time for such an event than a copy does. */
const SMALL_EVENT_BYTES = 512;

/** The joins of this turn, by their first event. */
const joins = new WeakMap<Buffer, { readonly events: readonly Buffer[]; readonly parts: readonly Buffer[] }>();

/**
 * Returns the buffers in which streams queue the events of a response. All streams that get the same events in one turn share them.
 * @param bytes of all events together
 */
export function partsOf(events: readonly Buffer[], bytes: number, timers: Pick<Timers, 'defer'>): readonly Buffer[] {
  const [first] = events;
  if (first === undefined || events.length === 1 || bytes >= events.length * SMALL_EVENT_BYTES) return events;
  const known = joins.get(first);
  if (known?.events.length === events.length && known.events.every((event, i) => event === events[i]))
    return known.parts;
  if (known === undefined) timers.defer(() => joins.delete(first));
  const parts = [Buffer.concat(events, bytes)];
  joins.set(first, { events: [...events], parts });
  return parts;
}
