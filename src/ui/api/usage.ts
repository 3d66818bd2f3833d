import type { Bytes } from './bytes.js';
import { fromBase64, prefixEnd, toBase64 } from './bytes.js';
import { ApiError, read } from './call.js';
import type { Header } from './messages.js';
import { scan } from './scan.js';

const GROUPS_MAX = 100;
/** Codes of a server that lacks Keel.Usage (NOT_FOUND, UNIMPLEMENTED, HTTP's 404), or whose names are too long for it. */
const CANNOT_TELL = [5, 12, 404, 8];

export interface Sum {
  keys: number;
  /** Bytes of keys and values, with `oldBytes`. */
  bytes: number;
  /** Bytes of the versions that the next compaction frees. */
  oldBytes: number;
}

export interface Group extends Sum {
  /** A prefix, or a whole key that has no further slash. */
  readonly name: Bytes;
}

export interface Usage {
  readonly revision: number;
  readonly largest: readonly Group[];
  /** Number of all groups, also of those that are not listed. */
  readonly groups: number;
  readonly total: Sum;
  /** Number of keys that are still to be read. */
  readonly left: number;
  /** Whether the user may read only a part of the prefix. */
  readonly isPartial: boolean;
}

type SumAnswer = Readonly<Partial<Record<'prefix' | 'keys' | 'bytes' | 'old_bytes', string>>>;

interface UsageAnswer {
  readonly header: Header;
  readonly prefixes?: readonly SumAnswer[];
  readonly other_prefixes?: string;
  readonly total?: SumAnswer;
  readonly partial?: boolean;
}

/** Asks Keel, which has the sizes in its index. @returns null if the server cannot tell them */
export async function askUsage(prefix: Bytes): Promise<Usage | null> {
  try {
    const answer = await read<UsageAnswer>('keel/usage', { prefix: toBase64(prefix), limit: GROUPS_MAX });
    const largest = (answer.prefixes ?? []).map(groupOf);
    return {
      revision: Number(answer.header.revision),
      largest,
      groups: largest.length + Number(answer.other_prefixes ?? 0),
      total: groupOf(answer.total ?? {}),
      left: 0,
      isPartial: answer.partial === true,
    };
  } catch (err) {
    if (err instanceof ApiError && CANNOT_TELL.includes(err.code)) return null;
    throw err;
  }
}

function groupOf({ prefix, keys = '0', bytes = '0', old_bytes = '0' }: SumAnswer): Group {
  const oldBytes = Number(old_bytes);
  return { name: fromBase64(prefix), keys: Number(keys), bytes: Number(bytes) + oldBytes, oldBytes };
}

/** Reads all keys and values, and yields the sums after each page. It groups as Keel.Usage does, and sees no old versions. */
export async function* readUsage(prefix: Bytes, stop: AbortSignal): AsyncGenerator<Usage> {
  const total = { keys: 0, bytes: 0, oldBytes: 0 };
  let ended: Group[] = [];
  let groups = 0;
  // The keys of a group are adjacent, so only the last group can still grow.
  let open: Group[] = [];
  for await (const { entries, revision, left } of scan({ from: prefix, end: prefixEnd(prefix) }, stop)) {
    for (const { key, value } of entries) {
      const name = key.slice(0, key.indexOf('/', prefix.length + 1) + 1) || key;
      if (open[0]?.name !== name) {
        ended.push(...open);
        open = [{ name, keys: 0, bytes: 0, oldBytes: 0 }];
        groups++;
      }
      for (const sum of [total, ...open]) {
        sum.keys++;
        sum.bytes += key.length + value.length;
      }
    }
    ended = largestOf(ended);
    const largest = largestOf([...ended, ...open]);
    yield { revision, largest, groups, total, left: left - entries.length, isPartial: false };
  }
}

/** The sort is stable, so groups of the same size stay in the order of their names. */
function largestOf(groups: Group[]): Group[] {
  return groups.sort((a, b) => b.bytes - a.bytes).slice(0, GROUPS_MAX);
}
