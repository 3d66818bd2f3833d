/**
 * The CPU time that `keelctl top` assumes for each piece of work, in nanoseconds. A clock could not tell it: calls share their turns,
 * and much of the work runs in other threads and on other members. Only the ratios matter. `npm run test:top` holds them against
 * measured CPU time.
 */
import type { WorkKind } from '../../mvcc/index.js';

export const NANOS = {
  /** A small call, or a request on a stream. It is the unit of a row's `load`. */
  call: 40_000,
  login: 4_000_000,
  /** A response on a stream. */
  response: 4000,
  byte: 1,
  /** A byte that is compressed, or turned into JSON. */
  recodedByte: 15,
};

export const WORK_NANOS: Readonly<Record<WorkKind, number>> = {
  'index-step': 30,
  'key-counted': 0,
  'key-read': 200,
  'key-sorted': 200,
  'row-fetched': 200,
  'row-loaded': 2000,
  'byte-loaded': 2,
  'entry-logged': 20_000,
  'byte-logged': 8,
  'key-applied': 300,
  'key-changed': 4000,
  'key-compacted': 200,
  'event-replayed': 200,
  'event-sent': 100,
};

/** Whether every member does this work, although only the member of the call counts it. */
export function isReplicated(kind: WorkKind): boolean {
  switch (kind) {
    case 'entry-logged':
    case 'byte-logged':
    case 'key-applied':
    case 'key-changed':
    case 'key-compacted':
      return true;
    default:
      return false;
  }
}

/** Whether this work shows in a row's `keysRead`. */
export function readsKeys(kind: WorkKind): boolean {
  return kind === 'key-read' || kind === 'key-counted';
}

export function nanosToSend(bytes: number, { isRecoded }: { readonly isRecoded: boolean }): number {
  return bytes * (isRecoded ? NANOS.recodedByte : NANOS.byte);
}
