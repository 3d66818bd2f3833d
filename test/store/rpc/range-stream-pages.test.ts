/** RangeStream on a store that is played by hand, and overwrites the rows that it has lent. */
import { expect, test } from 'vitest';
import type { RangeRequest } from '../../../src/base/wire/index.js';
import {
  encodeRangeRequest,
  makeRangeRequest,
  RangeStreamResponse,
  rowFieldBytes,
} from '../../../src/base/wire/index.js';
import { encodeKeyValue, makeKeyValue } from '../../../src/base/wire/key-value.js';
import type { RowsCallback } from '../../../src/store/mvcc/types.js';
import { RangeStreamCall } from '../../../src/store/rpc/streaming/range-stream.js';

function open(limit: number) {
  const asked: RangeRequest[] = [];
  const sent: Buffer[] = [];
  const member = { clusterId: 1n, memberId: 1n, raftTerm: 1, range: (request: RangeRequest) => asked.push(request) };
  const call = { send: (message: Buffer) => sent.push(message) > 0, end: () => {}, beginChunks: () => {} };
  const stream = new RangeStreamCall(member as never, call as never, {} as never);
  stream.onMessage(encodeRangeRequest({ ...makeRangeRequest(), key: 'a', rangeEnd: 'z', limit }));
  /** Answers with a page that has one row in each chunk. @returns the rows */
  const page = (keys: string[], more: boolean): Buffer[] => {
    const rows = keys.map((key) => encodeKeyValue({ ...makeKeyValue(), key, value: Buffer.from('value') }));
    const left = [...rows];
    const large = {
      sizes: [rows.reduce((bytes, row) => bytes + rowFieldBytes(row.length), 0)],
      isWanted: false,
      pinsRows: false,
      next: (cb: RowsCallback) => cb(null, left.splice(0, 1)),
      close: () => {},
    };
    stream.ok({ revision: 5, kvs: [], more, count: keys.length, large });
    return rows;
  };
  const keys = () =>
    sent.flatMap((chunk) => RangeStreamResponse.decode(chunk).rangeResponse!.kvs.map(({ key }) => key));
  return { stream, asked, page, keys };
}

test('the rows that reach the limit stay intact while the rest is counted', () => {
  const { stream, asked, page, keys } = open(2);
  for (const row of page(['a', 'b'], true)) row.fill(0);
  expect(asked[1]).toMatchObject({ key: 'b\0', countOnly: true });
  stream.ok({ revision: 5, kvs: [], more: false, count: 3 });
  expect(keys()).toEqual(['a', 'b']);
});
