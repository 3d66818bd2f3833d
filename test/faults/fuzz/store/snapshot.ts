import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { BUCKET_MAX, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { EMPTY_BYTES, rowBytes } from '../../../../src/store/storage/backend/row.js';
import { ChunkType, ChunkWriter, encodeHeader, encodeTotals } from '../../../../src/store/storage/snapshot/format.js';
import type { SnapshotHeader } from '../../../../src/store/storage/snapshot/index.js';
import { SnapshotError, SnapshotImport } from '../../../../src/store/storage/snapshot/index.js';
import { SimWorld } from '../../../store/storage/support/sim-world.js';
import type { FuzzTarget } from '../target.js';
import { JSON_WORDS } from './json.js';
import { bytes, joinParts, mostly, part, RAW, SEPARATOR, splitParts } from './parts.js';

const DIR = '/member/keel';

const snapshots = fc
  .tuple(
    fc.array(fc.tuple(fc.integer({ min: 1, max: BUCKET_MAX }), bytes()), { maxLength: 8 }),
    fc.record({ index: fc.nat(), term: fc.nat(9), stateHash: fc.integer({ min: -1 }) }),
    mostly(fc.constant({}), fc.dictionary(fc.constantFrom('confState', 'stateHash', 'index'), fc.jsonValue())),
    mostly(fc.constant(null), fc.json(), 30),
  )
  .map(([list, position, odd, otherJson]) => {
    const rows = list.sort(([a], [b]) => a - b).map(([bucket, value], i) => ({ bucket, key: Buffer.of(1, i), value }));
    const sum = (size: (key: number, value: number) => number): number =>
      rows.reduce((total, { key, value }) => total + size(key.length, value.length), 0);
    const counts = { rowCount: rows.length, sizeInUse: EMPTY_BYTES + sum(rowBytes) };
    const [magic, version, json] = encodeHeader({ ...position, ...counts, confState: Buffer.from('{"voters":[1]}') });
    const header = otherJson ?? JSON.stringify({ ...JSON.parse(json!.toString()), ...odd });
    const chunks = [rows.slice(0, 3), rows.slice(3)].map((some) => {
      const writer = new ChunkWriter(1 << 16);
      for (const { bucket, key, value } of some) writer.addRow(bucket, key, value, 0);
      return part(ChunkType.rows, writer.endRows()?.subarray(5, -4) ?? '');
    });
    const totals = encodeTotals({ rows: rows.length, bytes: sum((key, value) => key + value) });
    return joinParts([part(ChunkType.header, magic!, version!, header), ...chunks, part(ChunkType.end, ...totals)]);
  });

/** A snapshot between members, with parts `chunk type, payload`. It is installed, and the store is opened again. */
export const snapshot: FuzzTarget = {
  name: 'snapshot',
  inputs: snapshots,
  words: [SEPARATOR, ...JSON_WORDS],
  run(input) {
    const world = new SimWorld(1);
    const open = () => world.wait<StoredBackend>((cb) => openBackend(world.env, DIR, OFFLINE_RULES, cb));
    const backend = open();
    const rows = new SnapshotImport(world.env, backend);
    const writer = new ChunkWriter();
    let header: SnapshotHeader;
    try {
      for (const one of splitParts(input)) {
        const chunk = one[0] === RAW ? one.subarray(1) : writer.chunk(one[0] as ChunkType, [one.subarray(1)]);
        world.wait<void>((cb) => rows.write(chunk, cb));
      }
      header = world.wait<SnapshotHeader>((cb) => rows.end(cb));
    } catch (err) {
      if (!(err instanceof SnapshotError)) throw err;
      // This disk never fails, so ERR_IO hides an exception.
      if (err.code === 'ERR_IO') throw err.cause;
      return false;
    }
    assert(Number.isSafeInteger(header.stateHash));
    world.wait<void>((cb) => rows.install(cb));
    world.wait<void>((cb) => backend.close(cb));
    assert(open().appliedIndex === header.index);
    return true;
  },
};
