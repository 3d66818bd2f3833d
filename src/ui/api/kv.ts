import { signal } from '@preact/signals';
import type { Bytes } from './bytes.js';
import { fromBase64, prefixEnd, toBase64 } from './bytes.js';
import { read, write } from './call.js';
import type { KeyValue, RangeAnswer, TxnAnswer } from './messages.js';

/** Key at one revision. */
export interface Entry {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** '0': none. Lease ids do not fit into a number. */
  readonly lease: string;
}

export function entryOf(kv: KeyValue): Entry {
  return {
    key: fromBase64(kv.key),
    value: fromBase64(kv.value),
    createRevision: Number(kv.create_revision ?? 0),
    modRevision: Number(kv.mod_revision ?? 0),
    version: Number(kv.version ?? 0),
    lease: kv.lease ?? '0',
  };
}

/** @param revision of the store; 0: the newest @returns null: there is no such key then */
export async function getKey(key: Bytes, revision = 0): Promise<Entry | null> {
  const answer = await read<RangeAnswer>('kv/range', { key: toBase64(key), revision });
  const kv = answer.kvs?.[0];
  return kv === undefined ? null : entryOf(kv);
}

export interface KeyPage {
  readonly keys: readonly Bytes[];
  readonly more: boolean;
}

/** Keys from `from` on, below `end`. */
export async function listKeys(from: Bytes, end: Bytes, limit: number, revision = 0): Promise<KeyPage> {
  const request = { key: toBase64(from || '\0'), range_end: toBase64(end), limit, revision, keys_only: true };
  const { kvs = [], more = false } = await read<RangeAnswer>('kv/range', request);
  return { keys: kvs.map((kv) => fromBase64(kv.key)), more };
}

/** One key or a range of keys, as a request names them. */
export interface KeyRange {
  readonly key: string;
  readonly range_end?: string;
}

export function rangeOf(prefix: Bytes): KeyRange {
  return { key: toBase64(prefix || '\0'), range_end: toBase64(prefixEnd(prefix)) };
}

export interface Count {
  readonly keys: number;
  /** The store's newest revision. */
  readonly revision: number;
}

export async function countKeys(prefix: Bytes, revision = 0): Promise<Count> {
  const request = { ...rangeOf(prefix), revision, count_only: true };
  const { count = 0, header } = await read<RangeAnswer>('kv/range', request);
  return { keys: Number(count), revision: Number(header.revision ?? 0) };
}

/** Keys below a prefix that were written last, newest first. The store reads all of them for it. */
export async function newestKeys(prefix: Bytes, limit: number, revision: number): Promise<readonly Entry[]> {
  const request = { ...rangeOf(prefix), limit, revision, sort_target: 'MOD', sort_order: 'DESCEND' };
  const answer = await read<RangeAnswer>('kv/range', request);
  return (answer.kvs ?? []).map(entryOf);
}

/** State of a key after a write that others got ahead of. `theirs` is null if they deleted it. */
export type WriteResult = { readonly done: true } | { readonly done: false; readonly theirs: Entry | null };

/** The last write of this page. Until its watch brings that revision, the page shows the key as it was before. */
export const lastWrite = signal({ key: '', revision: 0 });

/**
 * Writes a key if nobody has written it since.
 * @param seen the version that the user saw; null: there was no such key
 * @param value null: delete it
 */
export async function writeKey(key: Bytes, value: Bytes | null, seen: Entry | null): Promise<WriteResult> {
  // After a reset or a restore, the same revision can stand for another value.
  const now = seen && (await getKey(key));
  if (now && now.modRevision === seen.modRevision && now.value !== seen.value) return { done: false, theirs: now };
  const name = toBase64(key);
  const lease = seen?.lease ?? '0';
  const operation =
    value === null
      ? { request_delete_range: { key: name } }
      : { request_put: { key: name, value: toBase64(value), lease } };
  const answer = await write<TxnAnswer>('kv/txn', {
    compare: [{ key: name, target: 'MOD', result: 'EQUAL', mod_revision: String(seen?.modRevision ?? 0) }],
    success: [operation],
    failure: [{ request_range: { key: name } }],
  });
  if (answer.succeeded) {
    lastWrite.value = { key, revision: Number(answer.header.revision ?? 0) };
    return { done: true };
  }
  const kv = answer.responses?.[0]?.response_range?.kvs?.[0];
  const theirs = kv === undefined ? null : entryOf(kv);
  // The write is there already if its first response was lost. Browsers then send it again by themselves.
  const isThere = value === null ? theirs === null : theirs?.value === value && theirs.lease === lease;
  return isThere ? { done: true } : { done: false, theirs };
}
