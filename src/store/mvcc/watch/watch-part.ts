import type { WatchId } from '../../../base/wire/watch.js';
import type { WatchPart, WatchSink } from '../types.js';

const NO_EVENTS: readonly Buffer[] = [];

export function createdPart(watchId: WatchId, revision: number): WatchPart {
  return makePart(watchId, revision, true, false, 0, '', false, NO_EVENTS);
}

/** Answer to a refused create: created and cancelled at once, with id -1. */
export function refusedPart(revision: number, reason: string): WatchPart {
  return makePart(-1, revision, true, true, 0, reason, false, NO_EVENTS);
}

export function canceledPart(watchId: WatchId, revision: number, reason = ''): WatchPart {
  return makePart(watchId, revision, false, true, 0, reason, false, NO_EVENTS);
}

/** Cancellation by a compaction. Its header has no revision, as in etcd. */
export function compactedPart(watchId: WatchId, compactRevision: number): WatchPart {
  return makePart(watchId, 0, false, true, compactRevision, '', false, NO_EVENTS);
}

export function progressPart(watchId: WatchId, revision: number): WatchPart {
  return makePart(watchId, revision, false, false, 0, '', false, NO_EVENTS);
}

export function eventsPart(
  watchId: WatchId,
  revision: number,
  events: readonly Buffer[],
  eventBytes: number,
  fragment: boolean,
): WatchPart {
  return makePart(watchId, revision, false, false, 0, '', fragment, events, eventBytes);
}

/**
 * Sends events in parts below `bytesMax`. All parts but the last are marked as fragments. None is empty, and an event
 * that is too big goes alone.
 * @returns false if the sink is full
 */
export function sendFragments(
  sink: WatchSink,
  watchId: WatchId,
  revision: number,
  events: readonly Buffer[],
  bytesMax: number,
): boolean {
  let room = true;
  let start = 0;
  let size = ENVELOPE_BYTES;
  for (let i = 0; i < events.length; i++) {
    const bytes = (events[i] as Buffer).length;
    if (i > start && size + bytes >= bytesMax) {
      room = sink.send(eventsPart(watchId, revision, events.slice(start, i), size - ENVELOPE_BYTES, true)) && room;
      start = i;
      size = ENVELOPE_BYTES;
    }
    size += bytes;
  }
  const rest = start === 0 ? events : events.slice(start);
  return sink.send(eventsPart(watchId, revision, rest, size - ENVELOPE_BYTES, false)) && room;
}

/** Upper bound for header, watch id and flags of a response. */
export const ENVELOPE_BYTES = 64;

function makePart(
  watchId: WatchId,
  revision: number,
  created: boolean,
  canceled: boolean,
  compactRevision: number,
  cancelReason: string,
  fragment: boolean,
  events: readonly Buffer[],
  eventBytes = 0,
): WatchPart {
  return {
    watchId,
    revision,
    created,
    canceled,
    compactRevision,
    cancelReason,
    fragment,
    events,
    eventBytes,
    large: null,
  };
}
