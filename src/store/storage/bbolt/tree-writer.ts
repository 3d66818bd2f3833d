import { assert } from '../../../base/util/assert.js';
import {
  BUCKET_BYTES,
  COUNT_MAX,
  ELEMENT_BYTES,
  HEADER_BYTES,
  INLINE_BYTES_MAX,
  KEY_BYTES_MAX,
  PAGE_BYTES,
  PageFlag,
  writeHeader,
} from './format.js';

/** Destination of a tree's pages. */
export interface PageSink {
  /** Allocates enough consecutive pages for `bytes`. @returns the id of the first page */
  take(bytes: number): number;
  /** Null in the first pass, which only assigns page ids. */
  readonly write: ((page: Buffer) => void) | null;
}

/** Unfinished branch of one level. */
class Level {
  readonly keys: Buffer[] = [];
  /** Page ids. */
  readonly children: number[] = [];
  bytes = HEADER_BYTES;
  /** Whether a page of this level was written already. */
  written = false;

  clear(): void {
    this.keys.length = 0;
    this.children.length = 0;
    this.bytes = HEADER_BYTES;
    this.written = true;
  }
}

/** Unfinished leaf, with a copy of its rows. */
class Leaf {
  /** Lengths of key and value, row by row. */
  readonly #lengths: number[] = [];
  #data = Buffer.alloc(0);
  #used = 0;
  written = false;

  get count(): number {
    return this.#lengths.length / 2;
  }

  get bytes(): number {
    return HEADER_BYTES + ELEMENT_BYTES * this.count + this.#used;
  }

  firstKey(): Buffer {
    return Buffer.from(this.#data.subarray(0, this.#lengths[0]));
  }

  add(key: Buffer, value: Buffer): void {
    const end = this.#used + key.length + value.length;
    if (end > this.#data.length) this.#data = Buffer.concat([this.#data], 2 * end);
    this.#data.set(key, this.#used);
    this.#data.set(value, end - value.length);
    this.#lengths.push(key.length, value.length);
    this.#used = end;
  }

  /** Encodes the leaf into `out`, and zeroes the unused bytes. */
  writeTo(out: Buffer, id: number, flags: number): void {
    const { count } = this;
    writeHeader(out, id, PageFlag.leaf, count, overflowOf(out));
    const start = HEADER_BYTES + ELEMENT_BYTES * count;
    for (let i = 0, element = HEADER_BYTES, at = start; i < count; i++, element += ELEMENT_BYTES) {
      const keyBytes = this.#lengths[2 * i]!;
      const valueBytes = this.#lengths[2 * i + 1]!;
      out.writeUInt32LE(flags, element);
      out.writeUInt32LE(at - element, element + 4);
      out.writeUInt32LE(keyBytes, element + 8);
      out.writeUInt32LE(valueBytes, element + 12);
      at += keyBytes + valueBytes;
    }
    out.fill(0, start + this.#data.copy(out, start, 0, this.#used));
  }

  clear(): void {
    this.#lengths.length = 0;
    this.#used = 0;
    this.written = true;
  }
}

/** Minimum number of children in a branch. With one child per branch, a tree of very long keys would never reach a root. */
const CHILDREN_MIN = 2;

/**
 * Writes one B+ tree from rows in key order. Pages are filled and written as rows arrive, each branch after its last child, so
 * that only one page per level is in memory. Page ids depend only on the rows' lengths, so a first pass that writes nothing finds
 * the ids that the second pass will use.
 */
export class TreeWriter {
  readonly #sink: PageSink;
  readonly #flags: number;
  readonly #leafBytesMin: number;
  readonly #leaf = new Leaf();
  /** Branch levels, from the one above the leaves up. */
  readonly #branches: Level[] = [];

  /**
   * @param flags flags of every element: BUCKET_ELEMENT for a tree of buckets
   * @param leafBytesMin minimum size in bytes of every leaf but the last. A leaf grows to this size with overflow pages
   */
  constructor(sink: PageSink, flags = 0, leafBytesMin = 0) {
    this.#sink = sink;
    this.#flags = flags;
    this.#leafBytesMin = leafBytesMin;
  }

  /** Adds a copy of a row. Keys ascend. */
  add(key: Buffer, value: Buffer): void {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, () => `bbolt: a key of ${key.length} bytes`);
    const { bytes, count } = this.#leaf;
    const isFull = bytes >= this.#leafBytesMin && bytes + ELEMENT_BYTES + key.length + value.length > PAGE_BYTES;
    if (count > 0 && (isFull || count === COUNT_MAX)) this.#writeLeaf();
    this.#leaf.add(key, value);
  }

  /** Ends a tree and returns its value in the tree of buckets. Small trees are inline, as in bbolt. */
  finishBucket(mayInline = true): Buffer {
    const leaf = this.#leaf;
    if (!mayInline || leaf.written || leaf.bytes > INLINE_BYTES_MAX) {
      const out = Buffer.alloc(BUCKET_BYTES);
      const root = this.finish();
      out.writeUInt32LE(root >>> 0, 0);
      out.writeUInt32LE(Math.floor(root / 0x1_0000_0000), 4);
      return out;
    }
    const out = Buffer.alloc(BUCKET_BYTES + leaf.bytes);
    leaf.writeTo(out.subarray(BUCKET_BYTES), 0, this.#flags);
    return out;
  }

  /** Writes the unfinished pages. @returns the root's page id */
  finish(): number {
    const leaf = this.#leaf;
    if (!leaf.written) return this.#putLeaf();
    if (leaf.count > 0) this.#writeLeaf();
    for (let i = 0; ; i++) {
      const level = this.#branches[i]!;
      const isTop = !level.written;
      if (isTop && level.children.length === 1) return level.children[0]!;
      if (isTop) return this.#putBranch(level);
      if (level.keys.length > 0) this.#writeBranch(i);
    }
  }

  #writeLeaf(): void {
    const first = this.#leaf.firstKey();
    this.#addChild(0, first, this.#putLeaf());
  }

  #putLeaf(): number {
    const leaf = this.#leaf;
    const id = this.#sink.take(leaf.bytes);
    if (this.#sink.write !== null) {
      const page = Buffer.allocUnsafeSlow(pageBytes(leaf.bytes));
      leaf.writeTo(page, id, this.#flags);
      this.#sink.write(page);
    }
    leaf.clear();
    return id;
  }

  #addChild(at: number, key: Buffer, child: number): void {
    if (at === this.#branches.length) this.#branches.push(new Level());
    const level = this.#branches[at]!;
    const bytes = ELEMENT_BYTES + key.length;
    const isFull = level.bytes + bytes > PAGE_BYTES || level.keys.length === COUNT_MAX;
    if (isFull && level.keys.length >= CHILDREN_MIN) this.#writeBranch(at);
    level.keys.push(key);
    level.children.push(child);
    level.bytes += bytes;
  }

  #writeBranch(at: number): void {
    const level = this.#branches[at]!;
    const first = level.keys[0]!;
    this.#addChild(at + 1, first, this.#putBranch(level));
  }

  #putBranch(level: Level): number {
    const id = this.#sink.take(level.bytes);
    if (this.#sink.write !== null) {
      const page = Buffer.alloc(pageBytes(level.bytes));
      branchPage(page, id, level);
      this.#sink.write(page);
    }
    level.clear();
    return id;
  }
}

/**
 * Returns an upper bound for the pages of a tree. It holds for keys of at most 200 bytes, such as revisions.
 * @param bytes the total size of the tree's keys, values and elements
 */
export function treePagesMax(bytes: number, leafBytesMin: number): number {
  const leaves = Math.floor(bytes / (leafBytesMin - HEADER_BYTES)) + 1;
  const branches = Math.ceil(leaves / 16) + 4;
  return Math.floor((bytes + HEADER_BYTES * leaves) / PAGE_BYTES) + leaves + branches;
}

/** Rounds used bytes up to whole pages. */
export function pageBytes(used: number): number {
  return Math.ceil(used / PAGE_BYTES) * PAGE_BYTES;
}

function overflowOf(page: Buffer): number {
  return Math.max(0, Math.ceil(page.length / PAGE_BYTES) - 1);
}

function branchPage(out: Buffer, id: number, { keys, children }: Level): void {
  writeHeader(out, id, PageFlag.branch, keys.length, overflowOf(out));
  let element = HEADER_BYTES;
  let at = HEADER_BYTES + ELEMENT_BYTES * keys.length;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    out.writeUInt32LE(at - element, element);
    out.writeUInt32LE(key.length, element + 4);
    out.writeUInt32LE(children[i]! >>> 0, element + 8);
    out.writeUInt32LE(Math.floor(children[i]! / 0x1_0000_0000), element + 12);
    at += key.copy(out, at);
    element += ELEMENT_BYTES;
  }
}
