import assert from 'node:assert/strict';
import fc from 'fast-check';
import { STORAGE_VERSION } from '../../../../src/base/release/versions.js';
import { KeyValue } from '../../../../src/base/wire/index.js';
import { encodeRevision } from '../../../../src/store/mvcc/index.js';
import {
  BUCKET_ELEMENT,
  metaPage,
  NO_FREELIST,
  PAGE_BYTES,
  PageFlag,
} from '../../../../src/store/storage/bbolt/format.js';
import {
  BboltError,
  fileStatus,
  mustBeKnownVersion,
  mustBeReadable,
} from '../../../../src/store/storage/bbolt/index.js';
import { TreeWriter } from '../../../../src/store/storage/bbolt/tree-writer.js';
import { readerOf } from '../../../store/storage/bbolt/support.js';
import type { FuzzTarget } from '../target.js';
import { accepts, anyOf, bytes, joinParts, SEPARATOR, splitParts } from './parts.js';

type Rows = (readonly [Buffer, Buffer])[];

/** Writes a file's pages without the zeros at their ends, which would take most mutations. */
function pagesOf(buckets: Record<string, Rows>, hasFreelist: boolean): Buffer[] {
  const written: Buffer[] = [];
  let next = 2;
  const take = (size: number): number => {
    const id = next;
    next += Math.ceil(size / PAGE_BYTES);
    return id;
  };
  const sink = { take, write: (page: Buffer) => void written.push(page) };
  const top = new TreeWriter(sink, BUCKET_ELEMENT);
  for (const [name, rows] of Object.entries(buckets)) {
    const tree = new TreeWriter(sink);
    for (const [key, value] of rows) tree.add(key, value);
    top.add(Buffer.from(name), tree.finishBucket());
  }
  const root = top.finish();
  const freelist = hasFreelist ? BigInt(take(2 * PAGE_BYTES)) : NO_FREELIST;
  const list = Buffer.alloc(hasFreelist ? 2 * PAGE_BYTES : 0);
  if (hasFreelist) list.set([next - 2, 0, 0, 0, 0, 0, 0, 0, PageFlag.freelist, 0, 1, 0, 0, 0, 0, 0, next - 1]);
  const meta = (id: number) =>
    metaPage(id, { pageBytes: PAGE_BYTES, root, freelist, highWater: next, txid: BigInt(id) });
  const file = Buffer.concat([meta(0), meta(1), ...written, list]);
  return Array.from({ length: next }, (_, id) => {
    const page = file.subarray(id * PAGE_BYTES, (id + 1) * PAGE_BYTES);
    return page.subarray(0, page.findLastIndex((byte) => byte !== 0) + 1);
  });
}

/** Values are zeros, so that they take no room in the input. */
const keyRows = fc
  .array(anyOf([0, 0, 10, 1500, 3000, 9000]), { maxLength: 12 })
  .map(
    (sizes): Rows =>
      sizes.map((size, i) => [
        encodeRevision(i + 2, 0, { isTombstone: size === 0 }),
        KeyValue.encode({ key: `k${i % 3}`, version: size, modRevision: i + 2, value: Buffer.alloc(size) }),
      ]),
  );
/** Keys so long that a few of them make a tree of three levels. */
const longKeys = fc
  .nat(7)
  .map((n): Rows => Array.from({ length: n }, (_, i) => [Buffer.alloc(2000).fill(i + 1, 0, 1), Buffer.of(1)]));

const files = fc.tuple(longKeys, keyRows, bytes(), fc.boolean()).map(([authUsers, key, value, hasFreelist]) => {
  const meta: Rows = [
    [Buffer.from('finishedCompactRev'), encodeRevision(2, 0)],
    [Buffer.from('storageVersion'), Buffer.from('3.6.0')],
  ];
  return pagesOf({ authUsers, key, lease: [[Buffer.alloc(8, 1), value]], meta }, hasFreelist);
});

/** Gives a meta page the right checksum: FNV-1a of the 56 bytes after the page's header. */
function seal(page: Buffer): void {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(16, 72)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  page.writeBigUInt64LE(hash, 72);
}

/** Each part is a page. The file is read as `keelutl snapshot restore` reads it. */
export const bbolt: FuzzTarget = {
  name: 'bbolt',
  inputs: files.map(joinParts),
  words: [SEPARATOR],
  run(input) {
    const pages = splitParts(input, 256).map((page) => Buffer.concat([page], PAGE_BYTES));
    pages.slice(0, 2).forEach(seal);
    const file = Buffer.concat(pages);
    return accepts(BboltError, () => {
      const reader = readerOf(file);
      mustBeKnownVersion(fileStatus(reader).version, STORAGE_VERSION);
      let rowBytes = 0;
      for (const bucket of reader.buckets()) {
        for (const [key, value] of bucket.rows()) {
          mustBeReadable(bucket.name, key, value);
          rowBytes += key.length + value.length;
        }
      }
      assert(rowBytes <= file.length, 'the rows have more bytes than the file');
    });
  },
};
