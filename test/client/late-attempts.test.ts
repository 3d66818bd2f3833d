/** The first attempt of a repeated write reaches the store after its retry, and after later writes of the same caller. */
import { describe, expect, test } from 'vitest';
import { Compare, Election, Op, Txn } from '../../src/client/index.js';
import { DENIED, delayed, duringRequest, fails, INTERNAL, OVERLOADED, passes } from './concurrency/line.js';
import type { World } from './concurrency/world.js';
import { contender, errorOf, simulated } from './concurrency/world.js';

/** Starts a program whose next transaction fails, and reaches the store when the test delivers it. */
function programWithLateAttempt(world: World) {
  const program = world.program();
  const late = delayed();
  program.line.next('Txn', late);
  return { ...program, late };
}

describe('an idempotent transaction', () => {
  test.each([
    ['undoes a later write if it has no condition', false, 'first'],
    ['undoes no later write if it compares the revision of its key', true, 'second'],
  ])(
    '%s (E4)',
    simulated(async (world, _: string, isCompared: boolean, expected: string) => {
      const { client, late } = programWithLateAttempt(world);
      const { revision } = (await client.put('k', 'old')).header;
      const compare = isCompared ? [Compare.modRevision('k', '=', revision)] : [];
      await client.txn({ compare, success: [Op.put('k', 'first')] }, { idempotent: true });
      await client.put('k', 'second');
      await late.deliver();
      expect(await client.text().get('k')).toBe(expected);
    }),
  );

  test(
    'whose retry is rejected may have happened, unlike one whose first attempt is rejected (E4)',
    simulated(async (world) => {
      const { client, line } = world.program();
      const write = () => errorOf(client.txn(Txn.do(Op.put('k', '')), { idempotent: true }));
      line.next('Txn', fails(OVERLOADED), delayed(), fails(OVERLOADED));
      expect(await write()).toMatchObject({ code: 'ERR_TOO_MANY_REQUESTS', mayHaveHappened: false });
      expect(await write()).toMatchObject({ code: 'ERR_TOO_MANY_REQUESTS', mayHaveHappened: true });
    }),
  );
});

describe('a late attempt to campaign', () => {
  test.each(['proclaim', 'campaign again'])(
    'does not replace the value that the leader has set since, with %s (E5)',
    simulated(async (world, how: string) => {
      const { session, line } = await world.session();
      const election = new Election(session, 'a');
      const late = delayed();
      line.next('Txn', late);
      await election.campaign('first');
      if (how === 'proclaim') await election.proclaim('second');
      else await election.resign().then(() => election.campaign('second'));
      await late.deliver();
      expect(await world.queue('a')).toEqual(['second']);
    }),
  );

  test(
    'that has adopted a key of its session does not replace a later value (E5)',
    simulated(async (world) => {
      const { session, line } = await world.session();
      await world.other.put(`a/${session.lease.toString(16)}`, 'left behind', { lease: session.lease });
      const election = new Election(session, 'a');
      const late = [delayed(), delayed()] as const;
      line.next('Txn', late[0], passes, late[1]);
      await election.campaign('first');
      expect(await world.queue('a')).toEqual(['first']);
      await election.proclaim('second');
      for (const attempt of late) await attempt.deliver();
      expect(await world.queue('a')).toEqual(['second']);
    }),
  );
});

test(
  'a request to lock that fails with an unknown outcome, and is not retried, holds no lock when it arrives (E5)',
  simulated(async (world) => {
    const { mutex, line } = await contender(world);
    const late = delayed(INTERNAL);
    line.next('Txn', late);
    expect((await errorOf(mutex.lock())).mayHaveHappened).toBe(true);
    await late.deliver();
    await world.sleep();
    expect(await world.queue('a')).toEqual([]);
  }),
);

describe('a late attempt of a registration', () => {
  test(
    'does not leave a value whose update was rejected (E5)',
    simulated(async (world) => {
      const { client, line } = world.program();
      const registration = await client.register('k', 'old');
      const late = delayed();
      line.next('Txn', late, fails(DENIED));
      expect((await errorOf(registration.update('new'))).code).toBe('ERR_PERMISSION_DENIED');
      await late.deliver();
      await world.sleep(1000);
      expect(await world.other.text().get('k')).toBe('old');
    }),
  );

  test.each([
    ['its present lease', false],
    ['a lease that it has given up', true],
  ])(
    'that creates a deleted key again under %s is overwritten with the newest value (E5)',
    simulated(async (world, _: string, losesLease: boolean) => {
      const { client, line, late, block } = programWithLateAttempt(world);
      const registration = await client.register('k', 'first', { ttl: 30 });
      await world.sleep();
      // The client's clock then says that the lease has expired, while the store still has it.
      if (losesLease) block(31_000);
      await world.sleep(2000);
      await registration.update('second');
      await world.sleep(1000);
      line.next('Range', duringRequest(late.deliver));
      await world.other.delete('k');
      await world.sleep(1000);
      expect(await world.other.text().get('k')).toBe('second');
    }),
  );
});

test(
  'a late commit of update does not create a key again that its caller has deleted since (E5)',
  simulated(async (world) => {
    const { client, late } = programWithLateAttempt(world);
    await client.put('k', '0');
    await client.json<number>().update('k', (n = 0) => n + 1);
    await client.delete('k');
    await late.deliver();
    expect(await client.text().get('k')).toBeUndefined();
  }),
);

test(
  'a late claim of a tick does not let a newer tick run twice (E5)',
  simulated(async (world) => {
    const { client, late } = programWithLateAttempt(world);
    const run = (tick: number) => client.once('job', tick, () => {});
    expect([await run(1), await run(2)]).toEqual([true, true]);
    await late.deliver();
    expect(await run(2)).toBe(false);
  }),
);
