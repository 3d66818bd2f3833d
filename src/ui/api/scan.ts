import type { Bytes } from './bytes.js';
import { toBase64 } from './bytes.js';
import { ApiError, read } from './call.js';
import type { Entry } from './kv.js';
import { entryOf } from './kv.js';
import type { RangeAnswer } from './messages.js';

/** etcd counts all remaining keys for each page, so small pages are slow. */
const PAGE_BYTES = 2 << 20;
const PAGE_KEYS_MAX = 1000;

export interface Scan {
  readonly from: Bytes;
  readonly end: Bytes;
  /** By default, the revision of the store when the first page is read. */
  readonly revision?: number;
  readonly keysOnly?: boolean;
}

export interface ScanPage {
  readonly entries: readonly Entry[];
  readonly revision: number;
  /** Number of keys in this page and in all later pages. */
  readonly left: number;
}

/** Reads a range in pages at one revision. It throws if that revision is compacted, or once `stop` is aborted. */
export async function* scan(range: Scan, stop: AbortSignal): AsyncGenerator<ScanPage> {
  let { from, revision = 0 } = range;
  const rest = { range_end: toBase64(range.end), keys_only: range.keysOnly ?? false };
  // The sizes of values are unknown before they are read, so pages start small.
  for (let limit = 8; ; ) {
    const request = { key: toBase64(from || '\0'), revision, limit, ...rest };
    const page = await read<RangeAnswer>('kv/range', request).catch((err) => {
      // A page that is too large times out, or is rejected with RESOURCE_EXHAUSTED.
      if (limit > 8 && err instanceof ApiError && (err.code === 0 || err.code === 8)) return null;
      throw err;
    });
    stop.throwIfAborted();
    if (page === null) {
      limit = 1;
      continue;
    }
    revision ||= Number(page.header.revision);
    const entries = (page.kvs ?? []).map(entryOf);
    yield { entries, revision, left: Number(page.count ?? 0) };
    if (!page.more) return;
    from = `${entries.at(-1)?.key}\0`;
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    limit = Math.min(Math.ceil((entries.length * PAGE_BYTES) / bytes), 4 * limit, PAGE_KEYS_MAX);
  }
}
