import { describe, expect, test } from 'vitest';
import {
  AuthenticateResponse,
  decodeWatchRequest,
  makeResponseHeader,
  StatusResponse,
  WatchKind,
  WatchResponse,
} from '../../../src/base/wire/index.js';
import type { KeelClientOptions } from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { simulated } from '../concurrency/world.js';
import { FakeNetwork } from '../fake.js';

/** Starts a watch on a fake member, whose status the test can change. */
function setUp(options: Partial<KeelClientOptions> = {}, startRevision = 0) {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  const status = { version: '3.6.0', memberId: 2n, revision: 5, refusals: [] as string[], healthCodes: [] as number[] };
  network.answer.set('a', (call) => {
    if (call.path.endsWith('Health/Check')) {
      const code = status.healthCodes.shift();
      return code === undefined ? call.ok(Buffer.from([8, 1])) : call.fail(code, 'no health');
    }
    if (!call.path.endsWith('Status')) return call.ok(AuthenticateResponse.encode({ token: 'new' }));
    const refusal = status.refusals.shift();
    if (refusal !== undefined) return call.fail(3, refusal);
    call.ok(
      StatusResponse.encode({
        header: makeResponseHeader(1n, status.memberId, status.revision, 1),
        version: status.version,
      }),
    );
  });
  const client = new KeelClient({ endpoints: 'a', dialer: network, env: time.env(), ...options });
  const seen: number[] = [];
  const watch = client.watch('k', { startRevision }).on('batch', ({ header }) => seen.push(header.revision));
  const respond = (revision: number, fields: object = { watchId: -1 }) => {
    time.advance(100);
    network.last.push(WatchResponse.encode({ header: makeResponseHeader(1n, 2n, revision, 1), ...fields }));
    time.advance(0);
  };
  respond(5, { created: true });
  const requestsIn = (ms: number) => {
    time.advance(ms);
    return network.last.sent.splice(0).filter((bytes) => decodeWatchRequest(bytes).kind === WatchKind.PROGRESS).length;
  };
  return { network, status, watch, seen, respond, requestsIn };
}

describe('background progress (W5)', () => {
  test.each([
    ...['3.4.31', '3.5.13', '3.6.0', '3.10.1', '4.0.0'].map((version) => [2, version] as const),
    ...['3.3.27', '3.4.30', '3.5.7', '3.5.12', '3.6.0-alpha.0', ''].map((version) => [0, version] as const),
  ])('makes %i requests in 10 s to the version "%s", which it reads once', (count, version) => {
    const { status, requestsIn, network } = setUp();
    status.version = version;
    expect(requestsIn(10_000)).toBe(count);
    expect(network.calls.filter(({ path }) => path.endsWith('Status'))).toHaveLength(1);
  });

  test.each([
    [0, 'has no health service, as a proxy', 12],
    [0, 'may not use the health service', 7],
    [3, 'is unavailable once', 14],
  ])('makes %i requests in 20 s on a connection that %s', (count, _, code) => {
    const { status, requestsIn } = setUp();
    status.healthCodes.push(code);
    expect(requestsIn(20_000)).toBe(count);
  });

  test('trusts neither the status of another member, nor that of an earlier stream', () => {
    const { status, network, respond, requestsIn } = setUp();
    status.memberId = 3n;
    expect(requestsIn(5000)).toBe(0);
    status.memberId = 2n;
    expect(requestsIn(5000)).toBe(1);
    status.version = '3.5.7';
    network.last.end(14, 'gone');
    respond(9, { created: true });
    expect(requestsIn(20_000)).toBe(0);
  });

  test.each([
    [2, 'etcdserver: invalid auth token'],
    [1, 'etcdserver: no leader'],
    [0, 'etcdserver: permission denied'],
  ])('makes %i requests in 10 s if the first status fails with "%s"', (count, refusal) => {
    const { status, requestsIn } = setUp({ auth: { name: 'app', password: 'secret' } });
    status.refusals.push(refusal);
    expect(requestsIn(10_000)).toBe(count);
  });

  test('waits until the member has reached the start of the watch', () => {
    const { status, requestsIn } = setUp({}, 6);
    expect(requestsIn(20_000)).toBe(0);
    status.revision = 6;
    expect(requestsIn(5000)).toBe(1);
  });

  test.each([
    [8, [8]],
    [9, [8, 9]],
  ])('hides its answers, but not the revision %i that the program has asked for meanwhile', (revision, expected) => {
    const { watch, seen, respond, requestsIn } = setUp();
    requestsIn(5000);
    respond(7);
    requestsIn(5000);
    watch.requestProgress();
    respond(8);
    respond(revision);
    requestsIn(5000);
    respond(10);
    expect([seen, watch.nextRevision]).toEqual([expected, 11]);
  });

  test('gives way to an explicit interval', () => {
    expect(setUp({ watchProgressIntervalMs: 0 }).requestsIn(20_000)).toBe(0);
    const { status, seen, respond, requestsIn } = setUp({ watchProgressIntervalMs: 1000 });
    status.version = '3.5.7';
    expect(requestsIn(6000)).toBe(6);
    respond(7);
    expect(seen).toEqual([7]);
  });

  test(
    'lets a quiet watch on Keel resume after a compaction',
    simulated(async (world) => {
      const { client, line } = world.program();
      const watch = client.watch('quiet');
      await watch.created();
      await world.compact();
      await world.sleep(6000);
      line.cut('Watch');
      line.heal();
      await world.other.put('quiet', '');
      expect((await watch[Symbol.asyncIterator]().next()).value?.events).toHaveLength(1);
    }),
  );
});
