import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Rng } from '../../../src/base/util/rng.js';

export interface Damage {
  /** Name of the damaged file, without its directory. */
  readonly file: string;
  readonly what: string;
  undo(): void;
}

/** Patterns of file names. A kind is drawn first, so that many value files do not crowd out the one MANIFEST. */
const KINDS = [/\.ldb$/, /\.ldb$/, /\.log$/, /^MANIFEST/, /\.val$/, /^wal\.|\.wal$/, /./];
const SECTOR_BYTES = 512;

/** Deletes, truncates or changes one file below these directories. */
export function drawDamage(rng: Rng, folders: readonly string[]): Damage {
  const files = folders
    .flatMap((dir) => readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => join(dir, name)))
    .filter((path) => statSync(path).isFile())
    .sort();
  const kinds = KINDS.map((kind) => files.filter((path) => kind.test(basename(path))));
  const candidates = rng.pick(kinds.filter(({ length }) => length > 0));
  const path = rng.chance(3, 10) ? candidates.at(-1)! : rng.pick(candidates);
  const original = readFileSync(path);
  const [what, bytes] = damaged(rng, Buffer.from(original));
  if (bytes === null) rmSync(path);
  else writeFileSync(path, bytes);
  return { file: basename(path), what, undo: () => writeFileSync(path, original) };
}

function damaged(rng: Rng, bytes: Buffer): [what: string, bytes: Buffer | null] {
  // A segment of the WAL ends in zeros, where damage changes little.
  const used = bytes.findLastIndex((byte) => byte !== 0) + 1;
  if (used === 0 || rng.chance(1, 4)) return ['is missing', null];
  const at = rng.chance(3, 10) ? used - 1 - rng.below(Math.min(used, 200)) : rng.below(used);
  const sector = at - (at % SECTOR_BYTES);
  switch (rng.pick(['empty', 'cut', 'cut', 'zero tail', 'zero sector', 'bit', 'bytes'] as const)) {
    case 'empty':
      return ['is empty', Buffer.alloc(0)];
    case 'cut':
      return [`is cut at byte ${at}`, bytes.subarray(0, at)];
    case 'zero tail':
      return [`has zeros from byte ${at} on`, bytes.fill(0, at)];
    case 'zero sector':
      return [`has a sector of zeros at byte ${sector}`, bytes.fill(0, sector, Math.min(used, sector + SECTOR_BYTES))];
    case 'bit':
      bytes[at]! ^= 1 << rng.below(8);
      return [`has a flipped bit in byte ${at}`, bytes];
    case 'bytes':
      for (let i = at; i < Math.min(used, at + 8); i++) bytes[i] = rng.below(256);
      return [`has random bytes at byte ${at}`, bytes];
  }
}
