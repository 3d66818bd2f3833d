import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hashesAtRest } from '../../support/servers/cluster/contents.js';
import { ctl, ctlAt, ctlLine, tryCtl } from '../../support/servers/cluster/etcdctl.js';
import { addMember, changeMembers, idOf, makeLeader } from '../../support/servers/cluster/membership.js';
import { APP, ROOT } from '../../support/servers/cluster/users.js';
import { Cluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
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

    // A Keel keeps the grant out of the log, but an etcd does not.
    expect((await tryCtl(cluster, NARROW, [cluster.first])).err).toContain('revoke the permission first');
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

    // Without the etcd, such a grant is accepted.
    cluster.user = ROOT;
    await ctlLine(cluster, 'role grant-permission app readwrite /config --prefix');
    await ctl(cluster, ...NARROW);
    expect(await hashesAtRest(cluster)).toHaveLength(1);
  },
);

test(
  'a Keel that has restarted still rejects a narrowing grant while the etcd is down',
  needs('etcd-3.7'),
  async () => {
    await using cluster = await Cluster.start({ kinds: ['keel', 'keel', 'etcd-3.7'], etcd: 'etcd-3.7' });
    const etcdId = await idOf(cluster, 'm3');
    const keels = [cluster.member('m1'), cluster.member('m2')];
    await ctlLine(cluster, 'role add app');
    await ctlLine(cluster, 'role grant-permission app read /config');
    await ctlLine(cluster, 'role grant-permission app readwrite /config --prefix');
    for (const { dataDir } of keels) {
      await until(() => existsSync(join(dataDir, 'member', 'etcd.members')), 'the Keel has met the etcd');
    }
    for (const name of ['m3', 'm2', 'm1']) await cluster.stop(name);
    await cluster.restart('m1', 'm2');
    for (const keel of keels)
      expect((await tryCtl(cluster, NARROW, [keel])).err).toContain('revoke the permission first');

    await changeMembers(cluster, ['remove', etcdId]);
    await ctlAt(cluster, cluster.first, ...NARROW);
  },
);
