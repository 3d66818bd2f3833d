import { BboltError } from './errors.js';
import type { Meta } from './format.js';
import {
  BUCKET_BYTES,
  BUCKET_ELEMENT,
  COUNT_MAX,
  ELEMENT_BYTES,
  HEADER_BYTES,
  KEY_BYTES_MAX,
  META_BYTES,
  NO_FREELIST,
  PageFlag,
  parseMeta,
  readU64,
} from './format.js';

/** A file with random access. `read` returns fewer bytes at its end. */
export interface RandomRead {
  readonly size: number;
  /** @param memory at least `length` bytes, of which the result may be a view */
  read(offset: number, length: number, memory?: Buffer): Buffer;
}

export interface FileBucket {
  readonly name: string;
  /**
   * Iterates over the rows in key order, from the start at each call. Buffers are views of a page that stay valid.
   * @param reuse lets the next row overwrite the buffers of the current row
   */
  rows(reuse?: boolean): Generator<readonly [key: Buffer, value: Buffer]>;
}

const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 65536;
/** Limit on a tree's depth. Branches have at least two children, so no valid tree on a real disk is deeper. */
const DEPTH_MAX = 64;

/**
 * Reads a bbolt file in etcd's schema, without buckets in buckets. Nothing in it is trusted: ids, positions and lengths
 * are checked before they are followed, no page or row's byte is used twice, and keys ascend within the bounds of the
 * branch above. So any file is read in bounded time and memory, or refused. Values have no checksum in this format; only
 * a snapshot's sha256 covers them.
 */
export class BboltReader {
  readonly #file: RandomRead;
  readonly #meta: Meta;
  /** Number of pages in use, from the high-water mark. */
  readonly #pages: number;

  /** @throws BboltError ERR_FORMAT, ERR_CORRUPT */
  constructor(file: RandomRead) {
    this.#file = file;
    this.#meta = openMeta(file);
    this.#pages = this.#meta.highWater;
    if (this.#pages * this.#meta.pageBytes > file.size) {
      const length = `${file.size} bytes, and its ${this.#pages} pages need ${this.#pages * this.#meta.pageBytes}`;
      throw corrupt(`the file is cut: it has ${length}`);
    }
  }

  /** Bytes in use, as bbolt reports a database's size. */
  get size(): number {
    return this.#pages * this.#meta.pageBytes;
  }

  /**
   * Lists the buckets.
   * @throws BboltError ERR_CORRUPT, ERR_FORMAT
   */
  buckets(): FileBucket[] {
    const pages = new PageSet(this.#pages);
    const found: FileBucket[] = [];
    for (const [name, value, isBucket] of this.#tree(this.#meta.root, pages, null)) {
      if (!isBucket) throw corrupt(`a row ${printable(name)} outside of a bucket`);
      if (value.length < BUCKET_BYTES) throw corrupt(`bucket ${printable(name)} is cut`);
      const rows = (reuse = false) => this.#rows(value, new PageSet(this.#pages), reuse ? new LeafMemory() : null);
      found.push({ name: name.toString(), rows });
    }
    return found;
  }

  /**
   * Reads the whole file and checks that every page is valid, that none is used twice, and that free pages are not in
   * use.
   * @param each called with every row. The next row may overwrite the buffers
   * @throws BboltError ERR_CORRUPT, ERR_FORMAT
   */
  check(each: (bucket: string, key: Buffer, value: Buffer) => void = () => {}): void {
    const pages = new PageSet(this.#pages);
    const memory = new LeafMemory();
    for (const [name, value, isBucket] of this.#tree(this.#meta.root, pages, null)) {
      if (!isBucket) throw corrupt(`a row ${printable(name)} outside of a bucket`);
      if (value.length < BUCKET_BYTES) throw corrupt(`bucket ${printable(name)} is cut`);
      const bucket = name.toString();
      for (const row of this.#rows(value, pages, memory)) each(bucket, row[0], row[1]);
    }
    this.#checkFreelist(pages);
  }

  *#rows(bucket: Buffer, pages: PageSet, memory: LeafMemory | null): Generator<readonly [Buffer, Buffer]> {
    const root = readU64(bucket, 0);
    const elements =
      root === 0 ? this.#leaf(bucket.subarray(BUCKET_BYTES), 'inline', null, null) : this.#tree(root, pages, memory);
    for (const [key, value, isBucket] of elements) {
      if (isBucket) throw new BboltError('ERR_FORMAT', `a bucket within a bucket: ${printable(key)}; etcd has none`);
      yield [key, value];
    }
  }

  /** @param pages collects the pages that were read */
  #tree(root: number, pages: PageSet, memory: LeafMemory | null): Generator<readonly [Buffer, Buffer, boolean]> {
    return this.#node(root, pages, memory, null, null, 0);
  }

  /** Reads a subtree whose keys must have from <= key < to, where these are given. */
  *#node(
    id: number,
    pages: PageSet,
    memory: LeafMemory | null,
    from: Buffer | null,
    to: Buffer | null,
    depth: number,
  ): Generator<readonly [Buffer, Buffer, boolean]> {
    if (depth > DEPTH_MAX) throw corrupt(`page ${id}: the tree is too deep`);
    const page = this.#page(id, pages, memory);
    const flags = page.readUInt16LE(8);
    if (flags === PageFlag.leaf) {
      yield* this.#leaf(page, id, from, to);
      return;
    }
    if (flags !== PageFlag.branch) throw corrupt(`page ${id}: neither branch nor leaf (flags 0x${flags.toString(16)})`);
    const count = countOf(page, id);
    if (count === 0) throw corrupt(`page ${id}: a branch without children`);
    let key = branchKey(page, id, 0);
    // The first key of a branch may be above the key in its parent, never below.
    inOrder(id, from, key, to, true);
    for (let i = 0; i < count; i++) {
      const child = readU64(page, HEADER_BYTES + ELEMENT_BYTES * i + 8);
      const next: Buffer | null = i + 1 < count ? branchKey(page, id, i + 1) : null;
      if (next !== null) inOrder(id, key, next, to, false);
      yield* this.#node(child, pages, memory, key, next ?? to, depth + 1);
      if (next !== null) key = next;
    }
  }

  *#leaf(
    page: Buffer,
    id: number | 'inline',
    from: Buffer | null,
    to: Buffer | null,
  ): Generator<readonly [Buffer, Buffer, boolean]> {
    const count = countOf(page, id);
    let last: Buffer | null = null;
    let lastEnd = 0;
    for (let i = 0; i < count; i++) {
      const at = HEADER_BYTES + ELEMENT_BYTES * i;
      const flags = page.readUInt32LE(at);
      if (flags > BUCKET_ELEMENT) throw corrupt(`page ${id}: element ${i} has flags 0x${flags.toString(16)}`);
      const key = keyAt(page, id, i, at + page.readUInt32LE(at + 4), page.readUInt32LE(at + 8), count);
      const valueAt = at + page.readUInt32LE(at + 4) + key.length;
      const end = valueAt + page.readUInt32LE(at + 12);
      if (end > page.length) throw corrupt(`page ${id}: the value of element ${i} ends outside of it`);
      if (valueAt - key.length < lastEnd) throw corrupt(`page ${id}: element ${i} overlaps the one before`);
      lastEnd = end;
      inOrder(id, last ?? from, key, to, last === null);
      last = key;
      yield [key, page.subarray(valueAt, end), flags === BUCKET_ELEMENT];
    }
  }

  /** Reads a page and its overflow pages. */
  #page(id: number, pages: PageSet, memory: LeafMemory | null = null): Buffer {
    const { pageBytes } = this.#meta;
    if (!(id >= 2 && id < this.#pages)) throw corrupt(`page ${id}: out of bounds: ${this.#pages}`);
    const header = this.#file.read(id * pageBytes, pageBytes, memory?.of(pageBytes));
    if (header.length < HEADER_BYTES) throw corrupt(`page ${id}: the file is cut`);
    if (readU64(header, 0) !== id) throw corrupt(`page ${id}: it says that it is page ${readU64(header, 0)}`);
    const overflow = header.readUInt32LE(12);
    if (id + overflow >= this.#pages) throw corrupt(`page ${id}: its overflow of ${overflow} pages is out of bounds`);
    for (let i = id; i <= id + overflow; i++) {
      if (!pages.add(i)) throw corrupt(`page ${i}: multiple references`);
    }
    const length = (overflow + 1) * pageBytes;
    // Only leaves use the shared buffer, since a branch is still in use while its leaves are read.
    const own = header.readUInt16LE(8) === PageFlag.leaf ? memory : null;
    const page = overflow === 0 && own === memory ? header : this.#file.read(id * pageBytes, length, own?.of(length));
    if (page.length < length) throw corrupt(`page ${id}: the file is cut`);
    return page;
  }

  #checkFreelist(pages: PageSet): void {
    if (this.#meta.freelist === NO_FREELIST) return;
    const id = Number(this.#meta.freelist);
    const page = this.#page(id, pages);
    if (page.readUInt16LE(8) !== PageFlag.freelist) throw corrupt(`page ${id}: not a freelist`);
    let count = page.readUInt16LE(10);
    let at = HEADER_BYTES;
    if (count === COUNT_MAX) {
      if (page.length < at + 8) throw corrupt(`page ${id}: the freelist is cut`);
      count = readU64(page, at);
      at += 8;
    }
    if (at + 8 * count > page.length) throw corrupt(`page ${id}: the freelist is cut`);
    for (let i = 0; i < count; i++) {
      const free = readU64(page, at + 8 * i);
      if (!(free >= 2 && free < this.#pages)) throw corrupt(`page ${free}: free, and out of bounds: ${this.#pages}`);
      if (!pages.add(free)) throw corrupt(`page ${free}: free, and in use or free twice`);
    }
  }
}

/** Returns the valid meta of the newest transaction. If the first meta page is damaged, every possible page size is tried. */
function openMeta(file: RandomRead): Meta {
  let failure: unknown = null;
  const metas: Meta[] = [];
  const take = (offset: number, pageBytes: number | null): void => {
    try {
      const meta = parseMeta(file.read(offset, HEADER_BYTES + META_BYTES));
      if (pageBytes !== null && meta.pageBytes !== pageBytes) return;
      metas.push(meta);
    } catch (err) {
      failure ??= err;
    }
  };
  take(0, null);
  const first = metas[0]?.pageBytes;
  if (first !== undefined) take(first, first);
  else for (let bytes = PAGE_BYTES_MIN; bytes <= PAGE_BYTES_MAX && metas.length === 0; bytes *= 2) take(bytes, bytes);
  const newest = metas.sort((a, b) => (a.txid < b.txid ? 1 : -1))[0];
  if (newest === undefined) throw failure;
  const { pageBytes } = newest;
  const isPower = (pageBytes & (pageBytes - 1)) === 0;
  if (!isPower || pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) {
    throw new BboltError('ERR_FORMAT', 'invalid database');
  }
  if (file.size < 2 * pageBytes) throw new BboltError('ERR_FORMAT', `file size too small ${file.size}`);
  return newest;
}

function countOf(page: Buffer, id: number | 'inline'): number {
  if (page.length < HEADER_BYTES) throw corrupt(`page ${id}: cut`);
  if (id === 'inline' && page.readUInt16LE(8) !== PageFlag.leaf) throw corrupt('page inline: not a leaf');
  const count = page.readUInt16LE(10);
  if (HEADER_BYTES + ELEMENT_BYTES * count > page.length) throw corrupt(`page ${id}: ${count} elements do not fit`);
  return count;
}

function branchKey(page: Buffer, id: number, i: number): Buffer {
  const at = HEADER_BYTES + ELEMENT_BYTES * i;
  const count = page.readUInt16LE(10);
  return keyAt(page, id, i, at + page.readUInt32LE(at), page.readUInt32LE(at + 4), count);
}

function keyAt(page: Buffer, id: number | 'inline', i: number, at: number, length: number, count: number): Buffer {
  if (length === 0 || length > KEY_BYTES_MAX) throw corrupt(`page ${id}: the key of element ${i} has ${length} bytes`);
  if (at < HEADER_BYTES + ELEMENT_BYTES * count || at + length > page.length) {
    throw corrupt(`page ${id}: the key of element ${i} lies outside of it`);
  }
  return page.subarray(at, at + length);
}

function inOrder(id: number | 'inline', from: Buffer | null, key: Buffer, to: Buffer | null, orEqual: boolean): void {
  const order = from === null ? -1 : from.compare(key);
  const isAbove = order < 0 || (orEqual && order === 0);
  if (!isAbove || (to !== null && key.compare(to) >= 0))
    throw corrupt(`page ${id}: key ${printable(key)} out of order`);
}

/** A buffer that is reused for each leaf. */
class LeafMemory {
  #buffer = Buffer.alloc(0);

  of(bytes: number): Buffer {
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(bytes);
    return this.#buffer;
  }
}

/** Set of page ids, one bit for each page of the file. */
class PageSet {
  readonly #bits: Uint8Array;

  constructor(pages: number) {
    this.#bits = new Uint8Array(Math.ceil(pages / 8));
  }

  /** @returns false if the id was in the set already */
  add(id: number): boolean {
    const bit = 1 << (id % 8);
    const at = Math.floor(id / 8);
    if ((this.#bits[at]! & bit) !== 0) return false;
    this.#bits[at]! |= bit;
    return true;
  }
}

function printable(key: Buffer): string {
  return key.length > 40 ? `${key.toString('hex', 0, 40)}...` : key.toString('hex');
}

function corrupt(what: string): BboltError {
  return new BboltError('ERR_CORRUPT', what);
}
