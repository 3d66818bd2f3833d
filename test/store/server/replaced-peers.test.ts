import { expect, test } from 'vitest';
import { SimCluster } from '../../../src/sim/env/cluster.js';
import { copyDisk, entryOf, giveList } from '../../../src/sim/selftest/scenarios/worlds/machines.js';

const others = (names: string[]) => names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));

test('a member that was down while all its peers were replaced rejoins the cluster', () => {
  const cluster = new SimCluster({ seed: 3, config: { strictReconfigCheck: false } });
  cluster.startAll();
  cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
  const names = ['m1', 'm2', 'm3'];
  const late = cluster.node('m3');
  late.crash('process');

  const ask = (what: (done: { ok(): void; fail(err: Error): void }) => void): void => {
    // Wait for an election, since the removed member may have been the leader.
    cluster.run(5000);
    let outcome = 'none';
    const set = (text: string): void => void (outcome = text);
    what({ ok: () => set('ok'), fail: (err) => set(err.message) });
    cluster.run(15_000, () => outcome !== 'none');
    expect(outcome).toBe('ok');
  };
  const add = (name: string): void => {
    const at = cluster.nodes.find((node) => node.ready) as ReturnType<typeof cluster.node>;
    const req = { peerUrls: [`http://${name}:2380`], isLearner: false };
    ask((done) => at.enter((member) => member.memberAdd(req, { deadline: 0 }, done as never)));
    names.push(name);
    cluster.addNode(name, others(names)).start();
    cluster.run(20_000, () => cluster.node(name).ready);
    expect(cluster.node(name).ready).toBe(true);
  };
  const remove = (name: string): void => {
    const at = cluster.nodes.find((node) => node.ready && node.name !== name) as ReturnType<typeof cluster.node>;
    const id = cluster.node(name).member?.memberId ?? 0n;
    ask((done) => at.enter((member) => member.memberRemove(id, { deadline: 0 }, done as never)));
    cluster.run(5000, () => cluster.node(name).gone);
    names.splice(names.indexOf(name), 1);
    cluster.node(name).crash('process');
  };
  add('n1');
  remove('m1');
  add('n2');
  remove('m2');

  late.start();
  cluster.run(30_000, () => late.ready);
  expect(late.ready).toBe(true);
  expect(late.member?.members().map(({ name }) => name)).toEqual(expect.arrayContaining(['m3', 'n1', 'n2']));
  // Without another member, the rejoined one is needed for the quorum.
  cluster.node('n2').crash('process');
  cluster.run(20_000, () => cluster.leader() !== null);
  expect(cluster.leader()).not.toBeNull();
});

test.each([
  { moved: ['m1'], down: [] },
  { moved: ['m1', 'm2'], down: [] },
  { moved: ['m1'], down: ['m2'] },
  { moved: ['m1', 'm2'], down: ['m1'] },
])('a member that was down while $moved moved catches up, with $down down', ({ moved, down }) => {
  const cluster = new SimCluster({ seed: 5 });
  cluster.startAll();
  cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
  const late = cluster.node('m3');
  late.crash('process');
  for (const node of moved.map((name) => cluster.node(name))) {
    cluster.run(5000);
    const peerUrls = [`http://${node.name}:2390`];
    const done = { ok() {}, fail: (err: Error) => expect.fail(err.message) };
    node.enter((member) => member.memberUpdate(member.memberId, peerUrls, { deadline: 0 }, done));
    cluster.run(3000);
    node.crash('process');
    node.configure({ advertisePeerUrls: peerUrls });
    node.start();
    cluster.run(20_000, () => node.ready);
    expect(node.ready).toBe(true);
  }
  for (const name of down) cluster.node(name).crash('process');

  late.start();
  cluster.run(20_000, () => late.ready);
  expect(late.ready).toBe(true);
});

test('a member whose peers are down does not follow their copies, even after these have dropped their members file', () => {
  const cluster = new SimCluster({ seed: 7 });
  cluster.startAll();
  cluster.run(5000);
  const live = cluster.node('m1');
  const copies = ['m2', 'm3'].map((name) => {
    const copy = cluster.addNode(`spare-${name}`, []);
    copy.configure({ name, dataDir: `/${name}` });
    copyDisk(cluster.node(name), copy, 'files');
    cluster.node(name).crash('process');
    return copy;
  });
  const list = [...copies.map(entryOf), { name: 'm1', peerUrls: ['http://spare-m1:2380'] }];
  for (const mode of ['--members-file', '--auto-rejoin'] as const) {
    for (const node of [live, ...copies]) node.crash('process');
    for (const copy of copies) giveList(copy, mode, list);
    for (const node of [live, ...copies]) node.start();
    cluster.run(20_000);
    expect([live, ...copies].map(({ ready }) => ready)).toEqual([false, true, true]);
  }
});
