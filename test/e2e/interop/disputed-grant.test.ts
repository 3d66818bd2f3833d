import { rmSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Auth, KV } from '../../../src/base/wire/index.js';
import {
  compared,
  del,
  deleteOp,
  perm,
  put,
  putOp,
  READ,
  READWRITE,
  range,
  rangeOp,
  txn,
  txnOp,
  WRITE,
} from '../../store/auth/support/story.js';
import { hashesAtRest } from '../../support/servers/cluster/contents.js';
import { ctlAt, ctlLine, tryCtl } from '../../support/servers/cluster/etcdctl.js';
import { addMember, changeMembers, idOf, makeLeader } from '../../support/servers/cluster/membership.js';
import { APP, ROOT } from '../../support/servers/cluster/users.js';
import { Cluster } from '../../support/servers/cluster.js';
import { defaultSeed } from '../../support/vitest/slow.js';
import { needs } from '../../support/vitest/tiers.js';

const NARROW = ['role', 'grant-permission', 'app', 'read', '/config', '--prefix'];

test(
  "two Keels stop at a narrowing grant that an etcd has proposed, and the manual's recovery brings them back",
  needs('etcd-3.7'),
  async () => {
    await using cluster = await Cluster.start({
      kinds: ['keel', 'keel', 'etcd-3.7'],
      etcd: 'etcd-3.7',
      users: true,
      appPrefix: '/other',
      flags: ['--bcrypt-cost=4'],
    });
    const keels = [cluster.member('m1'), cluster.member('m2')];
    const etcd = cluster.member('m3');
    const etcdId = await idOf(cluster, 'm3');
    await ctlLine(cluster, 'role grant-permission app read /config');
    await ctlLine(cluster, 'role grant-permission app readwrite /config --prefix');
    await ctlAt(cluster, cluster.first, 'put', '/config/mode', 'before');

    // The grant gets its revoke from a Keel that receives it, or that leads.
    for (const [leader, asked] of [
      ['m3', cluster.first],
      ['m1', etcd],
    ] as const) {
      await makeLeader(cluster, leader);
      await ctlAt(cluster, asked, ...NARROW);
      for (const member of cluster.members) {
        expect(await ctlAt(cluster, member, 'role', 'get', 'app')).not.toMatch(/KV Write:.*\/config/s);
      }
      await ctlLine(cluster, 'role grant-permission app readwrite /config --prefix');
    }

    await makeLeader(cluster, 'm3');
    await tryCtl(cluster, NARROW, [etcd]);
    for (const { process } of keels) {
      await process.exited();
      expect(process.log()).toContain('a grant that narrows a permission');
    }

    // These are the steps of docs/store/migrating.md for a cluster that has lost its quorum.
    await cluster.forget('m3');
    for (const { dataDir } of keels) rmSync(join(dataDir, 'member', 'state.differs'));
    await cluster.restart('m1', 'm2');
    await changeMembers(cluster, ['remove', etcdId]);

    // A new Keel replays the grant from a log in which the etcd is still a member.
    await addMember(cluster, 'm4', 'keel');
    cluster.user = APP;
    for (const member of cluster.members) {
      expect(await ctlAt(cluster, member, 'get', '/config/mode', '--print-value-only')).toBe('before\n');
      expect((await tryCtl(cluster, ['put', '/config/mode', 'after'], [member])).err).toContain('permission denied');
    }
    cluster.user = ROOT;
    expect(await hashesAtRest(cluster)).toHaveLength(1);
  },
);

const key = fc.constantFrom('b', 'c', 'd', 'e', 'f');
const grants = fc.tuple(fc.constantFrom(READ, WRITE, READWRITE, READWRITE), key, fc.constantFrom('', 'x', 'y'));
/** Each place of a transaction in which a range can stand. */
const PLACES = [
  (key: string, end: string) => txn([putOp(put('own')), rangeOp(range(key, end))]),
  (key: string, end: string) => txn([putOp(put('own'))], [], [deleteOp(del(key, end))]),
  (key: string, end: string) => txn([putOp(put('own'))], [compared(key, end)]),
  (key: string, end: string) => txn([txnOp(txn([putOp(put('own')), deleteOp(del(key, end))], [compared(key, end)]))]),
];
const transactions = fc.tuple(fc.constantFrom(...PLACES), key, fc.constantFrom('', 'a', 'b', 'c'));

test('an etcd that joins later has the same keys after any grants and reversed ranges', needs('etcd-3.7'), async () => {
  await using cluster = await Cluster.start({
    size: 1,
    etcd: 'etcd-3.7',
    users: true,
    appPrefix: 'own',
    flags: ['--bcrypt-cost=4'],
  });
  const client = cluster.client('m1');
  for (const user of ['root', 'app']) expect(await client.login(user, 'secret')).toBe('OK');
  const seed = defaultSeed();
  const outcomes = new Set<string>();
  for (const [[type, begin, suffix], calls] of fc.sample(
    fc.tuple(grants, fc.array(transactions, { minLength: 4, maxLength: 4 })),
    { seed, numRuns: 80 },
  )) {
    const granted = { name: 'app', perm: perm(type, begin, suffix && begin + suffix) };
    expect(await client.ask(Auth.RoleGrantPermission, granted, 'root')).toMatchObject({ ok: true });
    await client.ask(KV.Put, put(begin), 'app');
    for (const [place, key, end] of calls) {
      const outcome = await client.ask(KV.Txn, place(key, end), 'app');
      if (end !== '' && end < key) outcomes.add(outcome.ok ? 'OK' : outcome.text);
    }
  }
  expect([...outcomes].sort(), `seed ${seed}`).toEqual(['7 etcdserver: permission denied', 'OK']);
  await addMember(cluster, 'm2', 'etcd-3.7');
  expect(await hashesAtRest(cluster), `seed ${seed}`).toHaveLength(1);
});
