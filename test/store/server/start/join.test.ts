import { expect, test } from 'vitest';
import { SimCluster } from '../../../../src/sim/env/cluster.js';

/** Starts a cluster, and adds a fourth member while m3 is partitioned from it. */
function added(seed: number, url = 'http://m4:2380'): SimCluster {
  const cluster = new SimCluster({ seed, config: { strictReconfigCheck: false } });
  cluster.startAll();
  cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
  for (const other of ['m1', 'm2']) {
    cluster.net.cut(other, 'm3');
    cluster.net.cut('m3', other);
  }
  cluster.run(5000, () => ['m1', 'm2'].includes(cluster.leader()?.name ?? ''));
  let members = 0;
  cluster.node('m1').enter((member) => {
    const done = { ok: (answer: { members: unknown[] }) => (members = answer.members.length), fail: () => {} };
    member.memberAdd({ peerUrls: [url], isLearner: false }, { deadline: 0 }, done);
  });
  cluster.run(10_000, () => members > 0);
  expect(members).toBe(4);
  return cluster;
}

const others = (names: string[]) => names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));

test('a joining member asks the next peer if the first does not know it', () => {
  const cluster = added(5);
  const node = cluster.addNode('m4', others(['m3', 'm1', 'm2']));
  node.start();
  cluster.run(20_000, () => node.ready);
  expect(node.failure).toBe(null);
  expect(node.ready).toBe(true);
});

test('a joining member does not wait for a peer that is silent', () => {
  const cluster = added(5);
  cluster.net.vanish('m3');
  const node = cluster.addNode('m4', others(['m3', 'm1', 'm2']));
  node.start();
  cluster.run(1500, () => node.member !== null);
  expect(node.member).not.toBe(null);
});

test.each(['log', 'store'])('a member whose %s is damaged right after it has joined repairs itself', (part) => {
  const cluster = added(5);
  const node = cluster.addNode('m4', others(['m1', 'm2', 'm3']));
  node.start();
  cluster.run(10_000, () => node.member !== null);
  node.crash('process');
  node.disk.open(`/m4/member/${part}.damaged`, { create: true }).close();
  node.start();
  cluster.run(20_000, () => node.ready);
  expect(node.failure).toBe(null);
  expect(node.ready).toBe(true);
  expect(node.disk.list('/m4/member')).toContain('damaged-1');
});

test('a joining member is refused if no peer knows it', () => {
  const cluster = added(6);
  const node = cluster.addNode('m4', others(['m3']));
  node.start();
  cluster.run(10_000);
  expect(node.failure?.message).toBe('the cluster has no member with the peer URLs http://m4:2380; add it first');
});

test('a joining member is recognized by its address if it was added by host name', () => {
  const cluster = added(7, 'http://10.0.0.4:2380');
  const attach = cluster.net.attach.bind(cluster.net);
  cluster.net.attach = (name, life) => ({
    ...attach(name, life),
    lookup: (host, cb) => void life.schedule(0, () => cb(host === 'm4' ? ['fe80::4', '10.0.0.4'] : [host])),
  });
  const node = cluster.addNode('m4', others(['m1', 'm2']));
  node.start();
  cluster.run(10_000, () => node.member !== null);
  expect(node.failure).toBe(null);
  expect(node.member?.memberId).toBe(
    cluster
      .leader()
      ?.member?.members()
      .find(({ name }) => name === '')?.id,
  );
});
