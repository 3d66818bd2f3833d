import { once } from 'node:events';
import { expect, it } from 'vitest';
import type { Namespace, StandardSchema } from '../../../src/client/index.js';
import { Op } from '../../../src/client/index.js';
import { nodeEnv } from '../../../src/client/transport/node-env.js';
import { describeStores } from '../../support/servers/stores.js';
import { FaultyLine } from '../faulty-line.js';
import { codeOf, oneMember } from '../one-member.js';

async function fill(client: Namespace, count: number): Promise<void> {
  const hundred = (first: number) => Array.from({ length: 100 }, (_, i) => Op.put(`${first + i}`, '1'));
  await Promise.all(Array.from({ length: count / 100 }, (_, i) => client.txn({ success: hundred(100 * i) })));
}

/** An environment whose clock moves only by `spend`, and a schema that spends some time on each value. */
function slowWork(msPerValue: number) {
  let now = 0;
  const spend = () => (now += msPerValue);
  const real = nodeEnv();
  const validate = (value: unknown) => {
    spend();
    return { value };
  };
  const schema: StandardSchema = { '~standard': { validate } };
  return { env: { ...real, clock: { ...real.clock, now: () => now } }, schema, spend };
}

describeStores('a live map', (kind) => {
  const { connect, connectFaulty } = oneMember(kind);

  it('reads its prefix only once, however long that takes (M7)', async () => {
    await fill(connect().namespace('long/'), 100);
    const { env, schema } = slowWork(0);
    const line = new FaultyLine();
    const client = connect({ env, dialer: line }).namespace('long/');
    let values = 0;
    const validate = async (value: unknown) => {
      if (++values === 100) {
        // Watches are created in their order, so that of the map exists by now.
        await client.watch('other').created();
        env.clock.now = () => 7000;
        line.ranges = 0;
      }
      return schema['~standard'].validate(value);
    };
    const map = await client.json({ '~standard': { validate } }).live();
    await Promise.all([once(map, 'change'), client.put('switch', '2')]);
    expect([map.size, line.ranges]).toEqual([101, 0]);
  });

  it('delivers changes while it checks itself after a lost member, and each of them once (M7)', async () => {
    const other = connect().namespace('check/');
    await fill(other, 100);
    const [client, line] = connectFaulty();
    const map = await client.namespace('check/').text().live();
    await Promise.all([once(map, 'change'), other.put('0', 'before')]);
    const seen: string[] = [];
    map.on('change', (key, value) => seen.push(`${key}=${value}`));
    map.on('disconnected', () => seen.push('disconnected'));
    const release = line.holdRanges();
    line.cutStreams();
    line.heal();
    await other.txn({ success: [Op.put('1', 'new'), Op.delete('2'), Op.put('added', 'new')] });
    await expect.poll(() => seen).toEqual(['disconnected', '1=new', '2=undefined', 'added=new']);
    expect(map.connected).toBe(true);
    release();
    const values = Array.from({ length: 20 }, (_, i) => `${i}`);
    for (const value of values) await map.reached((await other.put('3', value)).header.revision);
    expect(seen.slice(4)).toEqual(values.map((value) => `3=${value}`));
  });

  it('does not count the revisions from before a lost member as reached until it has checked them (M9)', async () => {
    const other = connect().namespace('doubt/');
    const [client, line] = connectFaulty();
    const map = await client.namespace('doubt/').text().live();
    const before = (await other.put('a', '1')).header.revision;
    await map.reached(before);
    const release = line.holdRanges();
    line.cutStreams();
    line.heal();
    await map.reached((await other.put('b', '1')).header.revision);
    // A restored store may have used that revision again, for a write that the map lacks.
    expect(await codeOf(map.reached(before, { timeoutMs: 1 }))).toBe('ERR_DEADLINE_EXCEEDED');
    const checked = map.reached(before);
    release();
    await checked;
  });

  it('lets other work run while it takes many keys or a huge revision, and shows no part of that (M1, M8)', async () => {
    const KEYS = 3000;
    const other = connect().namespace('huge/');
    await fill(other, KEYS);
    const { env, schema, spend } = slowWork(1);
    let [last, longestMs, isOver] = [0, 0, false];
    let look = () => {};
    const turn = () => {
      longestMs = Math.max(longestMs, env.clock.now() - last);
      last = env.clock.now();
      look();
      if (!isOver) setImmediate(turn);
    };
    turn();
    try {
      const map = await connect({ env }).namespace('huge/').json(schema).live();
      const sizes = new Set<number>();
      let changes = 0;
      look = () => sizes.add(map.size);
      look();
      map.on('change', () => {
        spend();
        changes++;
      });
      await other.delete('1', { fromKey: true });
      await expect.poll(() => changes).toBe(KEYS - 1);
      turn();
      expect([[...sizes], [...map]]).toEqual([[KEYS, 1], [['0', 1]]]);
      expect(longestMs).toBeLessThan(50);
    } finally {
      isOver = true;
    }
  });

  it('is a ReadonlyMap', async () => {
    const client = connect().namespace('readonly/');
    await client.put('a', '1');
    const map: ReadonlyMap<string, number> = await client.json<number>().live();
    const calls: unknown[] = [];
    map.forEach(function (this: unknown, ...args) {
      calls.push(this, ...args);
    }, 'this');
    expect(calls).toEqual(['this', 1, 'a', map]);
    expect(new Map(map)).toEqual(new Map([['a', 1]]));
  });

  it('reaches the revision of a write inside or outside its prefix, but not before it has the changes up to it (M9)', async () => {
    const other = connect();
    const [client, line] = connectFaulty();
    const map = await client.namespace('reach/').text().live();
    for (const key of ['reach/a', 'outside', 'reach/b']) {
      const { revision } = (await other.put(key, '1')).header;
      await map.reached(revision);
      expect(map.revision).toBe(revision);
    }
    line.cutStreams();
    await other.put('reach/a', '2');
    const { revision } = (await other.put('outside', '2')).header;
    expect(await codeOf(map.reached(revision, { timeoutMs: 100 }))).toBe('ERR_DEADLINE_EXCEEDED');
    line.heal();
    await map.reached(revision);
    expect(map.toJSON()).toEqual({ a: '2', b: '1' });
    const future = map.reached(revision + 1);
    await other.put('outside', '3');
    await future;
  });

  it('does not skip a change that is still being decoded, when it reaches a revision outside its prefix (M9)', async () => {
    const [client, line] = connectFaulty();
    await client.put('slow/a', '1');
    let gate = Promise.resolve();
    let open = () => {};
    const schema: StandardSchema = { '~standard': { validate: (value) => gate.then(() => ({ value })) } };
    const map = await client.namespace('slow/').json(schema).live();
    gate = new Promise((resolve) => (open = resolve));
    await client.put('slow/a', '2');
    const { revision } = (await client.put('outside', '')).header;
    line.ranges = 0;
    const shown = map.reached(revision).then(() => map.get('a'));
    await expect.poll(() => line.ranges).toBeGreaterThan(2);
    open();
    expect(await shown).toBe(2);
  });

  it('ends a wait for a revision at its signal and when the map stops, and rejects what is no revision (M9)', async () => {
    const map = await connect().text().live('stops/');
    const stop = new AbortController();
    const far = map.revision + 1000;
    const waits = [map.reached(far, { signal: stop.signal }), map.reached(far, { timeoutMs: 0 })].map(codeOf);
    stop.abort();
    expect(await waits[0]).toBe('ERR_CANCELED');
    map.close();
    expect([await waits[1], await codeOf(map.reached(far))]).toEqual(['ERR_CANCELED', 'ERR_CANCELED']);
    expect(await codeOf(map.reached(map.revision))).toBe('resolved');
    for (const odd of [undefined, Number.NaN, -1, { revision: 1 }]) {
      expect(await codeOf(map.reached(odd as number))).toBe('ERR_INVALID_ARGUMENT');
    }
  });
});
