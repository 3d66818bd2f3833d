import { describe, expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { KeelError, Values } from '../../../src/client/index.js';
import { Compare } from '../../../src/client/index.js';
import { DENIED, delayed, duringAnswer, duringRequest, fails, losesAnswer, passes } from '../concurrency/line.js';
import { errorOf, listenersOf, simulated } from '../concurrency/world.js';

const numbered = (count: number) => Array.from({ length: count }, (_, n): [string, number] => [`k${n}`, n]);

async function contentOf<T>(view: Values<T>): Promise<Map<string, T>> {
  const content = new Map<string, T>();
  for await (const [key, value] of view.entries()) content.set(key, value);
  return content;
}

describe('putAll', () => {
  test(
    'the store has what the call reports, whatever fails, and a resumed call ends with the last values (B1)',
    simulated(async (world) => {
      const rng = new Rng(1);
      const codes = new Set<string | undefined>();
      for (let round = 0; round < 25; round++) {
        const { client, line } = world.program();
        const keys = rng.pick([3, 200, 1e9]);
        const entries = numbered(rng.below(700)).map(([, n]): [string, number] => [`k${rng.below(keys)}`, n]);
        const fault = ['invalid', 'throw', 'signal', 'denied', 'lost'][round % 5];
        const at = rng.below(entries.length + 1);
        const stop = new AbortController();
        function* source(): Generator<[string, number]> {
          yield* entries.slice(0, at);
          if (fault === 'invalid') yield ['bad', Number.NaN];
          if (fault === 'throw') throw new Error('no more');
          yield* entries.slice(at);
        }
        const atCall = { signal: duringAnswer(() => stop.abort()), denied: fails(DENIED), lost: losesAnswer }[fault!];
        if (atCall) line.next('Txn', ...Array(rng.below(6)).fill(passes), atCall);
        const view = client.namespace(`${round}/`).json<number>();
        const outcome: Partial<KeelError> = await view.putAll(source(), { signal: stop.signal }).catch((err) => err);
        const { written = -1, inDoubt = 0, code } = outcome;
        codes.add(code);
        line.next('Txn');
        if (code === undefined) expect(written).toBe(entries.length);
        else if (!atCall) expect(outcome).toMatchObject({ written: at, inDoubt: 0, mayHaveHappened: at > 0 });
        const [certain, stored] = [new Map(entries.slice(0, written)), await contentOf(view)];
        expect([...certain].filter(([key, n]) => !(stored.get(key)! >= n))).toEqual([]);
        expect([...stored.values()].filter((n) => n >= written + inDoubt)).toEqual([]);
        await view.putAll(entries.slice(written));
        expect(await contentOf(view)).toEqual(new Map(entries));
        expect(listenersOf(stop.signal)).toBe(0);
      }
      expect(codes.size).toBe(5);
    }),
  );

  test(
    'a late attempt undoes no later write (B2)',
    simulated(async (world) => {
      const { client, line } = world.program();
      const late = delayed();
      line.next('Txn', passes, late);
      await client.json().putAll(numbered(2));
      await client.put('k1', '"later"');
      await late.deliver();
      expect(await client.json().get('k1')).toBe('later');
    }),
  );

  test(
    'writes a batch once if its response is lost, and leaves it in doubt if another writer has changed it (B2)',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.next('Txn', passes, losesAnswer);
      expect(await client.json().putAll(numbered(2))).toEqual({ written: 2 });
      expect((await client.get('k0')).kvs[0]?.version).toBe(1);
      line.next(
        'Txn',
        passes,
        losesAnswer,
        duringRequest(() => world.other.put('k1', '"later"')),
      );
      const error = await errorOf(client.json().putAll(numbered(2)));
      expect(error).toMatchObject({ code: 'ERR_UNAVAILABLE', written: 0, inDoubt: 2, mayHaveHappened: true });
      expect(await client.json().get('k1')).toBe('later');
    }),
  );

  test(
    'ends although another writer changes one of its keys before each attempt',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.always(
        'Txn',
        duringRequest(() => world.other.put('k7', '-1')),
      );
      await client.json().putAll(numbered(8));
      expect(await contentOf(world.other.json())).toEqual(new Map(numbered(8)));
    }),
  );

  test(
    'writes what a stalled iterable has given, and does not wait for it at a signal or a close (B3)',
    simulated(async (world) => {
      for (const how of ['signal', 'close']) {
        const { client, timers } = world.program();
        const stop = new AbortController();
        async function* stalled(): AsyncGenerator<[string, string]> {
          yield [how, 'first'];
          await new Promise(() => {});
        }
        const failed = errorOf(client.text().putAll(stalled(), { signal: stop.signal }));
        await world.sleep(1000);
        expect(await world.other.text().get(how)).toBe('first');
        await (how === 'signal' ? stop.abort() : client.close());
        expect(await failed).toMatchObject({ code: 'ERR_CANCELED', written: 1, inDoubt: 0 });
        await world.sleep(4000);
        expect(timers()).toBe(0);
      }
    }),
  );

  test(
    'reads an endless iterable only a few transactions ahead, and closes it after a failure (B3)',
    simulated(async (world) => {
      const { client, line } = world.program();
      let [read, isClosed] = [0, false];
      function* endless(): Generator<[string, string]> {
        try {
          for (;;) yield [`k${read++}`, ''];
        } finally {
          isClosed = true;
        }
      }
      line.always('Txn', () => world.sleep(1000).then(() => [DENIED, null]));
      expect(await errorOf(client.text().putAll(endless()))).toMatchObject({ written: 0, mayHaveHappened: false });
      await world.sleep();
      expect([read, isClosed]).toEqual([5 * 128 + 1, true]);
    }),
  );

  test(
    'stops writing when its guard fails (B5)',
    simulated(async (world) => {
      const { client, line } = world.program();
      async function* source() {
        yield* numbered(200);
        await world.sleep(1000);
        line.next(
          'Txn',
          duringAnswer(() => world.other.put('in/stop', '0')),
        );
        yield ['late', 1] as const;
      }
      const view = client.namespace('in/').json<number>();
      const error = await errorOf(view.putAll(source(), { guard: Compare.missing('stop') }));
      expect(error).toMatchObject({ code: 'ERR_GUARD_FAILED', written: 200, inDoubt: 0 });
      expect(await contentOf(view)).toEqual(new Map([...numbered(200), ['stop', 0]]));
    }),
  );

  test(
    'rejects what is no list of pairs, and options that it would have to ignore',
    simulated(async ({ other }) => {
      const first = ['a', 'b'];
      const cases: [any, any, string, number][] = [
        [{ a: 'b' }, {}, 'Object.entries', 0],
        [undefined, {}, 'an iterable', 0],
        [[first, 'ab'], {}, 'a pair [key, value], not a string', 1],
        [[first, [1, 'b']], {}, 'a key must be', 1],
        [[first, ['', 'b']], {}, 'key is not provided', 1],
        [[first], { ttl: 5 }, 'put(key, value, { ttl })', 0],
      ];
      for (const [entries, options, text, written] of cases) {
        const error = await errorOf(other.text().putAll(entries, options));
        expect([error.message, error.written]).toEqual([expect.stringContaining(text), written]);
      }
    }),
  );
});
