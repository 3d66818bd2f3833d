import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Entry, entryWire } from '../../../src/base/wire/index.js';
import {
  decodeForward,
  decodeMessages,
  encodeForward,
  encodeMessages,
} from '../../../src/store/peer/frames/envelope.js';
import type { MessageKind } from '../../../src/store/raft/index.js';
import { Message } from '../../../src/store/raft/index.js';
import { check } from '../../support/vitest/fc.js';

const index = fc.nat(2 ** 31);
const entry = fc
  .tuple(fc.constantFrom(0, 1), index, index, fc.uint8Array({ maxLength: 300 }))
  .map(([type, term, at, data]) => new Entry(type, term, at, Buffer.from(data)));

const message = fc
  .record({
    kind: fc.constantFrom(3, 4, 5, 6, 8, 9, 14, 15, 16, 17, 18),
    term: index,
    logTerm: index,
    index,
    commit: index,
    reject: fc.boolean(),
    byKind: index,
    context: fc.nat(Number.MAX_SAFE_INTEGER),
    entries: fc.array(entry, { maxLength: 5 }),
  })
  .map(({ kind, term, byKind, ...rest }) => {
    const field = kind === 5 || kind === 17 ? 'commitTerm' : kind === 4 && rest.reject ? 'rejectHint' : 'session';
    return Object.assign(new Message(kind as MessageKind, 2n, 1n, term), rest, { [field]: byKind });
  });

const plain = (m: Message) => ({
  ...m,
  entries: m.entries.map((e) => [e.type, e.term, e.index, e.data.toString('hex')]),
});

describe('raft messages in one frame', () => {
  test('survive a round trip, with sender and receiver', () => {
    check(
      fc.property(fc.array(message, { maxLength: 6 }), (sent) => {
        const { chunks, bytes } = encodeMessages(sent);
        const payload = Buffer.concat(chunks);
        expect(payload.length).toBe(bytes);
        expect(decodeMessages(payload, 1n, 2n).map(plain)).toEqual(sent.map(plain));
      }),
    );
  });

  test.each([
    ['Vote', { kind: 5, commitTerm: 77 }, '0b00000091990503000000004d0090'],
    ['PreVote', { kind: 17, commitTerm: 77 }, '0b00000091991103000000004d0090'],
    ['rejected AppResp', { kind: 4, reject: true, rejectHint: 77 }, '0b00000091990403000000014d0090'],
    ['AppResp', { kind: 4, session: 77 }, '0b00000091990403000000004d0090'],
    ['Heartbeat', { kind: 8, session: 77 }, '0b00000091990803000000004d0090'],
    ['HeartbeatResp', { kind: 9, reject: true, session: 77 }, '0b00000091990903000000014d0090'],
  ])('a %s has the bytes that Keel 0.1.0 sends and reads', (_name, fields, hex) => {
    const sent = Object.assign(new Message(3, 2n, 1n, 3), fields);
    expect(Buffer.concat(encodeMessages([sent]).chunks).toString('hex')).toBe(hex);
    expect(decodeMessages(Buffer.from(hex, 'hex'), 1n, 2n)).toEqual([sent]);
  });

  test('a decoded entry keeps the received bytes', () => {
    const { chunks } = encodeMessages([
      Object.assign(new Message(3, 2n, 1n, 1), { entries: [new Entry(0, 1, 7, Buffer.from('x'))] }),
    ]);
    const [got] = decodeMessages(Buffer.concat(chunks), 1n, 2n);
    expect(got?.entries[0]?.wire?.toString('hex')).toBe(
      entryWire(new Entry(0, 1, 7, Buffer.from('x'))).toString('hex'),
    );
  });

  test('a truncated payload is refused, at any length', () => {
    const one = Object.assign(new Message(3, 2n, 1n, 1), { entries: [new Entry(0, 1, 7, Buffer.from('abc'))] });
    const payload = Buffer.concat(encodeMessages([one]).chunks);
    for (let n = 0; n < payload.length; n++) expect(() => decodeMessages(payload.subarray(0, n), 1n, 2n)).toThrow();
  });
});

describe('forwarded proposals', () => {
  test('survive a round trip, and a truncated payload is refused', () => {
    const sent = [Buffer.from('a'), Buffer.alloc(0), Buffer.alloc(300, 7)];
    const { chunks, bytes } = encodeForward(sent);
    const payload = Buffer.concat(chunks);
    expect(payload.length).toBe(bytes);
    expect(decodeForward(payload)).toEqual(sent);
    for (let n = 0; n < payload.length; n++) expect(() => decodeForward(payload.subarray(0, n))).toThrow();
  });
});
