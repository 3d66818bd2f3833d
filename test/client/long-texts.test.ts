/** V8 hashes a string of more than 16,383 characters by its length, so many of them in one Map or Set take quadratic time. */
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { startTestMember } from '../store/rpc/support/member.js';

const long = (end: string): string => `${'k'.repeat(17_000)}${end}`;

/** Notes the lines of src/ that put a long text into a Map or a Set, until the test ends. */
function noteLongTexts(): Set<string> {
  const places = new Set<string>();
  for (const [prototype, name] of [[Map.prototype, 'set'] as const, [Set.prototype, 'add'] as const]) {
    const original = Reflect.get(prototype, name) as (key: unknown, value: unknown) => unknown;
    Reflect.set(prototype, name, function (this: unknown, key: unknown, value: unknown) {
      const isLong = typeof key === 'string' && key.length > 16_383;
      const place = isLong ? /src[\\/](?:base|store|client)[\\/]\S+?:\d+/.exec(new Error().stack!) : null;
      if (place !== null) places.add(place[0]);
      return original.call(this, key, value);
    });
    onTestFinished(() => void Reflect.set(prototype, name, original));
  }
  return places;
}

test('neither a member nor the client uses a long key, name or value as the key of a plain Map or Set', async () => {
  let member = await startTestMember();
  onTestFinished(() => member.stop());
  const client = new KeelClient({ endpoints: member.endpoint });
  onTestFinished(() => client.close());
  const places = noteLongTexts();
  const values = client.json<unknown>();
  const [a, b] = [long('a'), long('b')];

  const { header } = await client.put(a, '0', { ttl: 600 });
  const live = await values.live(long(''));
  await values.putAll([
    [b, { [a]: 1.5, list: [a, { [b]: 1 }] }],
    [long('c'), 2],
  ]);
  await values.update(b, () => ({ [a]: 1.5, list: [{ [b]: 2 }, a] }));
  await values.stm(async (tx) => tx.put(a, await tx.get(b)));
  await client.withLock(
    [a, b].map((name) => `locks/${name}`),
    () => {},
  );
  await live.reached((await client.delete(long('c'))).header.revision);
  expect([...live.keys()]).toEqual([a, b]);
  live.close();

  for (const name of [b, a]) {
    await client.auth.roleAdd(name);
    await client.auth.userAdd(name, 'secret');
    await client.auth.userGrantRole(name, name);
  }
  await client.auth.userAdd('root', 'secret');
  await client.auth.userGrantRole('root', 'root');
  await client.auth.roleGrantPermission(a, 'read', a);
  await client.auth.enable();

  member = await member.restart();
  const user = new KeelClient({ endpoints: member.endpoint, auth: { name: a, password: 'secret' } });
  onTestFinished(() => user.close());
  for await (const { events } of user.watch(a, { startRevision: header.revision, prevKv: true })) {
    if (events.some(({ kv }) => kv.version === 2)) break;
  }
  expect([...places]).toEqual([]);
});
