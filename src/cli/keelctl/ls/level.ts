import { groupName } from '../../../base/store/usage.js';
import type * as wire from '../../../base/wire/index.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { onWire, overlap, rangeOfPrefix, ZERO } from '../../../tools/keys/ranges.js';

const PAGE_KEYS_MIN = 64;
const PAGE_KEYS_MAX = 10_000;
/** etcd walks past about this many keys of its index in the time in which it reads one key. */
const WALKS_PER_READ = 30;

export interface Entry {
  /** A whole key, or the prefix of a folder with its last slash. */
  readonly name: string;
  readonly isFolder: boolean;
  keys: number;
}

export type ReadRange = (request: wire.Input<wire.RangeRequest>) => Promise<wire.RangeResponse>;

/**
 * Yields the keys and folders right below a prefix, in order and in batches. If a page ends within a folder, the rest of that folder
 * is counted and skipped, so an entry takes at most two calls.
 * @param parts the parts of the prefix to read, in order
 */
export async function* listLevel(read: ReadRange, prefix: string, parts: readonly KeyRange[]): AsyncGenerator<Entry[]> {
  const entries: Entry[] = [];
  for (const part of parts) {
    let limit = PAGE_KEYS_MIN;
    for (let rest: KeyRange | null = part; rest !== null; ) {
      const { kvs, more, count } = await read({ ...onWire(rest), limit, keysOnly: true });
      for (const { key } of kvs) add(entries, key, prefix);
      if (!more) break;
      rest = { start: kvs.at(-1)!.key + ZERO, end: part.end };
      const last = entries.at(-1)!;
      if (last.isFolder) {
        const folder = rangeOfPrefix(last.name);
        last.keys += (await read({ ...onWire(overlap(rest, folder)!), countOnly: true })).count;
        rest = overlap(rest, { start: folder.end!, end: null });
      }
      // For every page, etcd walks the whole rest of the range. So pages grow, unless a folder was cheaper to skip than to read.
      const wasWorthSkipping = last.keys > Math.min(PAGE_KEYS_MAX, count / WALKS_PER_READ);
      const adapted = wasWorthSkipping ? Math.floor(limit / 2) : 2 * limit;
      limit = Math.min(PAGE_KEYS_MAX, Math.max(PAGE_KEYS_MIN, 16 * entries.length, adapted));
      // The last folder may go on in the next part.
      yield entries.splice(0, entries.length - 1);
    }
  }
  yield entries;
}

function add(entries: Entry[], key: string, prefix: string): void {
  const name = groupName(key, prefix.length, 1);
  const last = entries.at(-1);
  if (last?.name === name) last.keys++;
  else entries.push({ name, isFolder: name.includes('/', prefix.length + 1), keys: 1 });
}
