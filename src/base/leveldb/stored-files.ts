import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KvRow } from '../util/interfaces/env.js';
import { readLoggedBatches } from './log.js';
import type { OnDamage } from './manifest.js';
import { parseManifest } from './manifest.js';
import type { Version } from './table-file.js';
import { compareVersions, TableFile } from './table-file.js';

/**
 * Reads the rows of a closed LevelDB store from its files. LevelDB itself writes to every store that it opens, and stops at the
 * first damaged table. Holds the store's log and the index of each table in memory.
 */
export class LevelFiles {
  /** Ordered by their first keys. */
  readonly #tables: TableFile[];
  readonly #logged: Version[];

  /** @param onDamage gets each damaged place, possibly more than once. Without it, damage throws ERR_CORRUPT */
  constructor(dir: string, onDamage?: OnDamage) {
    const { names, firstLog } = liveFiles(dir, onDamage);
    this.#tables = names.map((name) => new TableFile(join(dir, name), onDamage));
    this.#tables.sort((a, b) => a.first.compare(b.first));
    this.#logged = readLoggedBatches(dir, firstLog, onDamage)
      .flatMap(({ sequence, changes }) => changes.map(([key, value], i) => ({ key, value, sequence: sequence + i })))
      .sort(compareVersions);
  }

  /** Yields the rows with gte <= key < lt, in order. */
  *rows(gte: Buffer, lt: Buffer): Generator<KvRow, void> {
    // The next version of each source, the lowest last. A table is added when its first key is due, so there are few.
    const heads: { version: Version; rest: Iterator<Version> }[] = [];
    const advance = (rest: Iterator<Version>): void => {
      const { done, value: version } = rest.next();
      if (done || version.key.compare(lt) >= 0) return;
      const at = heads.findLastIndex((head) => compareVersions(head.version, version) > 0);
      heads.splice(at + 1, 0, { version, rest });
    };
    advance(this.#loggedFrom(gte));
    let previous: Buffer | null = null;
    for (let added = 0; ; ) {
      while ((this.#tables[added]?.first.compare(heads.at(-1)?.version.key ?? lt) ?? 1) <= 0) {
        advance(this.#tables[added++]!.versions(gte));
      }
      const head = heads.pop();
      if (head === undefined) return;
      const { key, value } = head.version;
      if (value !== null && (previous === null || !previous.equals(key))) yield [key, value];
      previous = key;
      advance(head.rest);
    }
  }

  *#loggedFrom(gte: Buffer): Generator<Version, void> {
    let [low, high] = [0, this.#logged.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#logged[middle]!.key.compare(gte) < 0) low = middle + 1;
      else high = middle;
    }
    for (; low < this.#logged.length; low++) yield this.#logged[low]!;
  }
}

/** Finds the tables and the first log that the MANIFEST names. Where it is damaged and `onDamage` is given, takes all files. */
function liveFiles(dir: string, onDamage?: OnDamage): { names: string[]; firstLog: number } {
  try {
    const path = join(dir, readFileSync(join(dir, 'CURRENT'), 'latin1').trimEnd());
    const manifest = parseManifest(readFileSync(path));
    if (manifest === null)
      throw Object.assign(new Error(`${path} does not read as a MANIFEST`), { code: 'ERR_CORRUPT' });
    const names = manifest.tables.map(({ number }) => fileName(number, 'ldb'));
    // A MANIFEST that has lost its end is well-formed, but names files that LevelDB has deleted since, and lacks the newer tables.
    const needed = manifest.firstLog === 0 ? names : [...names, fileName(manifest.firstLog, 'log')];
    const gone = onDamage && needed.find((name) => !existsSync(join(dir, name)));
    if (gone !== undefined) throw new Error(`${join(dir, gone)} is gone, although ${path} names it`);
    return { names, firstLog: manifest.firstLog };
  } catch (err) {
    if (onDamage === undefined) throw err;
    onDamage((err as Error).message, true);
    return { names: readdirSync(dir).filter((name) => name.endsWith('.ldb')), firstLog: 0 };
  }
}

function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}
