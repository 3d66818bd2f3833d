import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { HeldLock } from '../../../src/client/index.js';
import { Mutex, Session } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, keysOf, oneMember } from '../one-member.js';

describeStores('closing a client', (kind) => {
  const { connect } = oneMember(kind);

  it('releases a leadership whose function ends at its signal, and removes registrations (C12, R1)', async () => {
    const client = connect();
    const app = client.namespace('ends/');
    await app.register('up', '');
    let lastWords: string[] = [];
    const lead = async ({ signal }: HeldLock) => {
      await once(signal, 'abort');
      await sleep(50);
      lastWords = await keysOf(connect(), 'ends/leader/');
    };
    const outcomes = [1, 2].map(() => codeOf(app.withLeadership('leader', '', lead, { ttl: 60 })));
    await expect.poll(() => keysOf(app, 'leader/')).toHaveLength(2);
    await client.close();
    expect([await keysOf(connect(), 'ends/'), lastWords.length > 0]).toEqual([[], true]);
    expect(await Promise.all(outcomes)).toEqual(['ERR_CANCELED', 'ERR_CANCELED']);
  });

  it("completes an unlock and a session's close, and leaves the program's own leases and held Mutexes (C12)", async () => {
    const client = connect();
    const app = client.namespace('own/');
    const [stays, goes] = [await Session.open(app), await Session.open(app)];
    const [held, unlocked] = [new Mutex(stays, 'held'), new Mutex(stays, 'unlocked')];
    await Promise.all([held.lock(), unlocked.lock(), new Mutex(goes, 'closed').lock()]);
    await app.put('leased', '', { lease: (await app.lease.grant(60)).id });
    await app.put('timed', '', { ttl: 60 });
    await Promise.all([unlocked.unlock(), goes.close(), client.close(), client.close()]);
    expect(await keysOf(connect().namespace('own/'))).toEqual([`${held.key}`, 'leased', 'timed']);
    expect(await codeOf(client.get('a'))).toBe('ERR_CANCELED');
  });
});
