// @module-tag extended

import { afterEach, beforeEach, expect, test } from 'vitest';
import { Cluster } from '../../support/servers/cluster.js';

let cluster: Cluster;

// The member exits if a body ever takes more heap than this.
beforeEach(async () => {
  cluster = await Cluster.start({ size: 1, flags: ['--memory-budget=256MiB'], nodeArgs: ['--max-old-space-size=64'] });
});
afterEach(() => cluster.dispose());

const list = (count: number, item: string): string => `[${Array(count).fill(item)}]`;
/** Nests transactions, with one list of each width on the way to a leaf. */
const tree = (widths: number[], leaf: string): string =>
  widths.reduceRight((inner, width) => `{"success":${list(width, `{"request_txn":${inner}}`)}}`, `{${leaf}}`);
const NO_ROOM = "the transaction does not fit the member's memory budget";
const TOO_MANY = 'etcdserver: too many operations in txn request';

test.for<[string, () => string, number, string]>([
  [
    'more operations than fit into a request',
    () => `{"success":${list(2_600_000, '{}')}}`,
    429,
    'grpc: received message larger than max (5200000 vs. 2097152)',
  ],
  ['a million compares', () => `{"compare":${list(1_000_000, '{}')}}`, 400, TOO_MANY],
  ['a million compares in nested transactions', () => tree([100, 100], `"compare":${list(100, '{}')}`), 429, NO_ROOM],
  ['375,000 nested transactions, in lists within the limit', () => tree([25, 25, 12, 49], ''), 429, NO_ROOM],
  ['as many nested transactions as fit', () => tree([25, 25, 78], ''), 200, '"succeeded":true'],
  ['millions of escapes', () => `{"unknown":"${'a\\n'.repeat(2_600_000)}"}`, 200, '"succeeded":true'],
  ['millions of lines before an error', () => `{${'\n'.repeat(7_800_000)}"success":1}`, 400, '(line 7800001:11)'],
  ['a long line before an error', () => `{"a":"${'é'.repeat(3_900_000)}","success":1}`, 400, '(line 1:3900019)'],
  ['a long invalid value', () => `{"compare":[{"key":"${'<'.repeat(7_800_000)}"}]}`, 400, 'invalid value for bytes'],
])('a member with a heap of 64 MiB responds to a JSON body with %s', async ([, body, status, text]) => {
  const response = await fetch(`http://${cluster.first.endpoint}/v3/kv/txn`, { method: 'POST', body: body() });
  const received = await response.text();
  if (!response.ok) expect(received.length).toBeLessThan(10_000);
  expect([response.status, received]).toEqual([status, expect.stringContaining(text)]);
});
