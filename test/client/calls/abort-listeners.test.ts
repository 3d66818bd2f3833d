import { expect, test } from 'vitest';
import { listenersOf, simulated } from '../concurrency/world.js';
import { codeOf } from '../one-member.js';

test(
  'many calls on one signal add one listener to it, and all end when it fires (C15)',
  simulated(async ({ other }) => {
    const stop = new AbortController();
    const options = { signal: stop.signal };
    const { id } = await other.lease.grant(60);
    other.lease.keepAlive(id, options).stop();
    expect(listenersOf(stop.signal)).toBe(0);

    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 20; i++) {
      other.watch('a', options);
      other.lease.keepAlive(id, options);
      calls.push(other.get('a', options), other.register('b', '', options), other.text().live('', options));
      calls.push(
        other.withLock('c', () => {}, options),
        other.once('d', i, () => {}, options),
      );
    }
    expect(listenersOf(stop.signal)).toBe(1);
    stop.abort();
    expect(new Set(await Promise.all(calls.map(codeOf)))).toEqual(new Set(['ERR_CANCELED']));
    expect(listenersOf(stop.signal)).toBe(0);
  }),
);
