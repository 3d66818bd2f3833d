import { describe, expect, test, vi } from 'vitest';
import * as wire from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Member } from '../../../../src/store/server/index.js';
import { DowngradeAction } from '../../../../src/store/server/state/downgrade.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const { VALIDATE, ENABLE, CANCEL } = DowngradeAction;
const memberOf = (node: SimNode) => node.member as Member;

/** The distinct versions that the running members report for their cluster, after a while. */
function versionOf(cluster: SimCluster): string {
  cluster.run(10_000);
  return [...new Set(cluster.members().map(({ clientVersion }) => clientVersion.cluster))].join();
}

function downgrade(cluster: Serving, action: number, version = ''): string {
  return cluster.call(cluster.follower, (member, done) => member.downgrade({ action, version }, NO_DEADLINE, done));
}

/** Makes the leader take its peers for programs of this version. */
function peersRun(cluster: Serving, version: string): void {
  vi.spyOn(memberOf(cluster.lead).inside.hub, 'versionOf').mockReturnValue(version);
}

function setVersion(cluster: Serving, ver: string): void {
  const body = wire.ClusterVersionSetRequest.encode({ ver });
  const entry = wire.encodeInternalRequest(1n, '', 0, wire.InternalKind.CLUSTER_VERSION_SET, body);
  cluster.lead.enter(({ inside }) => void inside.raft.propose([entry]));
}

/** Leaves the trace that every move from etcd leaves. */
function removeAMember(cluster: Serving): void {
  expect(cluster.addLearner('gone')).toBe('ok');
  const id = memberOf(cluster.lead)
    .members()
    .find(({ isLearner }) => isLearner)?.id as bigint;
  expect(cluster.call(cluster.lead, (member, done) => member.memberRemove(id, NO_DEADLINE, done))).toBe('ok');
}

describe('the version of a cluster', () => {
  test('of one member is decided before it serves', () => {
    const cluster = new SimCluster({ seed: 1, size: 1 });
    cluster.startAll();
    cluster.run(10_000, () => cluster.node('m1').ready);
    expect(memberOf(cluster.node('m1')).clientVersion.cluster).toBe('3.7.0');
  });

  test('is 3.0 while a member has never started, and rises when it has', () => {
    const cluster = new SimCluster({ seed: 1 });
    for (const name of ['m1', 'm2']) cluster.node(name).start();
    expect(versionOf(cluster)).toBe('3.0.0');
    cluster.node('m3').start();
    expect(versionOf(cluster)).toBe('3.7.0');
  });

  test('rises from 3.6 only when all members are upgraded and connected', () => {
    const cluster = new Serving();
    peersRun(cluster, '3.6.14');
    expect(versionOf(cluster)).toBe('3.6.0');
    const { follower } = cluster;
    follower.crash('process');
    cluster.run(5000);
    peersRun(cluster, '3.7.5');
    expect(versionOf(cluster)).toBe('3.6.0');
    follower.start();
    expect(versionOf(cluster)).toBe('3.7.0');
  });

  test.each([
    ['3.5', null, '3.5.0'],
    ['3.6', null, '3.6.0'],
    ['3.5', '3.6', '3.6.0'],
    ['3.5', '3.7', '3.7.0'],
    ['3.0', null, '3.7.0'],
  ])('that came from etcd at %s, with --cluster-version-max %s, is %s', (from, clusterVersionMax, version) => {
    const cluster = new Serving({ config: { clusterVersionMax } });
    removeAMember(cluster);
    setVersion(cluster, `${from}.0`);
    expect(versionOf(cluster)).toBe(version);
    for (const node of cluster.nodes) node.crash('process');
    cluster.startAll();
    expect(versionOf(cluster)).toBe(version);
  });
});

describe('a downgrade', () => {
  test('lowers the version of cluster and storage until it is cancelled, also over a restart', () => {
    const cluster = new Serving();
    removeAMember(cluster);
    expect(downgrade(cluster, ENABLE, '3.5')).toBe('ERR_DOWNGRADE_TARGET');
    expect(downgrade(cluster, VALIDATE, '3.6')).toBe('ok');
    expect(versionOf(cluster)).toBe('3.7.0');
    expect(downgrade(cluster, ENABLE, '3.6')).toBe('ok');
    const lowered = { storageVersion: '3.6.0', downgradeInfo: { enabled: true, targetVersion: '3.6.0' } };
    expect(memberOf(cluster.follower).status()).toMatchObject(lowered);
    for (const node of cluster.nodes) node.crash('process');
    cluster.startAll();
    expect(versionOf(cluster)).toBe('3.6.0');
    expect(memberOf(cluster.lead).status()).toMatchObject(lowered);
    expect(downgrade(cluster, ENABLE, '3.5')).toBe('ERR_DOWNGRADE_IN_PROCESS');
    expect(downgrade(cluster, CANCEL)).toBe('ok');
    expect(versionOf(cluster)).toBe('3.7.0');
    expect(memberOf(cluster.lead).status()).toMatchObject({ downgradeInfo: { enabled: false, targetVersion: '' } });
  });

  test('sends a new member a snapshot, not the entry that set the higher version', () => {
    const cluster = new Serving();
    expect(downgrade(cluster, ENABLE, '3.6')).toBe('ok');
    expect(cluster.addLearner('new')).toBe('ok');
    const joined = cluster.join('new');
    expect(versionOf(cluster)).toBe('3.6.0');
    const said = cluster.lines.filter(({ fields }) => fields.member === 'new').map(({ msg }) => msg);
    expect(said).toContain('applied snapshot');
    expect(said).not.toContain('updated cluster version');
    expect(memberOf(joined).status().downgradeInfo?.enabled).toBe(true);
  });

  test.each([
    ['ends when an etcd of the target is a member', true],
    ['goes on beside a Keel of the target, which cannot read its end', false],
  ])('%s', (_, isEtcd) => {
    const cluster = new Serving();
    expect(downgrade(cluster, ENABLE, '3.6')).toBe('ok');
    peersRun(cluster, '3.6.14');
    vi.spyOn(memberOf(cluster.lead).inside.hub, 'runsEtcd').mockReturnValue(isEtcd);
    expect(versionOf(cluster)).toBe('3.6.0');
    expect(memberOf(cluster.follower).status().downgradeInfo?.enabled).toBe(!isEtcd);
  });

  test('is neither enabled nor cancelled beside a Keel that reports 3.6', () => {
    const cluster = new Serving();
    const besideOlder = (action: number, version?: string): string => {
      const spy = vi.spyOn(memberOf(cluster.follower).inside.hub, 'versionOf').mockReturnValue('3.6.14');
      const outcome = downgrade(cluster, action, version);
      spy.mockRestore();
      return outcome;
    };
    expect(besideOlder(ENABLE, '3.6')).toBe('ERR_DOWNGRADE_OLDER_KEEL');
    expect(downgrade(cluster, ENABLE, '3.6')).toBe('ok');
    expect(besideOlder(CANCEL)).toBe('ERR_DOWNGRADE_OLDER_KEEL');
  });

  test('below 3.5 is refused', () => {
    const cluster = new Serving({ config: { clusterVersionMax: '3.5' } });
    expect(downgrade(cluster, ENABLE, '3.4')).toBe('ERR_DOWNGRADE_REFUSED');
  });
});
