import { expect, test } from 'vitest';
import type { CallOptions, Namespace } from '../../../src/client/index.js';
import { KeelClient, Mutex, Op, Session } from '../../../src/client/index.js';
import { freePorts } from '../../support/network/ports.js';
import type { Line } from '../concurrency/line.js';
import { BROKEN, fails, losesAnswer } from '../concurrency/line.js';
import { simulated } from '../concurrency/world.js';

const CALLS: [string, (client: Namespace, options: CallOptions) => Promise<unknown>][] = [
  ['a get', (client, options) => client.get('k', options)],
  ['a scan', (client, options) => client.scan('k', options).next()],
  ['a put', (client, options) => client.put('k', '', options)],
  ['a put with a ttl', (client, options) => client.put('k', '', { ...options, ttl: 60 })],
  ['an update', (client, options) => client.update('k', () => '', options)],
  ['an stm', (client, options) => client.stm(async (tx) => tx.put('k', `${await tx.get('k')}`), options)],
  ['a transaction', (client, options) => client.txn({ success: [Op.put('k', '')] }, { ...options, idempotent: true })],
  ['a registration', (client, { signal }) => client.register('k', '', { signal })],
  ['a job', (client, { signal }) => client.once('k', 1, () => {}, { signal })],
];

function refuseAll(line: Line): void {
  for (const name of ['Txn', 'Put', 'Range', 'LeaseGrant'] as const)
    line.always(name, fails({ ...BROKEN, sent: false }));
}

test.each(CALLS)('%s whose signal had fired before the call has not happened (E7)', async (_, call) => {
  await using client = new KeelClient({ endpoints: `127.0.0.1:${await freePorts(1)}` });
  const failure = { code: 'ERR_CANCELED', mayHaveHappened: false };
  await expect(call(client, { signal: AbortSignal.abort() })).rejects.toMatchObject(failure);
});

test.each(CALLS)(
  '%s that times out while every connection is refused has not happened (E7)',
  simulated(async (world, _, call) => {
    const { client, line } = world.program();
    refuseAll(line);
    await expect(call(client, {})).rejects.toMatchObject({ mayHaveHappened: false });
  }),
);

test(
  'an update that is canceled between its attempts has not happened (E7)',
  simulated(async (world) => {
    const { other } = world;
    for (const abortsAt of [1, 2]) {
      const stop = new AbortController();
      let runs = 0;
      const change = async () => {
        await other.put('k', 'theirs');
        if (++runs === abortsAt) stop.abort();
        return 'ours';
      };
      await expect(other.update('k', change, { signal: stop.signal })).rejects.toMatchObject({
        mayHaveHappened: false,
      });
    }
  }),
);

test(
  "a registration's update that is written after the outage says that it may happen (E7)",
  simulated(async (world) => {
    const { client, line } = world.program();
    const registration = await client.register('k', 'old', { ttl: 60 });
    refuseAll(line);
    const update = registration.update('first').catch((err) => err);
    await world.sleep(5000);
    const errors = await Promise.all([update, registration.update('new').catch((err) => err)]);
    expect(errors).toMatchObject([{ mayHaveHappened: true }, { mayHaveHappened: true }]);
    line.heal();
    await world.sleep(5000);
    expect(await world.other.text().get('k')).toBe('new');
  }),
);

test(
  'a write that waits for a member when the client is closed has not happened (E7)',
  simulated(async (world) => {
    const { client, line } = world.program();
    refuseAll(line);
    const put = client.put('k', '').catch((err) => err);
    await world.sleep();
    await client.close();
    expect(await put).toMatchObject({ code: 'ERR_CANCELED', mayHaveHappened: false });
  }),
);

test(
  'a repeated write may have happened if an earlier attempt may have, although the last one was never sent (E7)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const mutex = new Mutex(await Session.open(client, { ttl: 60 }), 'lock');
    refuseAll(line);
    for (const write of [() => mutex.lock(), () => client.txn({ success: [Op.put('k', '')] }, { idempotent: true })]) {
      line.next('Txn', losesAnswer);
      await expect(write()).rejects.toMatchObject({ mayHaveHappened: true });
    }
  }),
);
