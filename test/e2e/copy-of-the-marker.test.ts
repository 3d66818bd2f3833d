// @module-tag extended
/** Operators who come from etcd learn that a copy of member/snap/db is no backup. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeelutl } from '../support/programs/utl.js';
import { addMember } from '../support/servers/cluster/membership.js';
import { Cluster } from '../support/servers/cluster.js';
import { needs } from '../support/vitest/tiers.js';

const warningsIn = (log: string): number => log.split('A job that copies member/snap/db saves no key').length - 1;

test('an import warns once, and keelutl calls a copy of the file a marker', needs('etcd', 'etcdctl'), async () => {
  await using cluster = await Cluster.start({ kind: 'etcd', size: 1 });
  await cluster.stop('m1');
  const member = await cluster.startAs('m1', 'keel', { flags: ['--import-etcd-data'] });
  expect(warningsIn(member.log())).toBe(1);
  await cluster.stop('m1');
  await cluster.restart('m1');
  expect(warningsIn(member.log())).toBe(0);

  const copy = join(cluster.dir, 'nightly.db');
  copyFileSync(join(cluster.first.dataDir, 'member/snap/db'), copy);
  const restore = ['snapshot', 'restore', copy, '--data-dir', join(cluster.dir, 'restored')];
  for (const args of [['snapshot', 'status', copy], ['hashkv', copy], restore, [...restore, '--skip-hash-check']]) {
    const { code, err } = await runKeelutl(args);
    expect([code, err]).toEqual([1, expect.stringContaining("is Keel's marker, and has no keys")]);
    expect(err).not.toContain('copy it again');
  }
});

test('a member that joins etcd warns once', needs('etcd', 'etcdctl'), async () => {
  await using cluster = await Cluster.start({ kind: 'etcd', size: 1 });
  const { process: member } = await addMember(cluster, 'm2', 'keel', { learner: true });
  expect(warningsIn(member.log())).toBe(1);
  await cluster.stop('m2');
  await cluster.restart('m2');
  expect(warningsIn(member.log())).toBe(0);
});
