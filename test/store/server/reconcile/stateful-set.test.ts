/** The limits of --stateful-set and --allow-peer-tls-change. test/sim/selftest/lists.test.ts draws the updates that they make possible. */
import { beforeEach, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { List } from '../../../../src/sim/selftest/scenarios/lists/fleet.js';
import { giveFile, listOf, NAMES } from '../../../../src/sim/selftest/scenarios/lists/fleet.js';
import { first, ListHarness } from '../../../../src/sim/selftest/scenarios/lists/harness.js';
import { StatefulSet } from '../../../../src/sim/selftest/scenarios/lists/stateful-set.js';
import { send } from '../../../../src/sim/selftest/workload/requests.js';
import { setNote } from '../../../../src/store/server/data-dir/markers.js';

let harness: ListHarness;
let set: StatefulSet;

beforeEach(() => {
  harness = new ListHarness(new Rng(1));
  set = new StatefulSet(harness);
});

const running = (): string[] => harness.nodes.filter(({ up }) => up).map(({ name }) => name);

function deleteAllPods(hasTls: boolean): void {
  set.update({ size: 3, hasTls, image: 0 });
  harness.fleet.run(first(0));
  harness.wait(3000);
}

test('if all pods are deleted, the first exits at once, and the others after three minutes', () => {
  deleteAllPods(false);
  harness.wait(170_000);
  expect(running()).toEqual(['m2', 'm3']);
  harness.wait(12_000);
  expect(running()).toEqual([]);
});

test('deleted pods exit as soon as the first one is back with a list that names them', () => {
  deleteAllPods(false);
  harness.fleet.run(first(1));
  harness.wait(10_000);
  expect(running()).toEqual(['m1']);
});

/** Deletes these pods at one instant. They get no new list. */
function deletePods(names: readonly string[]): void {
  harness.fleet.run(listOf([...harness.fleet.wanted.keys()].filter((name) => !names.includes(name))));
}

/** Waits until a deleted pod has exited, and until its replacement serves with this list. */
function replacePod(name: string, list: List, exitsWithinMs: number): void {
  const node = harness.cluster.node(name);
  harness.cluster.run(exitsWithinMs, () => !node.up);
  expect(running()).not.toContain(name);
  giveFile(node, list);
  harness.fleet.run(listOf([...harness.fleet.wanted.keys(), name]));
  harness.until(`${name} serves`, () => node.ready);
}

test.each([3, 4, 5])('%i pods shrink to two, although the first is deleted before it gets the list', (size) => {
  set.update({ size, hasTls: false, image: 0 });
  deletePods(['m2']);
  harness.until('m2 exits', () => !running().includes('m2'));
  deletePods(NAMES.slice(2));
  replacePod('m2', first(2), 0);
  deletePods(['m1']);
  replacePod('m1', first(2), 10_000);
  harness.reach(first(2));
});

test.each([3, 4, 5])('without the flag, one of %i stopping members exits if a list of two names it again', (size) => {
  set.update({ size, hasTls: false, image: 0 });
  for (const node of harness.nodes) node.configure({ statefulSet: false });
  for (const name of NAMES.slice(0, size)) {
    deletePods([name]);
    replacePod(name, first(size), 10_000);
    harness.wait(3000);
  }
  deletePods(NAMES.slice(1));
  harness.wait(3000);
  giveFile(harness.cluster.node('m1'), first(2));
  replacePod('m2', first(2), 10_000);
  harness.reach(first(2));
});

test('five pods shrink to three and keep their quorum, although one that stays is down while another is replaced', () => {
  set.update({ size: 5, hasTls: false, image: 0 });
  const [down, serving] = harness.nodes as [SimNode, SimNode];
  down.crash('process');
  harness.wait(3000);
  giveFile(serving, first(3));
  deletePods(['m3', 'm4', 'm5']);
  replacePod('m3', first(3), 130_000);
  harness.wait(20_000);
  expect(running()).toEqual(['m2', 'm3']);
  harness.write(1);
});

test('deleted pods do not trust the list of a running pod while a shorter one may be on its way', () => {
  set.update({ size: 5, hasTls: false, image: 0 });
  const stays = harness.cluster.node('m1');
  giveFile(stays, first(3));
  deletePods(NAMES.slice(1));
  harness.wait(115_000);
  expect(running()).toEqual(NAMES);
  giveFile(stays, first(1));
  harness.wait(20_000);
  expect(running()).toEqual(['m1']);
  harness.write(1);
});

test.each([true, false])(
  'deleted pods with TLS serve a peer without it only if it has the right proof (%s)',
  (hasProof) => {
    deleteAllPods(true);
    const node = harness.cluster.node('m1');
    if (!hasProof) setNote(node.disk, node.config.dataDir, 'tls.proof', 'another');
    giveFile(node, first(1));
    harness.fleet.run(first(1));
    harness.wait(20_000);
    expect(node.ready).toBe(hasProof);
  },
);

test('a member with TLS ignores an empty member without it, until its own list turns TLS off', () => {
  set.update({ size: 1, hasTls: true, image: 0 });
  const [old, added] = [harness.cluster.node('m1'), harness.cluster.node('m2')];
  giveFile(added, first(2));
  giveFile(old, new Map(first(2)).set('m1', 'https://m1:2380'));
  harness.fleet.run(first(2));
  harness.wait(15_000);
  expect(added.member).toBeNull();
  giveFile(old, first(2));
  harness.wait(15_000);
  expect(added.ready).toBe(true);
});

const withTls = (count: number): List => listOf(NAMES.slice(0, count), (name) => `https://${name}:2380`);

test.each([undefined, true, false])(
  'members with TLS keep their data beside a forced copy without it at a listed address (the flag is %s)',
  (flag) => {
    if (flag !== undefined) for (const node of harness.nodes) node.configure({ allowPeerTlsChange: flag });
    set.update({ size: 3, hasTls: true, image: 0 });
    const [early, , copy] = harness.nodes as [SimNode, SimNode, SimNode];
    for (const node of harness.nodes) node.crash('process');
    copy.configure({ forceNewCluster: true, membersFile: '', advertisePeerUrls: ['http://m3:2380'] });
    harness.serveAll([copy]);
    for (let i = 0; i < 20; i++) harness.ask(copy, (member, done) => send(member, harness.nextPut(), done));
    early.start();
    harness.cluster.run(20_000);
    expect(harness.files(early).filter((path) => path.includes('/removed-'))).toEqual([]);
    harness.mustHaveAll(harness.nodes.slice(0, 2));
  },
);

test.each([
  [undefined, false],
  [false, false],
  [true, true],
])('an empty member with TLS joins a cluster without it only if the flag is true (%s)', (flag, joins) => {
  if (flag !== undefined) for (const node of harness.nodes) node.configure({ allowPeerTlsChange: flag });
  set.update({ size: 1, hasTls: false, image: 0 });
  harness.apply(withTls(2));
  harness.wait(15_000);
  expect(harness.cluster.node('m2').member !== null).toBe(joins);
});

test('a cluster grows and gets TLS in one update, also with the old volumes of a time with TLS', () => {
  for (const size of [1, 3, 1, 3]) set.update({ size, hasTls: size === 3, image: 0 });
  expect(harness.fleet.difference()).toBeNull();
});

test('a pod with TLS lets the update go on only if the cluster without TLS is whole, and does not count on it', () => {
  set.update({ size: 3, hasTls: false, image: 0 });
  const [replaced, added] = [harness.cluster.node('m3'), harness.cluster.node('m4')];
  harness.apply(withTls(4));
  harness.wait(4000);
  expect(added.waitsForTls).toBe(true);
  replaced.loseVolume();
  harness.fleet.start(replaced, 'https://m3:2380');
  harness.wait(6000);
  expect([replaced.waitsForTls, added.waitsForTls]).toEqual([false, false]);
});

test.each([
  [3, 3],
  [3, 1],
  [5, 3],
  [3, 5],
])('%i pods are uninstalled, and %i with empty volumes found a new cluster once those are gone', (before, after) => {
  set.update({ size: before, hasTls: false, image: 0 });
  const old = new Set(harness.fleet.nodes);
  const { clusterId } = harness.leader().member!;
  harness.fleet.run(first(0));
  for (let seconds = 0; old.size > 0; seconds++) {
    harness.wait(1000);
    // The old pods are killed one by one, instead of waiting for three minutes.
    if (seconds >= 8 && seconds % 2 === 0) [...old][0]?.crash('process');
    for (const node of harness.nodes.filter(({ up }) => !up)) {
      old.delete(node);
      node.loseVolume();
      giveFile(node, first(after));
    }
    harness.fleet.run(listOf(NAMES.slice(0, after).filter((name) => !old.has(harness.cluster.node(name)))));
  }
  harness.acked = [];
  harness.reach(first(after));
  expect(harness.leader().member!.clusterId).not.toBe(clusterId);
});

test('an empty member founds no cluster after the members with data have vanished without stopping', () => {
  set.update({ size: 2, hasTls: false, image: 0 });
  for (const node of harness.fleet.nodes) {
    node.loseVolume();
    node.start();
    harness.wait(5000);
  }
  harness.mustNotServe(harness.nodes);
});

test('a member that starts with a list too short for a quorum waits, and reports the reason', () => {
  set.update({ size: 3, hasTls: false, image: 0 });
  for (const node of harness.nodes) node.crash('process');
  harness.stopAll();
  harness.apply(first(1));
  harness.wait(8000);
  expect(harness.cluster.node('m1').member?.metrics().listMismatch).toBe('no-quorum');
});
