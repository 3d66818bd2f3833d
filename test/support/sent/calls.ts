/** One call of each kind, and the data that they need. */
import type { Decoded } from '../clients/etcd-proto.js';
import { decode, encode, methodOf } from '../clients/etcd-proto.js';
import type { RawClient } from '../clients/raw-client.js';
import type { Capture } from './capture.js';
import type { Request } from './transports.js';

export interface Call extends Request {
  readonly name: string;
  /** Runs after the first response. */
  readonly meanwhile?: () => Promise<unknown>;
  /** Tells when a call that does not end has sent all that it should. */
  readonly isComplete?: (capture: Capture) => boolean;
}

export async function ask(client: RawClient, name: string, request: object): Promise<Decoded> {
  const method = methodOf(name);
  const { code, message, messages } = await client.send(method, encode(method.request, request));
  if (code !== 0) throw new Error(`${name} has failed: ${message}`);
  return decode(method.response, messages[0]!);
}

export const prefixOf = (name: string) => ({ key: `${name}/`, range_end: `${name}0` });

export function fill(client: RawClient, prefix: string, count: number, bytes: number): Promise<unknown> {
  const put = (i: number) => ask(client, 'KV/Put', { key: `${prefix}/${i}`, value: Buffer.alloc(bytes + i, i) });
  return Promise.all(Array.from({ length: count }, (_, i) => put(i)));
}

function call(name: string, method: string, path: string, ...messages: object[]): Call {
  return { name, method: methodOf(method), path: path && `/v3/${path}`, messages };
}

export function watch(name: string, create: object, events: number): Call {
  const isComplete = (capture: Capture) => capture.events === events;
  return { ...call(name, 'Watch/Watch', 'watch', { create_request: create }), isComplete };
}

export async function prepareCalls(client: RawClient): Promise<Call[]> {
  const lease = 7;
  await ask(client, 'Lease/LeaseGrant', { ID: lease, TTL: 3600 });
  await fill(client, 'small', 50, 200);
  await fill(client, 'large', 24, 50_000);
  const deletedAt = Number((await ask(client, 'KV/DeleteRange', prefixOf('large'))).header.revision);
  const large = { ...prefixOf('large'), revision: deletedAt - 1 };
  const deletion = { ...prefixOf('large'), start_revision: deletedAt, prev_kv: true };
  const future = { key: 'a', revision: 1e9 };
  const unknown = call('unknown method', 'KV/Range', 'kv/unknown', {});
  return [
    call('put', 'KV/Put', 'kv/put', { key: 'a', value: 'b' }),
    call('range', 'KV/Range', 'kv/range', prefixOf('small')),
    call('large range', 'KV/Range', 'kv/range', large),
    call('refused range', 'KV/Range', 'kv/range', future),
    { ...unknown, method: { ...unknown.method, path: '/etcdserverpb.KV/Unknown' } },
    call('lock', 'Lock/Lock', 'lock/lock', { name: 'lock', lease }),
    call('campaign', 'Election/Campaign', 'election/campaign', { name: 'election', lease, value: 'me' }),
    {
      ...call('observe', 'Election/Observe', 'election/observe', { name: 'election' }),
      isComplete: ({ messages }) => messages.length === 1,
    },
    call('range stream', 'KV/RangeStream', '', large),
    call('refused range stream', 'KV/RangeStream', '', future),
    call('snapshot', 'Maintenance/Snapshot', 'maintenance/snapshot', {}),
    call('renewals', 'Lease/LeaseKeepAlive', 'lease/keepalive', ...Array(10).fill({ ID: lease })),
    { ...watch('watch of a burst', prefixOf('burst'), 20), meanwhile: () => fill(client, 'burst', 20, 10) },
    { ...watch('watch of large values', prefixOf('live'), 2), meanwhile: () => fill(client, 'live', 2, 60_000) },
    watch('watch that catches up', { ...prefixOf('small'), start_revision: 1 }, 50),
    watch('watch of a large revision', deletion, 24),
    watch('watch with fragments', { ...deletion, fragment: true }, 24),
  ];
}
