// @module-tag extended
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Codec, TxnRequest } from '../../../src/base/wire/index.js';
import {
  DEPTH_MAX,
  makeRequestOp,
  makeTxnRequest,
  OpKind,
  PutRequest,
  RPCS,
  TxnRequest as TxnRequestCodec,
  WireError,
} from '../../../src/base/wire/index.js';
import { varint } from './arbitraries.js';

const lines = readFileSync(new URL('../../testdata/wire/malformed.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => /^(\S+) (\S+) (.*)$/.exec(line) as RegExpExecArray);

test('the fixture of malformed requests is complete', () => {
  expect(lines.length).toBeGreaterThan(200);
  expect(lines.filter((m) => m[3] === 'ok').length).toBeGreaterThan(50);
});

test.each(lines.map((m): [string, string, string] => [m[1] ?? '', m[2] ?? '', m[3] ?? '']))(
  'a request to %s with the bytes %s has the same verdict as in etcd: %s',
  (path, hex, text) => {
    const codec = RPCS.find((rpc) => rpc.path === path)?.request as Codec<unknown>;
    expect(verdict(codec, Buffer.from(hex === '-' ? '' : hex, 'hex'))).toBe(text);
  },
);

describe('nested messages', () => {
  /** Builds `depth` transactions, each the only operation of the one around it. Each level has two messages. */
  function nested(depth: number): Buffer {
    const [requestTxn, success] = [34, 18];
    const headers: Buffer[] = [];
    let length = 0;
    for (let i = 1; i < depth; i++) {
      for (const tag of [requestTxn, success]) {
        const header = Buffer.concat([Buffer.from([tag]), varint(BigInt(length))]);
        headers.push(header);
        length += header.length;
      }
    }
    return Buffer.concat(headers.reverse());
  }

  test('are read and written up to the bound', () => {
    const bytes = nested(DEPTH_MAX / 2);
    const txn = TxnRequestCodec.decode(bytes);
    let depth = 0;
    for (let t: TxnRequest | null = txn; t !== null; depth++) {
      const op: TxnRequest['success'][number] | undefined = t.success[0];
      t = op?.kind === OpKind.TXN ? op.request : null;
    }
    expect(depth).toBe(DEPTH_MAX / 2);
    expect(TxnRequestCodec.encode(txn)).toEqual(bytes);
  });

  test('are refused beyond the bound, at any depth', () => {
    for (const depth of [DEPTH_MAX / 2 + 2, 5_000, 20_000]) {
      expect(verdict(TxnRequestCodec, nested(depth))).toBe('proto: exceeded maximum recursion depth');
    }
  });

  test('count by their own depth, not by that of earlier messages', () => {
    const ops = Array.from({ length: DEPTH_MAX * 2 }, () => makeRequestOp(OpKind.PUT, PutRequest.make({ key: 'k' })));
    const bytes = TxnRequestCodec.encode({ ...makeTxnRequest(), success: ops });
    expect(TxnRequestCodec.decode(bytes).success).toHaveLength(DEPTH_MAX * 2);
  });

  test('in groups of an unknown field may be nested without end and use no stack', () => {
    const open = Buffer.alloc(200_000, Buffer.from('a306', 'hex'));
    const close = Buffer.alloc(200_000, Buffer.from('a406', 'hex'));
    expect(verdict(PutRequest, Buffer.concat([open, close]))).toBe('ok');
    expect(verdict(PutRequest, open)).toBe('unexpected EOF');
  });
});

function verdict(codec: Codec<unknown>, bytes: Buffer): string {
  try {
    codec.decode(bytes);
    return 'ok';
  } catch (err) {
    expect(err).toBeInstanceOf(WireError);
    return (err as WireError).message;
  }
}
