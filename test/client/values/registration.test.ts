/** Updates of a registration while the store cannot be reached, in virtual time. */
import { expect, test } from 'vitest';
import { BROKEN, DENIED, fails, passes, silent } from '../concurrency/line.js';
import { simulated, track } from '../concurrency/world.js';
import { codeOf } from '../one-member.js';

const TIMEOUT_MS = 10_000;

test.each([
  ['are not answered', silent],
  ['fail', fails(BROKEN)],
])(
  'while requests %s, each update ends within its timeout, and afterwards no outdated values are replayed (R3, C4)',
  simulated(async (world, _, fault) => {
    const { client, line } = world.program();
    const registration = await client.register('k', '0', { ttl: 120 });
    const written: string[] = [];
    await world.other
      .watch('k')
      .on('event', ({ kv }) => written.push(`${kv.value}`))
      .created();
    line.always('Txn', fault);
    const updates = [];
    for (let load = 1; load <= 20; load++) {
      updates.push(track(registration.update(`${load}`)));
      await world.sleep(300);
    }
    await world.sleep(TIMEOUT_MS);
    expect(updates.filter(({ state }) => state === 'waits' || state === 'resolved')).toEqual([]);
    line.heal();
    await world.sleep(2 * TIMEOUT_MS);
    expect(written).toEqual(['20']);
  }),
);

test(
  'if the store refuses the newest of several updates, the one before it is written (R3)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const registration = await client.register('k', '0');
    line.next('Txn', passes, fails(DENIED));
    const first = codeOf(registration.update('1'));
    await world.sleep(0);
    const outcomes = await Promise.all([first, ...['2', '3', '4'].map((value) => codeOf(registration.update(value)))]);
    expect(outcomes).toEqual(['resolved', 'resolved', 'resolved', 'ERR_PERMISSION_DENIED']);
    expect(await world.other.text().get('k')).toBe('3');
  }),
);

test(
  'closing a registration ends the updates that wait, and leaves no timer (R3)',
  simulated(async (world) => {
    const { client, line, timers } = world.program();
    const registration = await client.register('k', '0');
    line.always('Txn', silent);
    const outcomes = Promise.all(['1', '2', '3'].map((value) => codeOf(registration.update(value))));
    await world.sleep();
    await registration.close();
    expect(new Set(await outcomes)).toEqual(new Set(['ERR_CANCELED']));
    await client.close();
    await world.sleep(4000);
    expect(timers()).toBe(0);
  }),
);
