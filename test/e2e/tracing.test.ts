import { randomBytes } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { encode, methodOf } from '../support/clients/etcd-proto.js';
import { H2Client } from '../support/clients/h2-client.js';
import { freePorts } from '../support/network/ports.js';
import type { ClusterOptions } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import type { ReceivedSpan } from '../support/servers/otlp-receiver.js';
import { useOtlpReceiver, warnedPhases } from '../support/servers/otlp-receiver.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const CALLER_SPAN = 'b7ad6b7169203331';
const WRITE = ['wait_for_leader', 'wait_for_quorum', 'apply'];
const PHASES = [...WRITE, 'wait_for_read_index', 'read'];

/** Makes calls in a new trace. */
function callerOf(endpoint: string, flags = '01') {
  const client = new H2Client(endpoint);
  onTestFinished(() => client.close());
  const trace = randomBytes(16).toString('hex');
  const context = { traceparent: `00-${trace}-${CALLER_SPAN}-${flags}`, tracestate: 'shop=17' };
  const call = (rpc: string, request: object, headers: Record<string, string> = context) => {
    const method = methodOf(rpc);
    return client.unary(method.path, encode(method.request, request), headers);
  };
  return { client, trace, context, call };
}

describe('distributed tracing', needs('go'), () => {
  const receiver = useOtlpReceiver();
  const callsOf = (trace: string): ReceivedSpan[] =>
    receiver.spans.filter((span) => span.trace === trace && span.parent === CALLER_SPAN);

  /** Makes calls of each kind that has spans of its own in etcd. @returns what the receiver has got, without ids and times */
  async function spansOf(options: ClusterOptions): Promise<unknown[]> {
    const flags = [...receiver.flags, '--distributed-tracing-instance-id=one'];
    const env = { OTEL_RESOURCE_ATTRIBUTES: 'zone=a,service.name=other' };
    await using cluster = await Cluster.start({ ...options, size: 1, flags, env });
    const { client, trace, context, call } = callerOf(cluster.endpoints[0]!);
    const put = { key: Buffer.from('größe'), value: 'secret', lease: 7 };
    const calls: [string, object][] = [
      ['Lease/LeaseGrant', { ID: 7, TTL: 600 }],
      ['KV/Put', put],
      ['KV/Put', { key: '' }],
      ['KV/Range', { key: 'a', range_end: 'z', limit: 3, keys_only: true }],
      ['KV/Range', { key: 'a', revision: 99, serializable: true }],
      ['KV/RangeStream', { key: 'a', range_end: 'z' }],
      ['KV/Txn', { compare: [{ key: 'c', target: 'VALUE', value: 'secret' }], success: [{ request_put: put }] }],
      ['KV/Txn', { success: [{ request_txn: {} }, { request_range: { key: 'r' } }] }],
      ['KV/DeleteRange', { key: 'a', range_end: 'b' }],
      ['KV/Compact', { revision: 2, physical: true }],
      ['Lease/LeaseKeepAlive', { ID: 7 }],
      ['Lease/LeaseRevoke', { ID: 7 }],
      ['Auth/UserAdd', { name: 'ann', password: 'secret' }],
      ['Auth/Authenticate', { name: 'ann', password: 'secret' }],
      ['Maintenance/Status', {}],
      ['Maintenance/MoveLeader', { targetID: 5 }],
    ];
    for (const [rpc, request] of calls) await call(rpc, request);
    const watch = methodOf('Watch/Watch');
    let responses = 0;
    const stream = client.stream(watch.path, context, { onData: () => void responses++ });
    stream.send(encode(watch.request, { create_request: { key: 'a', range_end: 'b', prev_kv: true } }));
    await until(() => responses > 0, 'the watch');
    stream.cancel();
    await stream.ended;
    // This call follows the cancellation on the connection, so the stop cannot overtake that.
    await call('Maintenance/Status', {}, {});
    client.close();
    await cluster.stop('m1');
    await until(() => callsOf(trace).length === calls.length + 1, 'the spans of all calls');

    const port = Number(cluster.endpoints[0]!.split(':')[1]);
    const outline = (span: ReceivedSpan): unknown => {
      const { name, kind, status, message, resource, traceState, events, attributes } = span;
      const children = receiver.childrenOf(span).filter((child) => !PHASES.includes(child.name));
      const rest = { ...attributes, 'server.port': attributes['server.port'] === port };
      return { name, kind, status, message, resource, traceState, events, ...rest, children: children.map(outline) };
    };
    return callsOf(trace)
      .sort((a, b) => a.startMs - b.startMs)
      .map(outline);
  }

  test('sends the spans that etcd 3.7 sends, and no value or password', needs('etcd-3.7'), async () => {
    const ours = await spansOf({ kind: 'keel' });
    expect(JSON.stringify(receiver.spans)).not.toContain('secret');
    expect(ours).toEqual(await spansOf({ kind: 'etcd-3.7' }));
  });

  test.each([0, 1_000_000])('follows the caller, and samples %i in a million other calls', async (rate) => {
    const service = `rate-${rate}`;
    const env = {
      ETCD_EXPERIMENTAL_DISTRIBUTED_TRACING_SAMPLING_RATE: String(rate),
      ETCD_DISTRIBUTED_TRACING_SERVICE_NAME: service,
    };
    await using cluster = await Cluster.start({ size: 1, flags: receiver.flags, env });
    const { call } = callerOf(cluster.endpoints[0]!);
    await callerOf(cluster.endpoints[0]!, '00').call('KV/Put', { key: 'not sampled' });
    await call('KV/Put', { key: 'no context' }, {});
    await call('KV/Put', { key: 'bad context' }, { traceparent: '00-17' });
    await call('KV/Put', { key: Buffer.concat([Buffer.from([0xff]), Buffer.alloc(5000, 'k')]) });
    await cluster.stop('m1');
    const last = `\ufffd${'k'.repeat(1023)}`;
    const keys = (): unknown[] =>
      receiver.spans
        .filter(({ name, resource }) => name === 'put' && resource['service.name'] === service)
        .map(({ attributes }) => attributes.key);
    await until(() => keys().includes(last), 'the span of the last put');
    expect(keys()).toEqual(rate === 0 ? [last] : ['no context', 'bad context', last]);
  });

  test('names the phase in which a call was slow, in the trace and in the warning', async () => {
    const flags = [...receiver.flags, '--warning-unary-request-duration=1ns'];
    await using cluster = await Cluster.create({ flags });
    const ports = await freePorts(3);
    const failpointsOf = (name: string): string => `127.0.0.1:${ports[cluster.names.indexOf(name)]}`;
    for (const name of cluster.names) cluster.spawnAs(name, 'keel', { env: { GOFAIL_HTTP: failpointsOf(name) } });
    await cluster.allReady();
    const leader = await cluster.leader();
    const followers = cluster.names.filter((name) => name !== leader);
    const follower = followers[0]!;
    const expected: { trace: string; key: string; at: string; phases: string[]; slow: string }[] = [];

    /** Makes a call that should spend at least `SLOW_MS` in one phase. */
    const SLOW_MS = 400;
    const slowCall = async (at: string, rpc: 'KV/Put' | 'KV/Range', slow: string): Promise<void> => {
      const { trace, call } = callerOf(cluster.member(at).endpoint);
      const key = `key-${expected.length}`;
      expected.push({ trace, key, at, slow, phases: rpc === 'KV/Put' ? WRITE : ['wait_for_read_index', 'read'] });
      expect((await call(rpc, { key })).code).toBe(0);
    };
    const slowed = async (names: string[], failpoint: string, run: () => Promise<void>): Promise<void> => {
      const ask = (init: RequestInit) => names.map((name) => fetch(`http://${failpointsOf(name)}/${failpoint}`, init));
      await Promise.all(ask({ method: 'PUT', body: `sleep(${SLOW_MS + 50})` }));
      await run();
      await Promise.all(ask({ method: 'DELETE' }));
    };
    for (const at of [leader, follower]) {
      await slowed(followers, 'raftAfterSave', () => slowCall(at, 'KV/Put', 'wait_for_quorum'));
      await slowed([at], 'beforeApplyOneEntryNormal', () => slowCall(at, 'KV/Put', 'apply'));
    }
    await until(() => expected.every(({ trace }) => callsOf(trace).length > 0), 'the spans of the leader');
    // The write goes to the paused leader first, and is lost there.
    cluster.pause(leader);
    await Promise.all([
      slowCall(follower, 'KV/Put', 'wait_for_leader'),
      slowCall(follower, 'KV/Range', 'wait_for_read_index'),
    ]);

    for (const { trace, key, at, phases, slow } of expected) {
      const call = await until(() => callsOf(trace)[0], `the span of ${key}`);
      const children = receiver.childrenOf(receiver.childrenOf(call)[0]!);
      const [warned] = warnedPhases(cluster.member(at).process.log(), key);
      expect(Object.keys(warned!)).toEqual(phases);
      expect(warned![slow], `${slow} of ${key}`).toBeGreaterThan(SLOW_MS);
      expect(children).toHaveLength(phases.length);
      for (const { name, ms } of children) expect(ms).toBeCloseTo(warned![name]!, 1);
    }
  });
});
