/** Calls that share requests, over connections whose every end the test chooses. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BatchResult } from '../../../src/base/wire/index.js';
import { BATCH_LIMITS, BatchRequest, BatchResponse, KV, BatchResult as Result } from '../../../src/base/wire/index.js';
import { sharingDialer } from '../../../src/client/core/sharing/sharing-connection.js';
import type { Status } from '../../../src/client/core/status.js';
import { GrpcCode, judge } from '../../../src/client/core/status.js';
import type { Connection } from '../../../src/client/core/transport.js';
import { KeelError } from '../../../src/client/errors.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import type { FakeStream } from '../fake.js';
import { FakeNetwork } from '../fake.js';

const KINDS = {
  get: (key: string) => [KV.Range.path, KV.Range.request.encode({ key })],
  put: (key: string) => [KV.Put.path, KV.Put.request.encode({ key, value: Buffer.alloc(300) })],
  list: (key: string) => [KV.Range.path, KV.Range.request.encode({ key, rangeEnd: 'z' })],
  swap: (key: string) => [KV.Put.path, KV.Put.request.encode({ key, prevKv: true })],
  large: (key: string) => [KV.Put.path, KV.Put.request.encode({ key, value: Buffer.alloc(9000) })],
} satisfies Record<string, (key: string) => [string, Buffer]>;
type Kind = keyof typeof KINDS;

const callsOf = (stream: FakeStream) => BatchRequest.decode(stream.sent[0]!).calls;
/** A range and a put have their key in the same field. */
const keyOf = (request: Buffer) => KV.Range.request.decode(request.subarray(0, 2 + request[1]!)).key;

function answer(stream: FakeStream, results: Partial<BatchResult>[]): void {
  stream.push(BatchResponse.encode({ results: results.map((result) => Result.make(result)) }));
}

/** Returns a connection that has one call in flight, and whose probe has not been sent. */
function connect() {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  const inner = network.dial('a');
  /** What has left the connection, in order. */
  const left: (Buffer | FakeStream)[] = [];
  const recording: Connection = {
    close: inner.close,
    unary: (path, request, options, done) => {
      left.push(request);
      return inner.unary(path, request, options, done);
    },
    stream: (path, options, handlers) => {
      const stream = inner.stream(path, options, handlers);
      left.push(network.last);
      return stream;
    },
  };
  const connection = sharingDialer({ dial: () => recording }, time.env()).dial('a');
  const ends = new Map<string, { status: Status; reply: Buffer | null }>();
  const call = (kind: Kind, key: string, timeoutMs = 0) => {
    const [path, request] = KINDS[kind](key);
    return connection.unary(path, request, { timeoutMs, metadata: null }, (status, reply) => {
      expect(ends.has(key)).toBe(false);
      ends.set(key, { status, reply });
    });
  };
  const sentKeys = () =>
    left.flatMap((one) => (Buffer.isBuffer(one) ? [keyOf(one)] : callsOf(one).map(({ request }) => keyOf(request))));
  const passProbe = () => {
    answer(network.last, []);
    network.last.end(GrpcCode.OK, '');
    time.advance(1);
  };
  call('get', 'first');
  return { time, network, connection, call, ends, left, sentKeys, passProbe };
}

/** Returns such a connection after its probe has passed. */
function sharing() {
  const world = connect();
  world.call('get', 'second');
  world.time.advance(1);
  world.passProbe();
  world.left.length = 0;
  return world;
}

test('a call goes at once on a connection without another in flight, and no probe is sent for it (C18)', () => {
  const { network, sentKeys, time } = connect();
  expect(sentKeys()).toEqual(['first']);
  time.advance(1000);
  expect(network.streams).toEqual([]);
});

test('calls leave in the order in which they were made, within the limits, and a cancelled one never does (C19)', () => {
  const step = fc.record({
    kind: fc.constantFrom<Kind>('get', 'get', 'put', 'put', 'put', 'list', 'swap', 'large'),
    times: fc.constantFrom(1, 1, 1, 70, 300),
    next: fc.constantFrom('', '', '', 'cancel', 'turn'),
  });
  const property = fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
    const { time, call, left, sentKeys } = sharing();
    const expected: string[] = [];
    for (const [i, { kind, times, next }] of steps.entries()) {
      const keys = Array.from({ length: times }, (_, j) => `${kind}-${i}-${j}`);
      const last = keys.map((key) => call(kind, key)).at(-1)!;
      expected.push(...keys);
      expect(last.isUnsent).toBe(kind === 'get' || kind === 'put');
      if (next === 'cancel' && last.isUnsent) expected.pop();
      if (next === 'cancel') last.cancel();
      if (next === 'turn') time.advance(1);
    }
    time.advance(1);
    expect(sentKeys()).toEqual(expected);
    for (const stream of left.filter((one) => !Buffer.isBuffer(one)) as FakeStream[]) {
      expect(stream.sent[0]!.length).toBeLessThanOrEqual(BATCH_LIMITS.requestBytes);
      expect(callsOf(stream).length).toBeLessThanOrEqual(BATCH_LIMITS.calls);
      for (const { request } of callsOf(stream)) expect(keyOf(request)).toMatch(/^(get|put)-/);
    }
  });
  fc.assert(property, { seed: 178 });
});

test('a write without a result is repeated only if its request certainly began no call (C20)', () => {
  const end = fc.record({
    code: fc.integer({ min: 0, max: 16 }),
    message: fc.constantFrom('broken', 'etcdserver: no leader', 'etcdserver: invalid auth token'),
    sent: fc.boolean(),
    hasResponse: fc.boolean(),
  });
  const property = fc.property(end, ({ code, message, sent, hasResponse }) => {
    const { time, network, call, ends, sentKeys } = sharing();
    call('put', 'a');
    call('put', 'b');
    time.advance(1);
    if (hasResponse) answer(network.last, [{ call: 0, response: Buffer.from('a') }]);
    network.last.end(code, message, sent);
    time.advance(1);

    if (hasResponse) expect(`${ends.get('a')?.reply}`).toBe('a');
    const status = ends.get('b')?.status;
    const isRepeated = status === undefined ? sentKeys().at(-1) === 'b' : judge(status, 'write') !== 'final';
    expect(isRepeated).toBe(!hasResponse && (!sent || code === GrpcCode.UNIMPLEMENTED));
    if (isRepeated) return;
    expect(KeelError.fromStatus(status!).mayHaveHappened).toBe(true);
    expect(judge(status!, 'read')).toBe('retry');
  });
  fc.assert(property, { seed: 178, numRuns: 400 });
});

test('each call has its own result, deadline and cancellation, and the request ends with its last call (C18)', () => {
  const { time, network, call, ends } = sharing();
  call('put', 'slow', 500);
  call('put', 'refused');
  const cancelled = call('get', 'cancelled');
  call('get', 'quick', 9000);
  time.advance(1);
  const stream = network.last;
  expect(callsOf(stream).map(({ timeoutMs }) => timeoutMs)).toEqual([500, 0, 0, 9000]);

  answer(stream, [
    { call: 3, response: Buffer.from('value') },
    { call: 1, code: 3, message: 'too many', exceeded: 128 },
  ]);
  cancelled.cancel();
  time.advance(1);
  expect(Object.fromEntries(ends)).toMatchObject({
    quick: { reply: Buffer.from('value') },
    refused: { status: { code: 3, message: 'too many', limit: 128 } },
  });
  expect([ends.size, stream.canceled]).toEqual([2, false]);

  time.advance(500);
  expect(ends.get('slow')?.status).toMatchObject({ code: GrpcCode.DEADLINE_EXCEEDED, sent: true });
  expect([ends.size, stream.canceled]).toEqual([3, true]);
});

test('a read comes again singly when the member says so, and a write never does', () => {
  const { time, network, call, ends, sentKeys } = sharing();
  call('get', 'read');
  call('put', 'write');
  time.advance(1);
  answer(
    network.last,
    [0, 1].map((index) => ({ call: index, comeAgain: true })),
  );
  time.advance(1);
  expect(sentKeys()).toEqual(['read', 'write', 'read']);
  expect(KeelError.fromStatus(ends.get('write')!.status).mayHaveHappened).toBe(true);
});

test('reads of large values stop sharing, so that the member does not read each of them twice', () => {
  const { time, network, call } = sharing();
  const requestsFor = (bytes: number) => {
    for (let i = 0; i < 100; i++) {
      call('get', `${bytes}-${i}`);
      time.advance(1);
      network.calls.at(-1)!.ok(Buffer.alloc(bytes));
      time.advance(1);
    }
    const before = network.streams.length;
    for (let i = 0; i < 100; i++) call('get', `${bytes}-${i}-at once`);
    time.advance(1);
    return network.streams.length - before;
  };
  expect([100_000, 4000, 100].map(requestsFor)).toEqual([0, 4, 1]);
});

test.each([GrpcCode.UNIMPLEMENTED, GrpcCode.PERMISSION_DENIED, GrpcCode.OK])(
  'after a probe that ends with the code %d and no response, calls go singly, and a minute later it is sent again (C21)',
  (code) => {
    const { time, network, call, sentKeys } = connect();
    call('put', 'a');
    call('put', 'b');
    time.advance(1);
    expect(network.streams.map(callsOf)).toEqual([[]]);
    network.last.end(code, 'no');
    time.advance(59_000);
    call('put', 'c');
    expect([sentKeys(), network.streams.length]).toEqual([['first', 'a', 'b', 'c'], 1]);
    time.advance(2000);
    call('put', 'd');
    expect(network.streams.map(callsOf)).toEqual([[], []]);
  },
);

test('a burst on a new connection waits a moment for the probe, but not for one that hangs', () => {
  for (const isAnswered of [true, false]) {
    const { time, network, call, sentKeys, passProbe } = connect();
    for (let i = 0; i < 200; i++) call('get', `${i}`);
    time.advance(10);
    expect(sentKeys()).toEqual(['first']);
    if (isAnswered) passProbe();
    else time.advance(100);
    expect(sentKeys()).toHaveLength(201);
    expect(network.calls).toHaveLength(isAnswered ? 1 : 201);
  }
});

test('a connection that is closed still sends the calls that it has gathered, and gives up its probe', () => {
  const { connection, network, call, sentKeys } = connect();
  call('put', 'a');
  connection.close();
  expect([sentKeys(), network.last.canceled]).toEqual([['first', 'a'], true]);
});

test('a flood of results is handed over in a few parts, in order, and the calls made for one part leave before the next', () => {
  const { time, network, connection } = sharing();
  const [path, request] = KINDS.get('key');
  const get = (done: () => void) => connection.unary(path, request, { timeoutMs: 0, metadata: null }, done);
  const order: number[] = [];
  for (let i = 0; i < 256; i++) get(() => order.push(i) && get(() => {}));
  time.advance(1);
  const before = network.streams.length;
  const results = Array.from({ length: 256 }, (_, call) => ({ call }));
  answer(network.last, results);
  time.advance(1);
  expect(order).toEqual(results.map(({ call }) => call));
  expect(network.streams.slice(before).map((stream) => callsOf(stream).length)).toEqual([64, 96, 64, 32]);
});
