import type { Env, KvChange, KvOpenOptions } from '../../../base/util/interfaces/env.js';
import { COUNTERS_ROW, parseCounters } from './counters.js';
import { unsealed } from './row.js';
import type { ValueFile } from './values/catalog.js';
import { CATALOG_ROWS } from './values/catalog.js';
import { valuePath } from './values/pointer.js';

/**
 * In a copy of a running member, LevelDB's log may be newer than the value files, and point past their ends. The store is then rewound to
 * its last flush whose values are all present, and the later entries are replayed from the write-ahead log.
 * @param replayFrom lowest index of a flush that may be dropped
 */
export function rewindToValues(env: Env, dir: string, replayFrom: number): Pick<KvOpenOptions, 'rewind'> {
  if (replayFrom === Number.POSITIVE_INFINITY || !env.disk.list(dir).some((name) => name.endsWith('.val'))) return {};
  const isShort = ([key, stored]: KvChange): boolean => {
    if (stored === null) return false;
    const { number, size } = JSON.parse(unsealed(key, stored).toString()) as ValueFile;
    return env.disk.size(valuePath(dir, number)) < size;
  };
  const rewind = (batches: readonly (readonly KvChange[])[]): number => {
    const short = new Set<string>();
    let kept = 0;
    for (const [i, changes] of batches.entries()) {
      for (const change of changes.filter(isCatalogEntry)) {
        if (isShort(change)) short.add(change[0].toString('hex'));
        else short.delete(change[0].toString('hex'));
      }
      if (short.size === 0) kept = i + 1;
    }
    const counters = batches
      .slice(kept)
      .flat()
      .find(([key]) => key.equals(COUNTERS_ROW))?.[1];
    return counters && parseCounters(counters).index < replayFrom ? batches.length : kept;
  };
  return { rewind };
}

function isCatalogEntry([key]: KvChange): boolean {
  const { gte } = CATALOG_ROWS;
  return key.length > gte.length && key[0] === gte[0] && key[1] === gte[1];
}
