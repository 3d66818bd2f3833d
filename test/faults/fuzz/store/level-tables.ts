import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { liveTables, masked } from '../../../../src/base/leveldb/manifest.js';
import { LevelFiles } from '../../../../src/base/leveldb/stored-files.js';
import { TABLE_MAGIC, verifyTables } from '../../../../src/base/leveldb/tables.js';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { varint } from '../mutate.js';
import type { FuzzTarget } from '../target.js';
import { anyOf, bytes, joinParts, mostly, part, SEPARATOR, splitParts } from './parts.js';

const CRC_BYTES = 4;

function crcOf(bytes: Buffer): Buffer {
  const crc = Buffer.alloc(CRC_BYTES);
  crc.writeUInt32LE(masked(crc32c(bytes)));
  return crc;
}

/** Makes a record of the MANIFEST from its type and data. */
function record(typed: Buffer): Buffer {
  const length = Math.max(0, typed.length - 1);
  return Buffer.concat([crcOf(typed), Buffer.of(length, length >> 8), typed]);
}

/** Compresses with Snappy: a literal for each byte, or a copy of any of the three kinds where bytes repeat. */
function snappy(plain: Buffer): Buffer {
  const out: number[] = [];
  for (let at = 0; at < plain.length; ) {
    const repeats = at > 0 && plain.subarray(at, at + 4).equals(Buffer.alloc(4, plain[at - 1]));
    const copies = [
      [1, 1],
      [14, 1, 0],
      [15, 1, 0, 0, 0],
    ];
    out.push(...(repeats ? copies[at % 3]! : at % 5 === 0 ? [60 << 2, 0, plain[at]!] : [0, plain[at]!]));
    at += repeats ? 4 : 1;
  }
  return Buffer.concat([varint(plain.length), Buffer.from(out)]);
}

function indexBlock(handles: readonly Buffer[], isCompressed: boolean): Buffer {
  const entries = handles.map((handle) => part([0, 6, handle.length], 'aaaaaa', handle));
  const plain = Buffer.concat([...entries, Buffer.of(0, 0, 0, 0, 1, 0, 0, 0)]);
  return isCompressed ? part([], snappy(plain), '\x01') : part([], plain, '\0');
}

/** @param blocks contents, each with its byte of compression */
function handlesOf(blocks: readonly Buffer[]): Buffer[] {
  let at = 0;
  return blocks.map(({ length }) => {
    const handle = Buffer.concat([varint(at), varint(length - 1)]);
    at += length + CRC_BYTES;
    return handle;
  });
}

const EDITS = [
  [1, 2, 97, 98],
  [2, 3],
  [3, 9],
  [4, 200, 1],
  [5, 0, 1, 97],
  [6, 0, 8],
  [9, 0],
  [7, 0, 8, 99, 0, 0, 6, 0, 8],
];
const edit = fc
  .tuple(mostly(fc.constant(1), fc.nat(4)), fc.array(anyOf(EDITS)))
  .map(([type, list]) => part([type, ...list.flat()]));

const stores = fc
  .tuple(edit, mostly(bytes(0), bytes(12)), fc.array(bytes(8)), fc.boolean())
  .map(([one, footer, list, packs]) => {
    const blocks = list.map((contents) => part([], contents, '\0'));
    const handles = handlesOf(blocks);
    const [metaindex, index] = [handles.slice(-1), handles.slice(0, -1)].map((some) => indexBlock(some, packs));
    return joinParts([one, footer, ...blocks, metaindex!, index!]);
  });

let dir = '';

/** Parts: a record of the MANIFEST, bytes that overwrite the start of a table's footer, and the table's blocks. */
export const levelTables: FuzzTarget = {
  name: 'level-tables',
  inputs: stores,
  words: [SEPARATOR],
  quickInputs: 100,
  open() {
    dir = mkdtempSync(join(tmpdir(), 'keel-fuzz-'));
    writeFileSync(join(dir, 'CURRENT'), 'MANIFEST-000001\n');
  },
  async run(input) {
    liveTables(input);
    const [typed, patch, ...blocks] = splitParts(input);
    const footer = Buffer.concat([...handlesOf(blocks).slice(-2), Buffer.alloc(48)], 48);
    footer.writeBigUInt64LE(TABLE_MAGIC, 40);
    patch?.copy(footer);
    const table = Buffer.concat([...blocks.flatMap((block) => [block, crcOf(block)]), footer]);
    const added = part([1, 7, 0, 5], varint(table.length), '\0\0');
    writeFileSync(join(dir, '000005.ldb'), table);
    writeFileSync(join(dir, 'MANIFEST-000001'), Buffer.concat([record(added), record(typed!)]));
    // A salvage reads on, whatever is damaged. The input also serves as a batch in the log.
    writeFileSync(join(dir, '000009.log'), record(typed!));
    Array.from(new LevelFiles(dir, () => {}).rows(Buffer.alloc(0), Buffer.of(0xff)));
    try {
      await verifyTables(dir);
      return true;
    } catch (err) {
      if ((err as { code?: string }).code === 'ERR_CORRUPT') return false;
      throw err;
    }
  },
  close: () => rmSync(dir, { recursive: true, force: true }),
};
