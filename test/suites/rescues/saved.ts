/** Reads a snapshot file without any of Keel's code: the pages of bbolt here, and the rows with protobuf.js. */
import { readFileSync } from 'node:fs';
import { decode, root } from '../../support/clients/etcd-proto.js';
import type { Contents, Write } from './store.js';

const KEY_VALUE = root.lookupType('mvccpb.KeyValue');
const ROLE = root.lookupType('authpb.Role');
const PAGE_HEAD_BYTES = 16;
const ELEMENT_BYTES = 16;
const BUCKET_HEAD_BYTES = 16;
const BRANCH = 1;
/** The key of a row is a revision of 17 bytes, and that of a deletion has one more. */
const REVISION_BYTES = 17;

type Row = [key: Buffer, value: Buffer];

export function readSaved(path: string): Contents {
  const buckets = readBuckets(readFileSync(path));
  const rows = (bucket: string): Row[] => buckets.get(bucket) ?? [];
  const writes = rows('key').map(([id, row]): Write => {
    const { key, value } = decode(KEY_VALUE, row);
    const revision = Number(id.readBigUInt64BE(0));
    return { key: String(key), revision, value: id.length > REVISION_BYTES ? null : String(value) };
  });
  const permissionOf = (row: Buffer): string => String(decode(ROLE, row).keyPermission[0]?.key ?? '');
  return {
    writes,
    leases: new Set(rows('lease').map(([id]) => Number(id.readBigUInt64BE(0)))),
    roles: new Map(rows('authRoles').map(([name, row]) => [String(name), permissionOf(row)])),
  };
}

function readBuckets(file: Buffer): Map<string, Row[]> {
  const pageBytes = file.readUInt32LE(24);
  const pageAt = (id: bigint): Buffer => file.subarray(Number(id) * pageBytes);
  const rowsOf = (page: Buffer): Row[] =>
    Array.from({ length: page.readUInt16LE(10) }, (_, i): Row[] => {
      const element = page.subarray(PAGE_HEAD_BYTES + i * ELEMENT_BYTES);
      if (page.readUInt16LE(8) === BRANCH) return rowsOf(pageAt(element.readBigUInt64LE(8)));
      const keyAt = element.readUInt32LE(4);
      const valueAt = keyAt + element.readUInt32LE(8);
      return [[element.subarray(keyAt, valueAt), element.subarray(valueAt, valueAt + element.readUInt32LE(12))]];
    }).flat();
  // A small bucket has no root page, and its rows follow its head.
  const bucketOf = (head: Buffer): Row[] =>
    rowsOf(head.readBigUInt64LE(0) === 0n ? head.subarray(BUCKET_HEAD_BYTES) : pageAt(head.readBigUInt64LE(0)));
  return new Map(bucketOf(file.subarray(32)).map(([name, head]) => [String(name), bucketOf(head)]));
}
