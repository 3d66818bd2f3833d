import { Event, EventType, KeyValue } from '../../../base/wire/index.js';
import type { KeyEvent } from '../../../client/past/event-reader.js';
import { isTombstone, mainOf } from '../../../store/mvcc/revision.js';
import type { KeyRange } from '../../keys/ranges.js';
import { contains } from '../../keys/ranges.js';

/** Decodes a row of the bucket `key`. @returns null if its key is not selected */
export function eventOfRow(parts: readonly KeyRange[], rowKey: Buffer, row: Buffer): KeyEvent | null {
  const kv = KeyValue.decode(row);
  if (!parts.some((part) => contains(part, kv.key))) return null;
  // A tombstone stores only its key.
  kv.modRevision = mainOf(rowKey);
  return Event.make({ type: isTombstone(rowKey) ? EventType.DELETE : EventType.PUT, kv }) as KeyEvent;
}
