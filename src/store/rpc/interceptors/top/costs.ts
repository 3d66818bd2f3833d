import type { CostKind } from '../../../../base/store/cost-meter.js';

/**
 * The CPU time that `keelctl top` assumes for each kind of operation, in nanoseconds. A clock could not measure it: calls share
 * their turns, and much of the work runs in other threads and on other members. Only the ratios matter. `npm run suite -- top`
 * compares them with measured CPU time.
 */

export const NANOS = {
  /** A small call, or a request on a stream, that shares its turn and system calls with no other. It is the unit of a row's `load`. */
  call: 100_000,
  /** A small call that is handled in a batch with other calls. */
  batchedCall: 15_000,
  /** A response on a stream. */
  response: 5000,
  byte: 3,
  /** A byte that is compressed, or turned into JSON. */
  recodedByte: 20,
};

export const COST_NANOS: Readonly<Record<CostKind, number>> = {
  connection: 600_000,
  'hash-round': 70_000,
  'index-walk': 10_000,
  'index-step': 60,
  'key-counted': 0,
  'key-read': 400,
  'key-sorted': 100,
  'row-fetched': 800,
  'disk-read': 40_000,
  'row-loaded': 8000,
  'byte-loaded': 5,
  'entry-logged': 15_000,
  'byte-logged': 20,
  'key-applied': 500,
  'key-changed': 5000,
  compaction: 5_000_000,
  'key-compacted': 100,
  'row-compacted': 4000,
  'byte-compacted': 30,
  'replay-read': 400_000,
  'event-replayed': 400,
  'event-sent': 300,
};

/** Whether every member does this work, although only the member that received the call counts it. */
export function isReplicated(kind: CostKind): boolean {
  switch (kind) {
    case 'entry-logged':
    case 'byte-logged':
    case 'key-applied':
    case 'key-changed':
    case 'compaction':
    case 'key-compacted':
    case 'row-compacted':
    case 'byte-compacted':
      return true;
    default:
      return false;
  }
}

/** Whether this work shows in a row's `keysRead`. */
export function readsKeys(kind: CostKind): boolean {
  return kind === 'key-read' || kind === 'key-counted';
}

export function nanosToSend(bytes: number, { isRecoded }: { readonly isRecoded: boolean }): number {
  return bytes * (isRecoded ? NANOS.recodedByte : NANOS.byte);
}
