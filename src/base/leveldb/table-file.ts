import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import type { OnDamage } from './manifest.js';
import { Varints, verified } from './manifest.js';
import { unsnappy } from './snappy.js';
import type { Handle } from './tables.js';
import { FOOTER_BYTES, handleAt, TRAILER_BYTES } from './tables.js';

/** A write of a key. The write with the highest sequence number counts. */
export interface Version {
  readonly key: Buffer;
  readonly sequence: number;
  /** Null for a deletion. */
  readonly value: Buffer | null;
}

/** Entry of a block. That of an index has a handle even if its key is a deletion's. */
type Entry = Version & { readonly bytes: Buffer };

/** Bytes after a key in a table: 1 for a value or 0 for a deletion, then the sequence number. */
const TAG_BYTES = 8;

export function compareVersions(a: Version, b: Version): number {
  return a.key.compare(b.key) || b.sequence - a.sequence;
}

/** Reads a table of LevelDB from its file (format: tables.ts), and verifies each block. */
export class TableFile {
  readonly #path: string;
  readonly #onDamage: OnDamage | undefined;
  /** The blocks, each with a key that none of its keys exceeds. */
  readonly #blocks: { readonly last: Buffer; readonly handle: Handle }[] = [];
  /** No key of the table is lower. */
  readonly first: Buffer;

  /** @param onDamage gets each damaged place, and reading goes on with what is left. Without it, damage throws ERR_CORRUPT */
  constructor(path: string, onDamage?: OnDamage) {
    this.#path = path;
    this.#onDamage = onDamage;
    try {
      const footer = new Varints(this.#read(statSync(path).size - FOOTER_BYTES, FOOTER_BYTES));
      handleAt(footer);
      for (const { key, bytes } of this.#block(handleAt(footer))) {
        this.#blocks.push({ last: key, handle: handleAt(new Varints(bytes)) });
      }
    } catch (err) {
      this.#damaged(`${path}: ${(err as Error).message}`);
    }
    this.first = (this.#blocks[0] && this.#block(this.#blocks[0].handle)[0]?.key) ?? Buffer.alloc(0);
  }

  /** Yields the versions of keys from `gte` on, in order. */
  *versions(gte: Buffer): Generator<Version, void> {
    let from = gte;
    for (const { last, handle } of this.#blocks) {
      if (last.compare(gte) < 0) continue;
      // Only a damaged block has keys outside of its range.
      for (const version of this.#block(handle)) {
        if (version.key.compare(from) >= 0 && version.key.compare(last) <= 0) yield version;
      }
      from = last;
    }
  }

  #block({ at, bytes }: Handle): Entry[] {
    const where = `${this.#path} at byte ${at}`;
    let block: Buffer;
    try {
      block = this.#read(at, bytes + TRAILER_BYTES);
    } catch (err) {
      this.#damaged(`${where}: ${(err as Error).message}`);
      return [];
    }
    const stored = block.subarray(0, bytes + 1);
    const checked = verified(stored, block.readUInt32LE(bytes + 1), this.#onDamage !== undefined);
    if (checked === null) this.#damaged(`${where}: a block fails its checksum`);
    else if (checked.isMended) this.#onDamage?.(`${where}: a flipped bit was corrected`, false);
    const data = checked?.bytes ?? stored;
    const contents = data[bytes] === 1 ? unsnappy(data.subarray(0, bytes)) : data.subarray(0, bytes);
    const versions = contents === null ? [] : versionsOf(contents);
    if (checked !== null && contents === null) this.#damaged(`${where}: a block does not uncompress`);
    // Rows have checksums of their own, so those of a damaged block are worth a try.
    return checked === null ? versions.filter(({ value }) => value !== null).sort(compareVersions) : versions;
  }

  #read(at: number, bytes: number): Buffer {
    const fd = openSync(this.#path, 'r');
    try {
      // A footer has no checksum, so a damaged one can ask for gigabytes.
      const isInside = at >= 0 && at + bytes <= fstatSync(fd).size;
      const buf = isInside ? Buffer.allocUnsafe(bytes) : null;
      if (buf === null || readSync(fd, buf, 0, bytes, at) < bytes) throw new Error('the file is too short');
      return buf;
    } finally {
      closeSync(fd);
    }
  }

  #damaged(what: string): void {
    if (this.#onDamage === undefined) throw Object.assign(new Error(what), { code: 'ERR_CORRUPT' });
    this.#onDamage(what, true);
  }
}

/**
 * Reads the entries of a block, up to the first that is malformed. A key shares its first bytes with the key before it.
 *
 *   | entries | offset of each restart, 4 | number of restarts, 4 |                 little-endian
 *   entry  | shared, unshared, value length as varints | unshared bytes of the key and its tag | value |
 */
function versionsOf(contents: Buffer): Entry[] {
  const versions: Entry[] = [];
  if (contents.length < 4) return versions;
  const end = contents.length - 4 * (1 + contents.readUInt32LE(contents.length - 4));
  const r = new Varints(contents);
  for (let tagged = Buffer.alloc(0); r.pos < end; ) {
    const [shared, unshared, valueBytes] = [r.next(), r.next(), r.next()];
    const keyBytes = shared + unshared - TAG_BYTES;
    const valueAt = r.pos + unshared;
    if (r.overrun || shared > tagged.length || keyBytes < 0 || valueAt + valueBytes > end) break;
    tagged = Buffer.concat([tagged.subarray(0, shared), contents.subarray(r.pos, valueAt)]);
    r.pos = valueAt + valueBytes;
    const bytes = contents.subarray(valueAt, r.pos);
    const value = tagged[keyBytes] === 0 ? null : bytes;
    versions.push({ key: tagged.subarray(0, keyBytes), sequence: tagged.readUIntLE(keyBytes + 1, 6), value, bytes });
  }
  return versions;
}
