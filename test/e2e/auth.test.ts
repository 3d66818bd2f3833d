// @module-tag extended

import { describe, expect, it } from 'vitest';
import { Auth, KV } from '../../src/base/wire/index.js';
import { perm, put, READ, range } from '../store/auth/support/story.js';
import { RawClient } from '../support/clients/raw-client.js';
import { missing } from '../support/programs/binaries.js';
import { withCluster } from '../support/servers/cluster.js';
import { skipFor } from '../support/vitest/tiers.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED users on three members: ${reason}`);

describe('auth on three members', skipFor(reason), () => {
  it('all members accept a token from any of them at once, and apply a change of permissions', async () => {
    await withCluster({ kind: 'keel', size: 3, flags: ['--bcrypt-cost', '4'] }, async (cluster) => {
      const callers = cluster.endpoints.map((endpoint) => new RawClient(endpoint));
      const [first] = callers as [RawClient];
      try {
        await first.ask(Auth.UserAdd, { name: 'root', password: 'r' });
        await first.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
        await first.ask(Auth.UserAdd, { name: 'u', password: 'p' });
        await first.ask(Auth.RoleAdd, { name: 'r' });
        await first.ask(Auth.RoleGrantPermission, { name: 'r', perm: perm(READ, 'a') });
        await first.ask(Auth.UserGrantRole, { user: 'u', role: 'r' });
        expect((await first.ask(Auth.AuthEnable, {})).ok).toBe(true);
        for (let i = 0; i < 5; i++) {
          const giver = callers[i % 3]!;
          expect(await giver.login('u', 'p')).toBe('OK');
          expect(await giver.login('root', 'r')).toBe('OK');
          const [user, root] = ['u', 'root'].map((name) => `token:${giver.tokenOf(name)}`) as [string, string];
          const answers = await Promise.all(callers.map((caller) => caller.ask(KV.Range, range('a'), user)));
          expect(answers.map(({ ok }) => ok)).toEqual([true, true, true]);
          const puts = await Promise.all(callers.map((caller) => caller.ask(KV.Put, put('a'), user)));
          for (const refused of puts) expect(refused).toEqual({ ok: false, text: '7 etcdserver: permission denied' });
          expect((await callers[(i + 1) % 3]!.ask(KV.Put, put('b'), root)).ok).toBe(true);
        }
        // Gone at one, gone at all, as soon as they have applied it: a linearizable read has.
        const token = `token:${first.tokenOf('u')}`;
        expect((await first.ask(Auth.UserDelete, { name: 'u' }, 'root')).ok).toBe(true);
        for (const caller of callers) {
          const text = (await caller.ask(KV.Range, range('a'), token)) as { ok: boolean; text?: string };
          expect(text).toEqual({ ok: false, text: '16 etcdserver: invalid auth token' });
        }
      } finally {
        for (const caller of callers) caller.close();
      }
    });
  });
});
