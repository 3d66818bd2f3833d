import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { IsFinal } from '../util/env.js';
import { BlockCursor, compareKeys } from './level-block.js';
import { Varints } from './level-manifest.js';
import type { Handle } from './level-tables.js';
import { handleAt, readIndex, TRAILER_BYTES } from './level-tables.js';
import { unsnappy } from './snappy.js';

/** Keys from which one read of a file is cheaper than LevelDB's look-ups, in all and for each block. */
const RUN_KEYS_MIN = 32;
const BLOCK_KEYS_MIN = 2;
/** Bounds of one read, whose blocks are searched in one turn. */
const RUN_BYTES = 1 << 20;
const RUN_BLOCKS = 64;
/** Time for which the list of tables, their indexes and the memory for reads are kept. */
const KEEP_MS = 2000;

/** Line of the property `leveldb.sstables`: ` 17:2048['first' @ 5 : 1 .. 'last' @ 9 : 1]`. */
const TABLE_LINE = /^ (\d+):(\d+)\['(.*)' @ \d+ : \d \.\. '(.*)' @ \d+ : \d\]$/gm;

/** Memory for the block that is being searched. */
let unpacked: Buffer | undefined;

type Values = (Buffer | undefined)[];

interface Table {
  readonly path: string;
  readonly bytes: number;
  readonly first: Buffer;
  readonly last: Buffer;
  index?: BlockCursor;
}

interface Wanted {
  readonly key: Buffer;
  value: Buffer | undefined;
}

/** Block with the wanted rows that may be in it. */
interface Block extends Handle {
  readonly rows: Wanted[];
}

/**
 * Reads many neighbouring rows straight from LevelDB's tables, where its binding would search for each and allocate memory for
 * each. A table may have an old version of a row, so this is only for rows that never change. Any row may be left out: it
 * is in no table yet, it lies alone, or its table is gone or unreadable. LevelDB is asked for those.
 */
export class TableReads {
  readonly #dir: string;
  readonly #list: () => string;
  #tables: Table[] | null = null;
  #spare: Buffer[] = [];
  #timer: NodeJS.Timeout | undefined;

  /** @param list returns the property `leveldb.sstables` */
  constructor(dir: string, list: () => string) {
    this.#dir = dir;
    this.#list = list;
  }

  /** @param get reads the rows that are left out */
  async read(keys: Buffer[], isFinal: IsFinal, get: (keys: Buffer[]) => Promise<Values>): Promise<Values> {
    const all = keys.map((key): Wanted => ({ key, value: undefined }));
    let missing = [...all].sort((a, b) => compareKeys(a.key, a.key.length, b.key));
    for (const table of this.#liveTables()) {
      const rows = missing.slice(countBelow(missing, table.first, 0), countBelow(missing, table.last, 1));
      if (rows.length < RUN_KEYS_MIN) continue;
      // Most likely a merge has replaced the table. LevelDB reports any other error when it reads the same rows.
      await this.#search(table, rows).catch(() => (this.#tables = null));
      missing = missing.filter(({ value }) => value === undefined);
    }
    const rest = all.filter(({ value }) => value === undefined || !isFinal(value));
    if (rest.length > 0)
      for (const [i, value] of (await get(rest.map(({ key }) => key))).entries()) rest[i]!.value = value;
    return all.map(({ value }) => value);
  }

  #liveTables(): Table[] {
    if (this.#tables !== null) return this.#tables;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => ([this.#tables, this.#spare] = [null, []]), KEEP_MS).unref();
    const tables = [...this.#list().matchAll(TABLE_LINE)].map(([, number, bytes, first, last]) => ({
      path: join(this.#dir, `${number!.padStart(6, '0')}.ldb`),
      bytes: Number(bytes),
      first: unescaped(first!),
      last: unescaped(last!),
    }));
    // New tables begin with the counters and span all keys. They come last, when few rows are still missing.
    return (this.#tables = tables.sort((a, b) => b.first.compare(a.first)));
  }

  /** @param rows in key order */
  async #search(table: Table, rows: Wanted[]): Promise<void> {
    let file: FileHandle | undefined;
    const memory = this.#spare.pop() ?? Buffer.allocUnsafeSlow(RUN_BYTES);
    try {
      table.index ??= new BlockCursor(await readIndex((file = await open(table.path)), table.path, table.bytes));
      for (const run of runsOf(blocksOf(table.index, rows))) {
        const start = run[0]!.at;
        const length = endOf(run.at(-1)!) - start;
        file ??= await open(table.path);
        if ((await file.read(memory, 0, length, start)).bytesRead < length) return;
        for (const block of run) this.#take(memory.subarray(block.at - start, endOf(block) - start), block.rows);
      }
    } finally {
      this.#spare.push(memory);
      await file?.close();
    }
  }

  /** Copies the values of `rows` out of a block. Like the binding, it leaves checksums to the rows. */
  #take(block: Buffer, rows: Wanted[]): void {
    let contents: Buffer | null = block.subarray(0, -TRAILER_BYTES);
    if (block[contents.length] === 1) contents = unsnappy(contents, (unpacked ??= Buffer.allocUnsafeSlow(64 << 10)));
    if (contents === null) return;
    const cursor = new BlockCursor(contents);
    for (const row of rows) {
      if (!cursor.advance(row.key)) return;
      if (cursor.compare(row.key) !== 0 || cursor.isDeletion) continue;
      row.value = Buffer.allocUnsafe(cursor.valueEnd - cursor.valueStart);
      contents.copy(row.value, 0, cursor.valueStart, cursor.valueEnd);
    }
  }
}

/** Assigns rows in key order to blocks. The key of an index entry is at or above the last key of its block. */
function blocksOf(index: BlockCursor, rows: readonly Wanted[]): Block[] {
  const blocks: Block[] = [];
  for (const row of rows) {
    if (blocks.length === 0 || index.compare(row.key) < 0) {
      if (!(blocks.length === 0 ? index.seek(row.key) : index.advance(row.key))) break;
      const { at, bytes } = handleAt(new Varints(index.contents, index.valueStart));
      blocks.push({ at, bytes, rows: [] });
    }
    blocks[blocks.length - 1]!.rows.push(row);
  }
  return blocks;
}

/** Groups blocks into reads, and drops the reads that are not worth it. */
function runsOf(blocks: readonly Block[]): Block[][] {
  const runs: Block[][] = [];
  for (let from = 0, to = 0; from < blocks.length; from = Math.max(to, from + 1)) {
    let keys = 0;
    for (to = from; to < blocks.length && to - from < RUN_BLOCKS; to++) {
      if (endOf(blocks[to]!) - blocks[from]!.at > RUN_BYTES) break;
      keys += blocks[to]!.rows.length;
    }
    if (keys >= Math.max(RUN_KEYS_MIN, BLOCK_KEYS_MIN * (to - from))) runs.push(blocks.slice(from, to));
  }
  return runs;
}

function endOf({ at, bytes }: Handle): number {
  return at + bytes + TRAILER_BYTES;
}

/** Counts the sorted rows below `key`, or with `orEqual` 1 those up to it. */
function countBelow(rows: readonly Wanted[], key: Buffer, orEqual: 0 | 1): number {
  let low = 0;
  for (let high = rows.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (compareKeys(rows[middle]!.key, rows[middle]!.key.length, key) < orEqual) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** LevelDB does not escape a backslash, so a rare key comes out wrong. Rows of its table are then left out. */
function unescaped(text: string): Buffer {
  const plain = text.replace(/\\x([0-9a-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(plain, 'latin1');
}
