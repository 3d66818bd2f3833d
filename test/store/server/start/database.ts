/** Database files of etcd with any rows, also such that no member would write. */
import { encodeKeyValue } from '../../../../src/base/wire/key-value.js';
import { encodeRevision } from '../../../../src/store/mvcc/index.js';
import { BUCKET_ELEMENT, metaPage, NO_FREELIST, PAGE_BYTES } from '../../../../src/store/storage/bbolt/format.js';
import type { PageSink } from '../../../../src/store/storage/bbolt/tree-writer.js';
import { pageBytes, TreeWriter } from '../../../../src/store/storage/bbolt/tree-writer.js';

export type Row = readonly [key: string | Buffer, value: string | Buffer];

/** Rows by the name of their bucket. */
export type Buckets = Readonly<Record<string, readonly Row[]>>;

export function databaseOf(buckets: Buckets): Buffer {
  const pages: Buffer[] = [];
  let highWater = 2;
  const sink: PageSink = {
    take: (bytes) => {
      const id = highWater;
      highWater += pageBytes(bytes) / PAGE_BYTES;
      return id;
    },
    write: (page) => pages.push(page),
  };
  const top = new TreeWriter(sink, BUCKET_ELEMENT);
  for (const name of Object.keys(buckets).sort()) {
    const tree = new TreeWriter(sink);
    const rows = buckets[name]!.map(([key, value]) => [Buffer.from(key), Buffer.from(value)] as const);
    for (const [key, value] of rows.sort(([a], [b]) => a.compare(b))) tree.add(key, value);
    top.add(Buffer.from(name), tree.finishBucket());
  }
  const meta = { pageBytes: PAGE_BYTES, root: top.finish(), freelist: NO_FREELIST, highWater };
  return Buffer.concat([metaPage(0, { ...meta, txid: 0n }), metaPage(1, { ...meta, txid: 1n }), ...pages]);
}

export const revisionKey = (revision: number): Buffer => encodeRevision(revision, 0);

/** The row of the put that has made this revision. */
export function putAt(revision: number): readonly [Buffer, Buffer] {
  const kv = { key: `k${revision}`, createRevision: revision, modRevision: revision, version: 1, lease: 0n };
  return [revisionKey(revision), Buffer.from(encodeKeyValue({ ...kv, value: Buffer.from('value') }))];
}

export function uint64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
