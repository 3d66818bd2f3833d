import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { escapeHtml } from '../../../src/base/go/escape-html.js';
import type { AnyCodec } from '../../../src/base/wire/index.js';
import {
  AlarmResponse,
  KeyValue,
  RPCS,
  TxnRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/base/wire/index.js';
import { fromJson } from '../../../src/store/gateway/json/codec/decode.js';
import { toJson } from '../../../src/store/gateway/json/codec/encode.js';
import { JsonSplitter } from '../../../src/store/gateway/json/codec/splitter.js';
import { arbitraryMessage } from '../../base/wire/arbitraries.js';
import { check } from '../../support/vitest/fc.js';

const read = (codec: AnyCodec, text: string): unknown =>
  codec.decode(fromJson(codec, Buffer.from(text), Infinity).bytes!);

describe('messages as JSON', () => {
  const codecs = [
    ...new Set(RPCS.flatMap((rpc) => (rpc.gateway.length > 0 ? [rpc.request, rpc.response] : []))),
  ] as AnyCodec[];

  test('are unchanged for every rpc after a round trip', () => {
    for (const codec of codecs) {
      check(
        fc.property(arbitraryMessage(codec), (message) => {
          const json = toJson(codec, message);
          JSON.parse(json);
          expect(codec.encode(read(codec, json) as never)).toEqual(codec.encode(message as never));
        }),
        { runs: 20 },
      );
    }
  });

  test('are measured exactly, but not kept, beyond the limit on their size', () => {
    check(
      fc.property(arbitraryMessage(TxnRequest), fc.nat(300), (message, bytesMax) => {
        const { length } = TxnRequest.encode(message as never);
        const { size, bytes } = fromJson(TxnRequest, Buffer.from(toJson(TxnRequest, message)), bytesMax);
        expect([size, bytes?.length]).toEqual([length, length > bytesMax ? undefined : length]);
      }),
    );
  });

  test('leave out zero values, except the set field of a oneof', () => {
    expect(toJson(KeyValue, KeyValue.make())).toBe('{}');
    expect(toJson(WatchRequest, WatchRequest.make({ kind: 3, request: {} } as never))).toBe('{"progress_request":{}}');
    expect(toJson(AlarmResponse, AlarmResponse.make({ alarms: [{ memberId: 2n ** 64n - 1n, alarm: 1 }] }))).toBe(
      '{"alarms":[{"memberID":"18446744073709551615","alarm":"NOSPACE"}]}',
    );
    expect(toJson(AlarmResponse, AlarmResponse.make({ alarms: [{ memberId: 1n, alarm: 9 }] }))).toBe(
      '{"alarms":[{"memberID":"1","alarm":9}]}',
    );
  });

  test('do not confuse field names with properties of objects', () => {
    for (const name of ['__proto__', 'constructor', 'toString', 'kind', 'request', 'targetUnion']) {
      expect(read(TxnRequest, `{"${name}":{"a":1},"compare":[]}`)).toEqual(TxnRequest.make());
    }
    expect(({} as { a?: number }).a).toBeUndefined();
  });

  test('in a stream are safe within HTML', () => {
    const json = toJson(WatchResponse, WatchResponse.make({ cancelReason: '</script>&\u2028' }));
    expect(escapeHtml(json)).toBe('{"cancel_reason":"\\u003c/script\\u003e\\u0026\\u2028"}');
    expect(JSON.parse(escapeHtml(json))).toEqual({ cancel_reason: '</script>&\u2028' });
  });
});

describe('the JSON splitter', () => {
  function all(chunks: Buffer[]): string[] {
    const splitter = new JsonSplitter();
    const found: string[] = [];
    const take = (): void => {
      for (let piece = splitter.next(); piece.kind === 'value'; piece = splitter.next()) {
        found.push(piece.bytes.toString());
      }
    };
    for (const chunk of chunks) {
      splitter.push(chunk);
      take();
    }
    splitter.end();
    take();
    const last = splitter.next();
    return last.kind === 'error' ? [...found, `! ${last.text}`] : found;
  }

  test('finds the same values however the body is split into chunks', () => {
    const space = fc.constantFrom('', ' ', '\n', '\r\n\t ');
    const bodies = fc.array(fc.tuple(fc.jsonValue(), space), { maxLength: 5 });
    check(
      fc.property(bodies, fc.array(fc.nat(40)), (values, cuts) => {
        // Numbers need a separator.
        const text = values.map(([value, gap]) => `${JSON.stringify(value)}${gap === '' ? ' ' : gap}`).join('');
        const bytes = Buffer.from(text);
        const chunks: Buffer[] = [];
        let at = 0;
        for (const cut of cuts) {
          chunks.push(bytes.subarray(at, at + cut));
          at += cut;
        }
        chunks.push(bytes.subarray(at));
        expect(all(chunks)).toEqual(values.map(([value]) => JSON.stringify(value)));
      }),
    );
  });

  test('accepts and refuses the same input as JSON.parse', () => {
    const text = fc.string({ unit: fc.constantFrom(...'{}[],:"\\ae1-.+0tu ') });
    check(
      fc.property(text, (json) => {
        let isJson = true;
        try {
          JSON.parse(json);
        } catch {
          isJson = false;
        }
        const found = all([Buffer.from(json)]);
        if (isJson) expect(found).toEqual([json.trim()]);
        // Several values may follow each other; the rest must then be an error.
        else expect(found.length === 1 && !found[0]!.startsWith('!') && found[0] === json.trim()).toBe(false);
      }),
      { runs: 2000 },
    );
  });

  test('reports the bytes that it holds', () => {
    const splitter = new JsonSplitter();
    splitter.push(Buffer.from('{"a":1}   {"b"'));
    expect(splitter.next().kind).toBe('value');
    expect(splitter.next().kind).toBe('more');
    expect(splitter.pendingBytes).toBe(4);
  });
});

test('a property name of Object.prototype is not accepted as an enum value', () => {
  const alarms = read(AlarmResponse, '{"alarms":[{"alarm":"constructor"},{"alarm":"__proto__"}]}');
  expect(toJson(AlarmResponse, alarms)).toBe('{"alarms":[{},{}]}');
});

test('the JSON splitter copies a value that comes in small chunks only a few times, and keeps earlier values whole', () => {
  const splitter = new JsonSplitter();
  splitter.push(Buffer.from('[1'));
  splitter.push(Buffer.from(']"'));
  const first = splitter.next();
  const before = process.cpuUsage();
  for (let i = 0; i < 50_000; i++) {
    splitter.push(Buffer.alloc(40, 'a'));
    splitter.next();
  }
  // A copy for each chunk takes over ten seconds.
  expect(process.cpuUsage(before).user).toBeLessThan(2e6);
  splitter.push(Buffer.from('"'));
  const second = splitter.next();
  expect(second.kind === 'value' && second.bytes.toString()).toBe(`"${'a'.repeat(2e6)}"`);
  expect(first).toEqual({ kind: 'value', bytes: Buffer.from('[1]') });
});
