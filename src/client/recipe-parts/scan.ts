import type { CallOptions } from '../calls/caller.js';
import { abortable } from '../calls/iterators.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, resolveRange } from '../messages/bytes.js';
import { CALL_ALIASES, CALL_NAMES, optionsOf } from '../messages/option-names.js';
import type { KeyValue, RangeResult } from '../messages/results.js';
import type { BasicClient } from '../services/basic-client.js';

/** Options of scan and entries. `timeoutMs` holds for each page. */
export interface ScanOptions extends CallOptions {
  /** Read as of this revision. Default: that of the first page. */
  readonly revision?: number | undefined;
  /** Read up to this key, which is left out, in place of the keys with a prefix. */
  readonly rangeEnd?: Bytes | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Keys in a page. Default: the server's chunks, or as many as make about 4 MiB, at most 10,000. */
  readonly pageSize?: number | undefined;
}

export const SCAN_NAMES = { ...CALL_NAMES, revision: true, rangeEnd: true, keysOnly: true, pageSize: true } as const;
export const SCAN_ALIASES = { ...CALL_ALIASES, rev: 'revision', batchSize: 'pageSize', end: 'rangeEnd' };

const readOptions = optionsOf<ScanOptions>('scan', SCAN_NAMES, {
  ...SCAN_ALIASES,
  limit: 'get(prefix, { prefix: true, limit })',
});

const PAGE_BYTES = 4 * 1024 * 1024;
/** The first page is small, since the size of the values is not known yet. */
const FIRST_PAGE_KEYS = 16;
export const PAGE_KEYS_MAX = 10_000;

/**
 * Yields the keys with a prefix in pages, all at one revision. There is at least one page. The first is a call of its own,
 * since a stream tells its revision only at the end. The others come as a stream until that fails, and then as calls.
 */
export async function* pages(
  client: BasicClient,
  prefix: Bytes,
  options: Omit<ScanOptions, 'signal'>,
  signal: AbortSignal,
): AsyncGenerator<Pick<RangeResult, 'header' | 'kvs'>> {
  const { pageSize, rangeEnd: end, ...rest } = options;
  const range = resolveRange(prefix, end === undefined ? { prefix: true } : { rangeEnd: end });
  const rangeEnd = fromKey(range.rangeEnd);
  let from = fromKey(range.key || '\0');
  let revision = options.revision ?? 0;
  let limit = pageSize ?? FIRST_PAGE_KEYS;
  let triesStream = pageSize === undefined;
  for (;;) {
    const page = await client.get(from, { ...rest, rangeEnd, revision, limit, signal });
    const last = page.kvs.at(-1);
    const bytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    if (last !== undefined) from = keyAfter(last);
    if (revision <= 0) revision = page.header.revision;
    yield page;
    if (!page.more || last === undefined) return;
    limit = pageSize ?? Math.min(PAGE_KEYS_MAX, 8 * limit, Math.ceil((limit * PAGE_BYTES) / bytes));
    if (!triesStream) continue;
    triesStream = false;
    try {
      for await (const { kvs } of client.kv.stream(from, { ...rest, rangeEnd, revision, signal })) {
        if (kvs.length === 0) continue;
        from = keyAfter(kvs.at(-1) as KeyValue);
        yield { header: page.header, kvs };
      }
      return;
    } catch (err) {
      // The next call goes to a member that works, renews the token, or meets the same error.
      if (!(err instanceof KeelError)) throw err;
    }
  }
}

function keyAfter({ key }: KeyValue): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

/** Yields what `read` makes of each key with a prefix. */
export function scan<T>(
  client: BasicClient,
  prefix: Bytes,
  given: ScanOptions | undefined,
  read: (kv: KeyValue) => T | Promise<T>,
): AsyncGenerator<T> {
  return abortable(
    'finite',
    () => readOptions(given),
    async function* (signal, options) {
      for await (const { kvs } of pages(client, prefix, options, signal)) {
        for (const kv of kvs) {
          if (signal.aborted) return;
          yield read(kv);
        }
      }
    },
  );
}
