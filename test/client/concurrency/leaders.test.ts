import { expect, test } from 'vitest';
import { DENIED, fails, OVERLOADED, silent } from './line.js';
import type { World } from './world.js';
import { errorOf, simulated, track } from './world.js';

/** Starts a program that notes each leader of the election `a` as `key=value`. */
async function observer(world: World) {
  const { client, line } = world.program();
  const enough = new AbortController();
  const seen: string[] = [];
  const observe = async () => {
    for await (const kv of client.observeLeader('a', { signal: enough.signal })) {
      seen.push(kv === undefined ? 'nobody' : `${kv.key}=${kv.value}`);
    }
  };
  const loop = track(observe());
  await world.sleep();
  return { line, enough, seen, loop };
}

test(
  'leader reads only the oldest key of the queue, with the options of the call (L9)',
  simulated(async (world) => {
    const { client, line } = world.program();
    for (const key of ['ab', 'a/2', 'a/1', 'a/3']) await world.other.put(key, `value of ${key}`);
    expect(`${(await client.leader('a'))?.key}`).toBe('a/2');
    expect(line.takeReplies().match(/value of/g)).toHaveLength(1);
    expect((await errorOf(client.leader('a', { signal: AbortSignal.abort() }))).code).toBe('ERR_CANCELED');
  }),
);

test(
  'observeLeader yields each change of the leader, and nothing for changes behind it (L9)',
  simulated(async (world) => {
    const { other } = world;
    const { seen, enough, loop } = await observer(world);
    const steps: [() => Promise<unknown>, string[]][] = [
      [() => other.put('a/2', 'ann'), ['nobody', 'a/2=ann']],
      [() => other.put('a/1', 'bob'), []],
      [() => other.put('a/2', 'ann'), ['a/2=ann']],
      [() => other.delete('a/2'), ['a/1=bob']],
      [() => other.delete('a/1'), ['nobody']],
      [async () => enough.abort(), []],
    ];
    for (const [step, yielded] of steps) {
      await step();
      await world.sleep();
      expect(seen.splice(0)).toEqual(yielded);
    }
    expect(loop.state).toBe('resolved');
  }),
);

test(
  'observeLeader does not say twice that nobody leads when it reads again after a lost connection',
  simulated(async (world) => {
    const { seen, line } = await observer(world);
    line.takeCalls();
    line.cut('Watch');
    line.heal();
    await world.sleep();
    expect([seen, line.takeCalls()]).toEqual([['nobody'], ['Range']]);
  }),
);

test.each([
  ['key', 'a/2', 'ann'],
  ['value', 'a/1', 'bob'],
])(
  'observeLeader yields a leader of a restored store that has the revision of the last one and another %s',
  simulated(async (world, _: string, key: string, value: string) => {
    const { header } = await world.other.put('a/1', 'ann');
    const { seen, line } = await observer(world);
    line.always('Range', fails(OVERLOADED));
    await world.restore();
    expect((await world.other.put(key, value)).header.revision).toBe(header.revision);
    line.heal();
    await world.sleep(2000);
    expect(seen).toEqual(['a/1=ann', `${key}=${value}`]);
  }),
);

test(
  'observeLeader ends without an error if its signal fires during a read',
  simulated(async (world) => {
    const { line, enough, loop } = await observer(world);
    line.always('Range', silent);
    await world.other.put('a/1', 'ann');
    await world.sleep();
    enough.abort();
    await world.sleep(1);
    expect(loop.state).toBe('resolved');
  }),
);

test.each([
  ['with', { signal: new AbortController().signal }],
  ['without', {}],
])(
  'observeLeader %s a signal fails when it may no longer read',
  simulated(async (world, _: string, options: object) => {
    const { client, line } = world.program();
    const leaders = client.observeLeader('a', options);
    await leaders.next();
    line.always('Range', fails(DENIED));
    await world.other.put('a/1', 'ann');
    expect((await errorOf(leaders.next())).code).toBe('ERR_PERMISSION_DENIED');
  }),
);
