// @module-tag extended
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Event, RangeResponse, TxnRequest } from '../../src/base/wire/index.js';
import * as wire from '../../src/base/wire/index.js';
import { parseOptions } from '../../src/cli/keel/bench-flags.js';
import type { TestMember } from '../../src/testing/index.js';
import { startTestMember } from '../../src/testing/index.js';
import type { TrafficOptions } from '../../src/tools/bench/kubernetes/traffic.js';
import { bytesOf, Traffic } from '../../src/tools/bench/kubernetes/traffic.js';
import type { KubernetesLoad } from '../../src/tools/bench/options.js';
import type { Tampering } from './tampering-proxy.js';
import { tamperingProxy } from './tampering-proxy.js';

const loadOf = (flags: string) => parseOptions(`--work kubernetes ${flags}`.trim().split(' ')).load as KubernetesLoad;
const SMALL = loadOf('--nodes 4 --pods 6 --pod-size 100 --writes 40');

let member: TestMember;
let lease: bigint;
let runs = 0;
beforeAll(async () => {
  member = await startTestMember();
  lease = (await member.client.lease.grant(3600)).id;
});
afterAll(() => member.stop());

/** Sends the traffic through one proxy for each tampering. @param onBegin is called after the warm-up */
async function run(
  tamperings: Tampering[],
  load = SMALL,
  options: Partial<TrafficOptions> = {},
  { onBegin = () => {}, slices = 1 } = {},
) {
  const endpoints = await Promise.all(tamperings.map((one) => tamperingProxy(member.endpoints[0]!, one)));
  const compact = (revision: number) => member.client.kv.compact(revision);
  const { signal } = new AbortController();
  const traffic = new Traffic(load, {
    target: { endpoints },
    prefix: `${runs++}/`,
    lease,
    compact,
    signal,
    ...options,
  });
  try {
    await traffic.warmUp();
    onBegin();
    const results = [];
    for (let i = 0; i < slices; i++) results.push(await traffic.slice(slices));
    return results;
  } finally {
    await traffic.close();
  }
}

/** Replaces each event of a pod. @param change gets the event and its number, which begins at 0 */
function podEvents(change: (event: Event, n: number) => Event[]): Tampering {
  let n = 0;
  return {
    response(path, message) {
      if (path !== wire.Watch.Watch.path) return message;
      const response = wire.decodeWatchResponse(message);
      const events = response.events.flatMap((event) =>
        event.kv!.key.includes('/pods/') ? change(event, n++) : event,
      );
      return wire.WatchResponse.encode({ ...response, events });
    },
  };
}

const thirdPodEvent = (change: (event: Event) => Event[]) =>
  podEvents((event, n) => (n === 2 ? change(event) : [event]));

const pages = (change: (page: RangeResponse) => Partial<RangeResponse>): Tampering => ({
  response(path, message) {
    if (path !== wire.KV.Range.path) return message;
    const page = wire.decodeRangeResponse(message);
    return wire.RangeResponse.encode({ ...page, ...change(page) });
  },
});

const damaged = (kv: wire.KeyValue) => ({ ...kv, value: Buffer.concat([kv.value.subarray(0, -1), Buffer.of(0)]) });

describe('the traffic of Kubernetes', () => {
  test('at a fixed rate, counts a stall for every write that was due in it, also in the next slice', async () => {
    let isArmed = false;
    const stalling: Tampering = {
      response(path, message) {
        if (!isArmed || path !== wire.KV.Txn.path) return message;
        isArmed = false;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
        return message;
      },
    };
    // All 40 writes are due within 200 ms.
    const load = { ...SMALL, clients: 1, rate: 200 };
    const slices = await run([stalling], load, {}, { onBegin: () => void (isArmed = true), slices: 2 });
    for (const { latency } of slices) expect(latency.quantile(0)).toBeGreaterThan(790);
  });

  test('sends guarded writes of node leases, pods and events to every endpoint, and times every event', async () => {
    const sent: TxnRequest[][] = [[], []];
    const recorders = sent.map(
      (txns): Tampering => ({
        request: (path, message) => path !== wire.KV.Txn.path || txns.push(wire.decodeTxnRequest(message)),
      }),
    );
    const onBegin = () => expect(sent.flatMap((txns) => txns.splice(0))).toHaveLength(10);
    const slices = await run(recorders, SMALL, { prefix: 'mix/' }, { onBegin, slices: 3 });
    expect(slices.map(({ latency }) => latency.count)).toEqual([13, 13, 14]);
    expect(slices.map(({ lag }) => lag.count)).toEqual([26, 26, 28]);
    for (const txns of sent) expect(txns.length).toBeGreaterThan(12);
    const kinds = new Map<string, number>();
    for (const { compare, success, failure } of sent.flat()) {
      const put = success[0]!.request as wire.PutRequest;
      expect(compare).toMatchObject([{ key: put.key, target: wire.CompareTarget.MOD }]);
      expect(failure).toMatchObject([{ kind: wire.OpKind.RANGE, request: { key: put.key } }]);
      const verb = compare[0]!.modRevision === 0 ? 'create' : 'update';
      const kind = `${verb} ${put.key.replace(/\d+$/, '')} ${put.value.length}${put.lease === lease ? ' leased' : ''}`;
      kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
    }
    expect(Object.fromEntries(kinds)).toEqual({
      'update mix/leases/kube-node-lease/ 450': 20,
      'update mix/pods/default/ 100': 10,
      'create mix/events/default/ 650 leased': 10,
    });
  });

  test('lists the pods in pages of 500 at one revision', async () => {
    const asked: wire.RangeRequest[] = [];
    const request = (path: string, message: Buffer) =>
      path !== wire.KV.Range.path || asked.push(wire.decodeRangeRequest(message));
    await run([{ request }], loadOf('--nodes 100 --pods 501 --pod-size 16 --writes 12'));
    expect(asked.map(({ limit, revision }) => [limit, revision > 0])).toEqual([
      [500, false],
      [500, true],
    ]);
  });

  test('compacts no history that a watcher has yet to read', async () => {
    const compacted: number[] = [];
    const held: Event[] = [];
    const late = podEvents((event) => (held.push(event) < 10 ? [] : held));
    const before = (await member.client.get('any')).header.revision;
    await run([late], SMALL, { compact: async (revision) => compacted.push(revision) });
    expect(compacted).toEqual([before + SMALL.nodes + SMALL.pods]);
  });

  test('compacts nothing if the load has no compaction', async () => {
    await run([{}], { ...SMALL, compacts: false }, { compact: () => expect.unreachable() });
  });

  test.each<[string, (event: Event) => Event[], string]>([
    ['is lost', () => [], 'got no event for the write of'],
    ['comes twice', (event) => [event, event], 'got an event twice'],
    ['has no previous value', (event) => [{ ...event, prevKv: null }], 'got no previous value for'],
    [
      'has its own value as the previous one',
      (event) => [{ ...event, prevKv: event.kv }],
      'got a wrong previous value',
    ],
    ['has a damaged previous value', (event) => [{ ...event, prevKv: damaged(event.prevKv!) }], 'got a wrong previous'],
    [
      'has a previous value of another revision',
      (event) => [{ ...event, prevKv: { ...event.prevKv!, modRevision: 1 } }],
      'got a wrong previous value',
    ],
    ['has a damaged value', (event) => [{ ...event, kv: damaged(event.kv!) }], 'got a change that the benchmark has'],
    ['has another key', (event) => [{ ...event, kv: { ...event.kv!, key: `${event.kv!.key}0` } }], 'got a change that'],
    ['is a delete', (event) => [{ ...event, type: wire.EventType.DELETE }], 'got a change that the benchmark has'],
  ])('fails if an event at the second endpoint %s', async (_, change, text) => {
    await expect(run([{}, thirdPodEvent(change)])).rejects.toThrow(new RegExp(`^the watch of pods at \\S+ ${text}`));
  });

  test('fails if two events change places', async () => {
    let held: Event;
    const swap = podEvents((event, n) => {
      if (n === 2) held = event;
      return n === 2 ? [] : n === 3 ? [event, held] : [event];
    });
    await expect(run([swap])).rejects.toThrow('got an event out of order');
  });

  test('fails if an event has another revision than the answer to its write', async () => {
    const shift = thirdPodEvent((event) => [
      { ...event, kv: { ...event.kv!, modRevision: event.kv!.modRevision + 1 } },
    ]);
    await expect(run([shift], { ...SMALL, clients: 1 })).rejects.toThrow('was reported at the revisions');
  });

  test('names the last event if it never comes', async () => {
    const lose = podEvents((event, n) => (n === 9 ? [] : [event]));
    await expect(run([lose], SMALL, { lastEventsMs: 50 })).rejects.toThrow('got no event for the write of');
  });

  test('fails if the server cancels a watch', async () => {
    const canceled = wire.WatchResponse.encode({ created: true, canceled: true, cancelReason: 'permission denied' });
    const response = (path: string, message: Buffer) => (path === wire.Watch.Watch.path ? canceled : message);
    await expect(run([{ response }])).rejects.toThrow('was canceled: permission denied');
  });

  test('fails if a guard does not hold', async () => {
    await member.client.put('taken/pods/default/00000003', 'of another client');
    await expect(run([{}], SMALL, { prefix: 'taken/' })).rejects.toThrow(
      'says that taken/pods/default/00000003 has had a change that the benchmark has not made',
    );
  });

  test.each<[string, (page: RangeResponse) => Partial<RangeResponse>, string]>([
    ['lacks its first pod', ({ kvs }) => ({ kvs: kvs.slice(1) }), '00000001 in place of'],
    ['lacks its last pod', ({ kvs }) => ({ kvs: kvs.slice(0, -1) }), 'ends before'],
    ['has a damaged value', ({ kvs }) => ({ kvs: kvs.map(damaged) }), 'a value that the benchmark has not written'],
    [
      'is newer than its revision',
      ({ header }) => ({ header: { ...header!, revision: 1 } }),
      "after the list's revision",
    ],
  ])('fails if the list %s', async (_, change, text) => {
    await expect(run([pages(change)])).rejects.toThrow(text);
  });

  test.each([
    ['a write', wire.KV.Txn.path, 'has rejected a write'],
    ['a list', wire.KV.Range.path, 'has rejected a page of a list'],
    ['a watch', wire.Watch.Watch.path, 'has ended the watch of'],
  ])('fails if %s is refused', async (_, refused, text) => {
    await expect(run([{ request: (path) => path !== refused }])).rejects.toThrow(text);
  });
});

describe('the flags of --work kubernetes', () => {
  test('have defaults whose data fits a quarter of the default quota', () => {
    const load = loadOf('');
    expect(load).toMatchObject({ nodes: 5000, pods: 20_000, writes: 40_000, clients: 200 });
    expect(load.podBytes).toEqual({ min: 6000, max: 6000 });
    expect(bytesOf(load)).toBeGreaterThan(30_000 * 6000);
    expect(bytesOf(load)).toBeLessThan(2 ** 29);
  });

  test.each(['20KB-1KB', '1KB-', '-5', '1KB-2KB-3KB', '1-20KB'])('refuse the pod size %s', (size) => {
    expect(() => loadOf(`--pod-size=${size}`)).toThrow(`--pod-size ${size}: write 6000, 20KiB, 1KB-20KB or so`);
  });

  test('compact a running cluster only with --compact', () => {
    const flags = ['', '--endpoints 127.0.0.1:1', '--endpoints 127.0.0.1:1 --compact'];
    expect(flags.map((line) => loadOf(line).compacts)).toEqual([true, false, true]);
  });
});
