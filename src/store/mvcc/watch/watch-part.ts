import type { WatchId } from '../../../base/wire/watch.js';
import type { LargeRows, WatchPart } from '../types.js';

/** Upper bound for header, watch id and flags of a response. */
export const ENVELOPE_BYTES = 64;

const NO_EVENTS: readonly Buffer[] = [];

export function eventsPart(watchId: WatchId, revision: number, events: readonly Buffer[], bytes: number): WatchPart {
  return {
    watchId,
    revision,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    events,
    eventBytes: bytes,
    large: null,
  };
}

export function progressPart(watchId: WatchId, revision: number): WatchPart {
  return eventsPart(watchId, revision, NO_EVENTS, 0);
}

export function createdPart(watchId: WatchId, revision: number): WatchPart {
  return { ...progressPart(watchId, revision), created: true };
}

export function canceledPart(watchId: WatchId, revision: number, cancelReason = ''): WatchPart {
  return { ...progressPart(watchId, revision), canceled: true, cancelReason };
}

/** Response to a refused create: created and cancelled at once, with id -1. */
export function refusedPart(revision: number, reason: string): WatchPart {
  return { ...canceledPart(-1, revision, reason), created: true };
}

/** Cancellation by a compaction. Its header has no revision, as in etcd. */
export function compactedPart(watchId: WatchId, compactRevision: number): WatchPart {
  return { ...canceledPart(watchId, 0), compactRevision };
}

export function largePart(
  watchId: WatchId,
  revision: number,
  large: LargeRows,
  { fragment }: { readonly fragment: boolean },
): WatchPart {
  return { ...progressPart(watchId, revision), large, fragment };
}

/**
 * Sends events in parts below `bytesMax`. All parts but the last are marked as fragments. None is empty, and an event
 * that is too big goes alone (W11).
 */
export function sendFragments(
  stream: { send(part: WatchPart): void },
  watchId: WatchId,
  revision: number,
  events: readonly Buffer[],
  bytesMax: number,
): void {
  let start = 0;
  let bytes = 0;
  for (const [i, { length }] of events.entries()) {
    if (i > start && ENVELOPE_BYTES + bytes + length >= bytesMax) {
      stream.send({ ...eventsPart(watchId, revision, events.slice(start, i), bytes), fragment: true });
      start = i;
      bytes = 0;
    }
    bytes += length;
  }
  stream.send(eventsPart(watchId, revision, events.slice(start), bytes));
}
