import { expect, test } from 'vitest';
import { SimCluster } from '../../../../src/sim/env/cluster.js';

test('a member whose disk was wiped refuses to start, since it could vote twice in a term', () => {
  const cluster = new SimCluster({ seed: 3 });
  cluster.startAll();
  cluster.run(
    20_000,
    () => cluster.members().length === 3 && cluster.nodes.every((node) => published(cluster, node.name)),
  );
  const node = cluster.node('m2');
  const id = node.member?.memberId.toString(16);
  node.crash('none');
  node.disk.removeTree('/m2');
  node.start();
  cluster.run(5000);
  expect(node.failure?.message).toContain(`member ${id} has already been bootstrapped`);
  expect(node.disk.list('/m2/member/wal')).toEqual([]);
});

test('a single member whose store and log were deleted refuses to serve an empty store, at every start', () => {
  const cluster = new SimCluster({ seed: 3, size: 1 });
  const node = cluster.node('m1');
  node.start();
  cluster.run(20_000, () => node.ready);
  node.crash('process');
  for (const name of ['keel', 'wal', 'wal.synced']) node.disk.removeTree(`/m1/member/${name}`);
  for (let starts = 0; starts < 2; starts++) {
    node.start();
    cluster.run(5000);
    expect(node.failure?.message).toMatch(/shows that it had some; .* To begin anew, empty \/m1/);
  }
});

test('a member with peers may change its name if it keeps its peer URL, but not both', () => {
  const cluster = new SimCluster({ seed: 3 });
  cluster.startAll();
  cluster.run(3000);
  const node = cluster.node('m1');
  const failureAt = (url: string): string | undefined => {
    node.crash('process');
    node.configure({ name: 'new', advertisePeerUrls: [url] });
    node.start();
    cluster.run(5000, () => node.ready || !node.up);
    return node.failure?.message;
  };
  expect(failureAt('http://m1:12380')).toContain('belongs to member "m1"');
  expect([failureAt('http://m1:2380'), node.ready]).toEqual([undefined, true]);
});

test('a renamed member may change its peer URL, even if a crash has kept the new name out of its store', () => {
  const cluster = new SimCluster({ seed: 3 });
  cluster.startAll();
  cluster.run(3000);
  const node = cluster.node('m1');
  for (const url of ['http://m1:2380', 'http://m1:12380']) {
    node.crash('process');
    node.configure({ name: 'new', advertisePeerUrls: [url] });
    node.start();
    cluster.run(5000, () => node.ready || !node.up);
    expect(node.failure?.message).toBeUndefined();
  }
});

test('a new member starts, also if none of its peers answers', () => {
  const cluster = new SimCluster({ seed: 4 });
  cluster.node('m1').start();
  cluster.node('m2').start();
  cluster.run(20_000, () => published(cluster, 'm1') && published(cluster, 'm2'));
  cluster.node('m3').start();
  cluster.run(10_000, () => published(cluster, 'm3'));
  expect(published(cluster, 'm3')).toBe(true);
});

/** Whether a member has published its client URLs. */
function published(cluster: SimCluster, name: string): boolean {
  let found = false;
  for (const member of cluster.members()) {
    member.memberList(
      false,
      { deadline: 0 },
      {
        ok: (list) => {
          found ||= list.some((m) => m.name === name && m.clientUrls.length > 0);
        },
        fail: () => {},
      },
    );
  }
  return found;
}
