/** Lock and Campaign of clients that disconnect, or lose their key, during the call. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StreamRoute } from '../../../src/store/rpc/index.js';
import { decodeJson, encode, methodOf, READABLE } from '../../support/clients/etcd-proto.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { FakeStream, fakeRouter } from './support/fake.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

let member: TestMember;
let client: H2Client;
beforeAll(async () => {
  member = await startTestMember();
  client = new H2Client(member.endpoint);
  for (const ID of [1, 2]) await call('Lease/LeaseGrant', { ID, TTL: 1000 });
});
afterAll(async () => {
  client.close();
  await member.stop();
});

async function call(name: string, request: object): Promise<object> {
  const { path, request: type, response } = methodOf(name);
  const { code, messages } = await client.unary(path, encode(type, request));
  expect(code).toBe(0);
  return decodeJson(response, messages[0]!, READABLE);
}

/** Sends a request and disconnects in the same turn, before the member can have written the key. */
function askAndGo(name: string, request: object): void {
  const { path, request: type } = methodOf(name);
  const { router } = fakeRouter(member.keel.member);
  const gone = new FakeStream();
  router.stream(router.at(path) as StreamRoute, gone);
  gone.push(encode(type, request));
  gone.disconnect();
}

/** Watches a key. @returns a function that waits for the next event: `PUT` or `DELETE` */
async function follow(key: string): Promise<() => Promise<string>> {
  const { path, request, response } = methodOf('Watch/Watch');
  const watch = client.stream(path);
  watch.send(encode(request, { create_request: { key } }));
  await watch.next();
  return async () => {
    const message = await watch.next();
    if (!Buffer.isBuffer(message)) throw new Error(`${message} of ${key}`);
    const [event] = (decodeJson(response, message, READABLE) as { events: { type?: string }[] }).events;
    return event?.type ?? 'PUT';
  };
}

test.each([
  ['Lock/Lock', {}],
  ['Election/Campaign', { value: 'v' }],
])('%s removes the key of a client that disconnects before it is written', async (rpc, more) => {
  const name = rpc.slice(0, 4);
  await call(rpc, { name, lease: 1, ...more });
  const next = await follow(`${name}/2`);
  askAndGo(rpc, { name, lease: 2, ...more });
  expect([await next(), await next()]).toEqual(['PUT', 'DELETE']);
  // The first in the queue holds the lock and keeps its key, since its session may repeat the call.
  const other = `${name}, first`;
  askAndGo(rpc, { name: other, lease: 2, ...more });
  await call(rpc, { name: other, lease: 2, ...more });
  const { kvs } = (await call('KV/Range', { key: `${other}/2` })) as { kvs: object[] };
  expect(kvs).toMatchObject([{ version: 1 }]);
});

let lastLease = 100;

describe.each([
  ['Lock/Lock', 'mutex: session is expired'],
  ['Election/Campaign', 'election: not leader'],
])('a waiting %s fails, and only the next in the queue wins,', (rpc, error) => {
  test.each(['has ended', 'has ended, and a new lease of the same ID has queued again'])(
    'if its lease %s',
    async (how) => {
      const name = `${rpc} ${how}`;
      const [holder, loser, winner] = [++lastLease, ++lastLease, ++lastLease];
      const enqueue = async (lease: number) => {
        const { path, request } = methodOf(rpc);
        await call('Lease/LeaseGrant', { ID: lease, TTL: 1000 });
        const next = await follow(`${name}/${lease.toString(16)}`);
        const ended = client.unary(path, encode(request, { name, lease }));
        expect(await next()).toBe('PUT');
        return { ended };
      };
      await (await enqueue(holder)).ended;
      const lost = await enqueue(loser);
      const won = await enqueue(winner);
      await call('Lease/LeaseRevoke', { ID: loser });
      const again = how === 'has ended' ? null : await enqueue(loser);
      await call('Lease/LeaseRevoke', { ID: holder });
      expect(await lost.ended).toMatchObject({ code: 2, message: error });
      expect(await won.ended).toMatchObject({ code: 0 });
      await call('Lease/LeaseRevoke', { ID: winner });
      if (again !== null) expect(await again.ended).toMatchObject({ code: 0 });
    },
  );
});
