// @module-tag extended
/** What the client repeats and resumes when its real connection to a member breaks. */
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient, Op } from '../../../src/client/index.js';
import { TcpProxy } from '../../../src/testing/tcp-proxy.js';
import { useMembers } from '../../store/embed/members.js';
import { PATIENCE_MS, until } from '../../support/time/until.js';

const { start } = useMembers();

/** Starts a member with one client behind a proxy, and one that is connected directly. */
async function startBehindProxy() {
  const member = await start('m1');
  await member.ready;
  const url = member.clientUrls[0]!;
  const proxy = await TcpProxy.start(Number(new URL(url).port));
  onTestFinished(() => proxy.close());
  const client = new KeelClient({ endpoints: `127.0.0.1:${proxy.port}`, requestTimeoutMs: PATIENCE_MS });
  const direct = new KeelClient({ endpoints: url, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(async () => void (await Promise.all([client.close(), direct.close()])));
  await client.put('key', 'first');
  const breakConnection = (): void => {
    proxy.drop();
    proxy.heal();
  };
  return { client, direct, breakConnection, holdResponses: () => proxy.spoil(null, { held: ['out'] }) };
}

test.each<[string, (client: KeelClient) => Promise<unknown>]>([
  ['put', (client) => client.put('key', 'second')],
  ['delete', (client) => client.delete('key')],
  ['transaction', (client) => client.txn({ success: [Op.put('key', 'second')] })],
])('a %s whose response is lost is not sent again, and says that it may have happened (E3)', async (_, write) => {
  const { client, direct, holdResponses, breakConnection } = await startBehindProxy();
  holdResponses();
  const outcome = write(client).catch((err) => err);
  await until(async () => (await direct.get('key')).header.revision === 3);
  await direct.put('key', 'theirs');
  breakConnection();
  expect(await outcome).toMatchObject({ code: 'ERR_UNAVAILABLE', mayHaveHappened: true });
  expect(String((await client.get('key')).kvs[0]?.value)).toBe('theirs');
});

test('watches get each event once and in order, although events are lost with the connection (W1)', async () => {
  const { client, direct, holdResponses, breakConnection } = await startBehindProxy();
  const seen: number[][] = [[], [], []];
  for (const revisions of seen) {
    client.watch('key', { startRevision: 2 }).on('event', ({ kv }) => revisions.push(kv.modRevision));
  }
  await until(() => seen.every(({ length }) => length === 1));
  holdResponses();
  for (let i = 0; i < 3; i++) await direct.put('key', 'lost on the way');
  breakConnection();
  await direct.put('key', 'last');
  await until(() => seen.every((revisions) => revisions.includes(6)));
  expect(seen).toEqual(Array(3).fill([2, 3, 4, 5, 6]));
});
