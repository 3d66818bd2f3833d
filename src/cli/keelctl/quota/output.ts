import type { PrefixQuota, PrefixUse, QuotaBound, QuotaResponse } from '../../../base/wire/index.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { columnLines, shownName } from '../../common/printers/columns.js';
import { terminalSafeJson } from '../../common/printers/json.js';
import type { Output, Rows } from '../../common/printers/output.js';

export const QUOTA_OUTPUT: Output<QuotaResponse> = {
  simple: (response, hex) =>
    response.quotas.length === 0 ? 'There are no quotas.\n' : `${columnLines(rowsOf(response, hex)).join('\n')}\n`,
  rows: (response) => rowsOf(response, false),
  json: ({ members, quotas, uses, prefixes, stored, whyNotStored }) =>
    terminalSafeJson({
      quotas: quotas.map(({ pattern, bytes, keys, bytesPerSecond }) => ({
        pattern: base64(pattern),
        bytes: bytes?.max ?? null,
        keys: keys?.max ?? null,
        bytes_per_second: bytesPerSecond?.max ?? null,
      })),
      uses: uses.map((use) => ({ ...use, prefix: base64(use.prefix), pattern: base64(use.pattern) })),
      prefixes,
      members: members.map(({ id, name, error }) => ({ id: id.toString(16), name, ...(error !== '' && { error }) })),
      stored,
      ...(!stored && { why_not_stored: whyNotStored }),
    }),
};

export function boundsText({ bytes, keys, bytesPerSecond }: PrefixQuota): string {
  return [
    bytes === null ? 'any size' : formatBytes(bytes.max),
    keys === null ? 'any number of keys' : `${keys.max} ${keys.max === 1 ? 'key' : 'keys'}`,
    bytesPerSecond === null ? 'any rate' : `${formatBytes(bytesPerSecond.max)} per second`,
  ].join(', ');
}

/** Has a row for each listed prefix, and then one for each pattern that no such row names. */
function rowsOf({ quotas, uses, prefixes }: QuotaResponse, hex: boolean): Rows {
  const byPattern = new Map(quotas.map((quota) => [quota.pattern, quota]));
  const named = new Set(uses.filter(({ prefix, pattern }) => prefix === pattern).map(({ pattern }) => pattern));
  const size = (bound: QuotaBound | null | undefined): string => (bound ? formatBytes(bound.max) : '-');
  const row = (quota: PrefixQuota | undefined, use: PrefixUse | null, name: string): string[] => [
    use === null ? '' : formatBytes(use.bytes),
    size(quota?.bytes),
    `${use?.keys ?? ''}`,
    `${quota?.keys?.max ?? '-'}`,
    size(quota?.bytesPerSecond),
    `${use?.rejected ?? ''}`,
    shownName(name, { hex }),
  ];
  return {
    header: ['size', 'max size', 'keys', 'max keys', 'max bytes/s', 'rejected', 'prefix'],
    rows: [
      ...uses.map((use) => row(byPattern.get(use.pattern), use, use.prefix)),
      ...(prefixes > uses.length ? [['', '', '', '', '', '', `(${prefixes - uses.length} more)`]] : []),
      ...quotas.filter(({ pattern }) => !named.has(pattern)).map((quota) => row(quota, null, quota.pattern)),
    ],
  };
}

function base64(key: string): string {
  return Buffer.from(key, 'latin1').toString('base64');
}
