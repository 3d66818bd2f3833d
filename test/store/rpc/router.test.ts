import { describe, expect, test } from 'vitest';
import { AssertionError } from '../../../src/base/util/assert.js';
import {
  encodeTxnRequest,
  encodeWatchRequest,
  Health,
  KV,
  Lease,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  makePutRequest,
  makeTxnRequest,
  makeWatchRequest,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RPCS,
  Watch,
  WatchCreateRequest,
  WatchKind,
  WatchResponse,
} from '../../../src/base/wire/index.js';
import type { WatchPart, WatchSink } from '../../../src/store/mvcc/index.js';
import type { StreamRoute, UnaryRoute } from '../../../src/store/rpc/index.js';
import { RENEWALS_MAX } from '../../../src/store/rpc/services/keep-alive.js';
import type { Completion, MemberApi, ServerError } from '../../../src/store/server/index.js';
import { refusal } from '../../../src/store/server/index.js';
import { FakeStream, FakeUnary, fakeMember, fakeRouter, OPEN } from './support/fake.js';

const rangeOf = (init: object) => RangeRequest.encode({ key: 'a', ...init });

function callUnary(router: ReturnType<typeof fakeRouter>['router'], path: string, call: FakeUnary): FakeUnary {
  router.unary(router.at(path) as UnaryRoute, call);
  return call;
}

function openStream(router: ReturnType<typeof fakeRouter>['router'], path: string, call: FakeStream): FakeStream {
  router.stream(router.at(path) as StreamRoute, call);
  return call;
}

/** A member whose ranges find nothing. */
function reader(over: Partial<MemberApi> = {}): MemberApi {
  return fakeMember({
    range: (_req, _ctx, done) => done.ok({ revision: 9, kvs: [], more: false, count: 0 }),
    ...over,
  });
}

describe('a unary call', () => {
  test('has ids, revision and term in the response header', () => {
    const call = callUnary(fakeRouter(reader()).router, KV.Range.path, new FakeUnary(rangeOf({})));
    expect(RangeResponse.decode(call.response!).header).toEqual({
      clusterId: 1n,
      memberId: 2n,
      revision: 9,
      raftTerm: 3,
    });
    expect(call.answers).toBe(1);
  });

  test('that is pending when its member hears that it has diverged fails with an unknown outcome', () => {
    const pending: (() => void)[] = [];
    const member = fakeMember({
      range: (_req, _ctx, done) => void pending.push(() => done.ok({ revision: 9, kvs: [], more: false, count: 0 })),
    });
    const call = callUnary(fakeRouter(member).router, KV.Range.path, new FakeUnary(rangeOf({})));
    Object.assign(member, { isDiverged: true });
    pending[0]!();
    expect([call.response, call.status]).toEqual([null, { code: 14, message: 'etcdserver: server stopped' }]);
  });

  test('with an undecodable request is refused before any other check', () => {
    const { router, fatal } = fakeRouter(reader({ isLearner: true, hasLeader: false }));
    const call = callUnary(router, KV.Put.path, new FakeUnary(Buffer.from('0a05ab', 'hex'), { hasleader: 'true' }));
    expect(call.status).toEqual({
      code: 13,
      message: 'grpc: error unmarshalling request: proto: cannot parse invalid wire-format data',
    });
    expect(fatal).toEqual([]);
  });

  test('to a learner is served if it is a serializable range or Status, and refused if it needs the quorum', () => {
    const { router } = fakeRouter(reader({ isLearner: true, status: () => ({ errors: [] }) as never }));
    const refused = { code: 9, message: 'etcdserver: rpc not supported for learner' };
    expect(callUnary(router, KV.Range.path, new FakeUnary(rangeOf({}))).status).toEqual(refused);
    expect(callUnary(router, KV.Range.path, new FakeUnary(rangeOf({ serializable: true }))).response).not.toBeNull();
    expect(callUnary(router, Health.Check.path, new FakeUnary(Buffer.alloc(0))).status).toEqual(refused);
    expect(
      callUnary(router, '/etcdserverpb.Maintenance/Status', new FakeUnary(Buffer.alloc(0))).response,
    ).not.toBeNull();
    expect(openStream(router, Watch.Watch.path, new FakeStream()).status).toEqual(refused);
  });

  test('is checked in the order learner, client-api-version, leader, validation', () => {
    const bad = { 'client-api-version': '\xff', hasleader: 'true' };
    const over = { hasLeader: false };
    const status = (member: MemberApi, metadata: Record<string, string>, key = '') =>
      callUnary(fakeRouter(member).router, KV.Range.path, new FakeUnary(rangeOf({ key }), metadata)).status?.message;
    expect(status(reader({ ...over, isLearner: true }), bad)).toBe('etcdserver: rpc not supported for learner');
    expect(status(reader(over), bad)).toBe('etcdserver: invalid client api version');
    expect(status(reader(over), { hasleader: 'true' })).toBe('etcdserver: no leader');
    expect(status(reader(over), { hasleader: 'yes' })).toBe('etcdserver: key is not provided');
    expect(status(reader(), { ...bad, 'client-api-version': '\xc3\xa4' })).toBe('etcdserver: key is not provided');
  });

  test('is limited to the configured number of operations', () => {
    const op = { kind: 1 as const, request: RangeRequest.make({ key: 'a' }) };
    const txn = { ...makeTxnRequest(), success: [op, op, op, op, op] };
    const call = callUnary(fakeRouter(reader()).router, KV.Txn.path, new FakeUnary(encodeTxnRequest(txn)));
    expect(call.status?.message).toBe('etcdserver: too many operations in txn request');
  });

  test('whose handler throws ends with Internal and is counted; a failed assertion stops the member', () => {
    const errors = [new TypeError('oops'), new AssertionError('broken')];
    const { router, fatal } = fakeRouter(
      reader({
        put: () => {
          throw errors.shift();
        },
      }),
    );
    const put = () => callUnary(router, KV.Put.path, new FakeUnary(PutRequest.encode({ key: 'a' })));
    expect([put().status?.code, fatal, new Map(router.cutOffs).get('error')]).toEqual([13, [], 1]);
    put();
    expect(fatal.map((err) => err.message)).toEqual(['broken']);
  });

  test('for root is checked again once a member that lags has caught up', () => {
    let isCurrent = false;
    const asRoot: MemberApi['guard']['asRoot'] = (_ctx, refused, go) =>
      isCurrent ? go() : refused.fail({ code: 'ERR_PERMISSION_DENIED' } as never);
    const { router } = fakeRouter(
      reader({
        guard: { ...OPEN, asRoot },
        range: (_req, _ctx, done) => {
          isCurrent = true;
          done.ok({ revision: 1, kvs: [], more: false, count: 0 });
        },
        defragment: (done) => done.ok(),
      }),
    );
    const call = callUnary(router, '/etcdserverpb.Maintenance/Defragment', new FakeUnary(Buffer.alloc(0)));
    expect([call.status, call.answers]).toEqual([null, 1]);
  });

  test("passes the request's own bytes to the member, and gets the status of its error", () => {
    let raw: Buffer | null = null;
    let answer: Completion<{ revision: number; prevKv: null }> | null = null;
    const member = reader({
      put: (_req, bytes, _ctx, done) => {
        raw = bytes;
        answer = done as never;
      },
    });
    const bytes = PutRequest.encode(makePutRequest());
    const first = callUnary(fakeRouter(member).router, KV.Put.path, new FakeUnary(PutRequest.encode({ key: 'a' })));
    expect(first.answers).toBe(0);
    expect(raw).toBe(first.request);
    expect(bytes.length).toBe(0);
    answer!.ok({ revision: 12, prevKv: null });
    expect(PutResponse.decode(first.response!).header?.revision).toBe(12);
    const second = callUnary(fakeRouter(member).router, KV.Put.path, new FakeUnary(PutRequest.encode({ key: 'a' })));
    answer!.fail(refusal('ERR_LEASE_NOT_FOUND'));
    expect(second.status).toEqual({ code: 5, message: 'etcdserver: requested lease not found' });
  });
});

describe('the router', () => {
  test('has a route for every rpc of the API', () => {
    const { router } = fakeRouter(reader());
    expect(RPCS.filter(({ path }) => router.at(path) === undefined)).toEqual([]);
  });
});

describe('a stream that requires a leader', () => {
  test('ends after three checks without one, and others stay open', () => {
    const member = { ...watcher().member, hasLeader: true };
    const { router, timers } = fakeRouter(member);
    const bound = openStream(router, Watch.Watch.path, new FakeStream({ hasleader: 'true' }));
    const free = openStream(router, Watch.Watch.path, new FakeStream());
    member.hasLeader = false;
    timers.advance(2999);
    expect(bound.status).toBeNull();
    timers.advance(1);
    expect(bound.status).toEqual({ code: 14, message: 'etcdserver: no leader' });
    expect(free.status).toBeNull();
    expect(timers.waiting).toBe(0);
  });

  test('stays open if a leader is elected between the checks', () => {
    const member = { ...watcher().member, hasLeader: true };
    const { router, timers } = fakeRouter(member);
    const call = openStream(router, Watch.Watch.path, new FakeStream({ hasleader: 'true' }));
    member.hasLeader = false;
    timers.advance(2000);
    member.hasLeader = true;
    timers.advance(1000);
    member.hasLeader = false;
    timers.advance(2000);
    expect(call.status).toBeNull();
    timers.advance(1000);
    expect(call.status?.message).toBe('etcdserver: no leader');
  });

  test('is refused at once without a leader', () => {
    const { router } = fakeRouter({ ...watcher().member, hasLeader: false });
    const call = openStream(router, Watch.Watch.path, new FakeStream({ hasleader: 'true' }));
    expect(call.status?.message).toBe('etcdserver: no leader');
  });
});

describe('a stopped router', () => {
  test('ends open streams, refuses new ones, and finishes unary calls', () => {
    const { member, streams } = watcher();
    const { router } = fakeRouter(member);
    const call = openStream(router, Watch.Watch.path, new FakeStream());
    router.stop();
    const stopped = { code: 14, message: 'etcdserver: server stopped' };
    expect(call.status).toEqual(stopped);
    expect(streams[0]?.closed).toBe(true);
    expect(callUnary(router, KV.Range.path, new FakeUnary(rangeOf({}))).status).not.toEqual(stopped);
    expect(openStream(router, Watch.Watch.path, new FakeStream()).status).toEqual(stopped);
  });
});

interface FakeWatchStream {
  sink: WatchSink;
  created: WatchCreateRequest[];
  canceled: number[];
  progressed: number;
  resumed: number;
  closed: boolean;
}

function watcher(): { member: MemberApi; streams: FakeWatchStream[] } {
  const streams: FakeWatchStream[] = [];
  const openWatch = (sink: WatchSink) => {
    const stream = { sink, created: [], canceled: [], progressed: 0, resumed: 0, closed: false } as FakeWatchStream;
    streams.push(stream);
    return {
      watcherCount: 0,
      watchers: new Map(),
      create: (req: WatchCreateRequest) => void stream.created.push(req),
      refuse: () => {},
      cancel: (id: number) => void stream.canceled.push(id),
      progress: () => void stream.progressed++,
      resume: () => void stream.resumed++,
      close: () => {
        stream.closed = true;
      },
    };
  };
  const watch = { openStream: openWatch, streamCount: 1, tick: () => {} };
  return { member: reader({ watch } as unknown as Partial<MemberApi>), streams };
}

const part = (over: Partial<WatchPart>): WatchPart => ({
  watchId: 0,
  revision: 7,
  created: false,
  canceled: false,
  compactRevision: 0,
  cancelReason: '',
  fragment: false,
  eventBytes: 0,
  large: null,
  events: [],
  ...over,
});

describe('Watch', () => {
  const create = encodeWatchRequest(makeWatchRequest(WatchKind.CREATE, WatchCreateRequest.make({ key: 'a' })));
  const cancel = encodeWatchRequest(makeWatchRequest(WatchKind.CANCEL, { watchId: 4 }));
  const progress = encodeWatchRequest(makeWatchRequest(WatchKind.PROGRESS, {}));

  function open() {
    const { member, streams } = watcher();
    const call = openStream(fakeRouter(member).router, Watch.Watch.path, new FakeStream());
    return { call, stream: streams[0]! };
  }

  test('passes requests to the store, ignores an empty request, and stays open after a half-close', () => {
    const { call, stream } = open();
    for (const message of [create, Buffer.alloc(0), cancel, progress, null]) call.push(message);
    expect(stream.created.map((req) => req.key)).toEqual(['a']);
    expect([stream.canceled, stream.progressed]).toEqual([[4], 1]);
    expect(call.status).toBeNull();
    expect(stream.closed).toBe(false);
    call.disconnect();
    expect(stream.closed).toBe(true);
  });

  test('adds a header to each response of the store', () => {
    const { call, stream } = open();
    stream.sink.send(part({ watchId: -1, created: true, canceled: true, cancelReason: 'because' }));
    stream.sink.send(part({ watchId: 3, revision: 0, canceled: true, compactRevision: 6 }));
    const [first, second] = call.sent.map((bytes) => WatchResponse.decode(bytes));
    expect(first).toMatchObject({ watchId: -1, created: true, canceled: true, cancelReason: 'because' });
    expect(first?.header).toEqual({ clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 });
    expect(second).toMatchObject({ watchId: 3, canceled: true, compactRevision: 6 });
    expect(second?.header).toEqual({ clusterId: 1n, memberId: 2n, revision: 0, raftTerm: 3 });
  });

  test('reads no request while the transport is full', () => {
    const { call, stream } = open();
    call.full = true;
    expect(stream.sink.send(part({}))).toBe(false);
    call.push(create);
    call.push(cancel);
    expect(stream.created).toHaveLength(1);
    expect(stream.canceled).toEqual([]);
    call.drain();
    expect(stream.resumed).toBe(1);
    expect(stream.canceled).toEqual([4]);
  });

  test('ends the stream after an undecodable request', () => {
    const { call, stream } = open();
    call.push(Buffer.from('0a05ab', 'hex'));
    expect(call.status).toEqual({
      code: 13,
      message: 'grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data',
    });
    expect(stream.closed).toBe(true);
  });

  test('has progress intervals with up to 10 % jitter, and a minimum', () => {
    const { router } = fakeRouter(reader(), { watchProgressMs: 1000 });
    const drawn = Array.from({ length: 200 }, () => router.watchProgressMs());
    expect(Math.min(...drawn)).toBeGreaterThanOrEqual(1000);
    expect(Math.max(...drawn)).toBeLessThan(1100);
    expect(new Set(drawn).size).toBeGreaterThan(20);
    expect(fakeRouter(reader(), { watchProgressMs: 1 }).router.watchProgressMs()).toBeGreaterThanOrEqual(100);
  });
});

describe('LeaseKeepAlive', () => {
  function open() {
    const asked: { id: bigint; done: Completion<{ ttl: number }> }[] = [];
    const member = reader({
      leaseRenew: (id: bigint, _ctx: unknown, done: Completion<{ ttl: number }>) => void asked.push({ id, done }),
    } as Partial<MemberApi>);
    const { router } = fakeRouter(member);
    const another = () => openStream(router, Lease.LeaseKeepAlive.path, new FakeStream());
    return { call: another(), another, asked };
  }
  const renew = (id: bigint) => LeaseKeepAliveRequest.encode({ id });
  const answers = (call: FakeStream) =>
    call.sent.map((bytes) => LeaseKeepAliveResponse.decode(bytes)).map(({ id, ttl }) => [id, ttl]);

  test('renews the leases of a stream at once, and answers in the order of the requests', () => {
    const { call, asked } = open();
    for (const id of [5n, 6n, 7n]) call.push(renew(id));
    call.push(null);
    expect(asked.map(({ id }) => id)).toEqual([5n, 6n, 7n]);
    asked[1]!.done.fail(refusal('ERR_LEASE_NOT_FOUND'));
    expect(answers(call)).toEqual([]);
    asked[0]!.done.ok({ ttl: 60 });
    expect(call.status).toBeNull();
    asked[2]!.done.ok({ ttl: 0 });
    expect(answers(call)).toEqual([
      [5n, 60],
      [6n, 0],
      [7n, 0],
    ]);
    expect(call.status?.code).toBe(0);
  });

  test.each<[ServerError['code'], number, string]>([
    ['ERR_NO_LEADER', 14, 'etcdserver: no leader'],
    ['ERR_NOT_PRIMARY_LESSOR', 2, 'not a primary lessor'],
    ['ERR_TIMEOUT', 14, 'etcdserver: request timed out'],
  ])('%s ends the stream', (code, grpc, message) => {
    const { call, asked } = open();
    call.push(renew(5n));
    asked[0]!.done.fail(refusal(code));
    expect(call.status).toEqual({ code: grpc, message });
  });

  test('reads no request while the client does not read answers', () => {
    const { call, asked } = open();
    call.full = true;
    call.push(renew(5n));
    asked[0]!.done.ok({ ttl: 60 });
    for (const id of [6n, 7n]) call.push(renew(id));
    expect(asked.map(({ id }) => id)).toEqual([5n, 6n]);
    call.drain();
    expect(asked.map(({ id }) => id)).toEqual([5n, 6n, 7n]);
  });

  test('a failed renewal ends the stream after the responses before it, and drops those after it', () => {
    const { call, asked } = open();
    for (const id of [5n, 6n, 7n]) call.push(renew(id));
    asked[2]!.done.ok({ ttl: 60 });
    asked[1]!.done.fail(refusal('ERR_TIMEOUT'));
    expect(call.status).toBeNull();
    asked[0]!.done.ok({ ttl: 60 });
    expect([answers(call), call.status?.code]).toEqual([[[5n, 60]], 14]);
  });

  test('busy streams share a bound on the renewals in progress, and a closed stream gives its part back', () => {
    const { call, another, asked } = open();
    const other = another();
    other.push(renew(1n));
    for (let i = 0; i < 2 * RENEWALS_MAX; i++) call.push(renew(2n));
    expect(asked).toHaveLength(1 + RENEWALS_MAX / 2);
    other.end({ code: 1, message: '' });
    asked[1]!.done.ok({ ttl: 60 });
    expect(asked).toHaveLength(2 + RENEWALS_MAX);
  });
});
