/** Situations with --members-file that the actor of a run must leave out: wrong files, and the limits of the design. */
import { Rng } from '../../../../base/util/rng.js';
import type { SimNode } from '../../../env/node.js';
import { HarnessFailure } from '../harness.js';
import { giveFile, listOf, NAMES } from './fleet.js';
import { first, ListHarness } from './harness.js';
import { StatefulSet } from './stateful-set.js';

export const LIST_SITUATIONS = {
  'a bad file changes nothing': badFile,
  'a list changes while the cluster is founded': changeDuringFounding,
  "only the leader's list gives seats": stranger,
  'a member that is not listed stays while it runs': stillRunning,
  "a wrong file on the leader's machine removes nobody": wrongFileOfLeader,
  'nobody is removed while most listed voters are down': listedAreDown,
  'nobody is removed while most voters are disconnected': mostAreDisconnected,
  'a cluster shrinks to one member although its files are late': lateShrink,
  'old volumes come back, and their data is kept': oldVolumes,
  'old volumes never found a cluster': oldVolumesAlone,
  'all members come back at other addresses': allMove,
  'the peers move to https one by one': toHttps,
  'a cluster without a quorum does not shrink, and the old list brings it back': shrinkWithoutQuorum,
  'a list of empty volumes founds a second cluster, which never mixes with the first': secondCluster,
  'a StatefulSet scales while its pods and their TLS change': drawnUpdates,
} as const satisfies Record<string, (harness: ListHarness) => void>;

export type ListSituation = keyof typeof LIST_SITUATIONS;

export function drawnSituation(seed: number): ListSituation {
  return new Rng(seed).split('situation of the list').pick(Object.keys(LIST_SITUATIONS) as ListSituation[]);
}

/** @returns what went wrong, for a report */
export function listScenario(seed: number, situation = drawnSituation(seed)): string | null {
  try {
    LIST_SITUATIONS[situation](new ListHarness(new Rng(seed).split('list drill')));
    return null;
  } catch (err) {
    return `${situation}: ${err instanceof HarnessFailure ? err.message : (err as Error).stack}`;
  }
}

function badFile(harness: ListHarness): void {
  harness.reach(first(3));
  const bad = harness.rng.pick(['', 'm1=http://m1:2380\nm2=http://m2:2380\nm3 http://m3:2380', listOf(['m4', 'm5'])]);
  harness.mustKeepMembers(() => {
    for (const node of harness.nodes) giveFile(node, bad);
    giveFile(harness.cluster.node('m4'), first(4));
    harness.fleet.run(listOf(['m1', 'm2', 'm4']));
  });
  harness.reach(first(3));
}

function changeDuringFounding(harness: ListHarness): void {
  const { rng } = harness;
  const [before, after] = rng.shuffle([1, 3, 5]) as [number, number];
  harness.apply(first(before));
  // A founding that waits for a machine which never starts can be corrected.
  const isIncomplete = before > after && rng.chance(1, 2);
  if (isIncomplete) harness.fleet.run(first(before - 1));
  harness.wait(rng.between(1800, 2500));
  for (const node of rng.shuffle([...harness.nodes])) {
    giveFile(node, first(after));
    if (!isIncomplete) harness.fleet.run(first(Math.max(before, after)));
    harness.wait(rng.pick([0, 0, 50, 500]));
  }
  harness.wait(4000);
  if (new Set(harness.cluster.members().map(({ clusterId }) => clusterId)).size > 1)
    throw new HarnessFailure('there are two clusters');
  harness.reach(first(isIncomplete ? after : Math.max(before, after)));
}

function stranger(harness: ListHarness): void {
  harness.reach(first(4));
  harness.reach(first(3));
  harness.mustKeepMembers(() => {
    for (const node of harness.nodes.slice(3)) giveFile(node, first(5));
    harness.fleet.run(first(5));
  });
}

function stillRunning(harness: ListHarness): void {
  harness.reach(first(3));
  harness.mustKeepMembers(() => {
    for (const node of harness.nodes) giveFile(node, first(1));
  });
  harness.reach(first(1));
}

function wrongFileOfLeader(harness: ListHarness): void {
  harness.reach(first(3));
  harness.mustKeepMembers(() => {
    const leader = harness.leader();
    giveFile(leader, listOf([leader.name]));
    harness.fleet.nodes.find((node) => node !== leader)?.crash('process');
  });
}

function listedAreDown(harness: ListHarness): void {
  harness.reach(first(5));
  harness.mustKeepMembers(() => {
    for (const node of harness.nodes.slice(1, 3)) node.crash('process');
    harness.apply(first(3));
  });
  harness.cluster.startAll();
  harness.reach(first(3));
}

/** Removing the voter that comes back would leave the leader beside a voter without data, and so without a quorum. */
function mostAreDisconnected(harness: ListHarness): void {
  harness.reach(first(3));
  const leader = harness.leader();
  const [crashed, wiped] = harness.rng.shuffle(harness.fleet.nodes.filter((node) => node !== leader)) as [
    SimNode,
    SimNode,
  ];
  giveFile(leader, listOf([leader.name]));
  crashed.crash('process');
  wiped.loseVolume();
  harness.wait(5000);
  harness.apply(first(3));
  harness.cluster.startAll();
  harness.reach(first(3));
}

function lateShrink(harness: ListHarness): void {
  harness.reach(first(harness.rng.pick([3, 5])));
  for (let size = harness.fleet.wanted.size - 1; size > 0; size--) {
    harness.fleet.run(first(size));
    harness.wait(harness.rng.pick([0, 1, 300]));
  }
  harness.wait(harness.rng.pick([5000, 120_000]));
  harness.write(1);
  harness.reach(first(1));
}

function oldVolumes(harness: ListHarness): void {
  harness.reach(first(3));
  harness.reach(first(harness.rng.pick([1, 2])));
  const node = harness.cluster.node('m3');
  const logFiles = harness.files(node).filter((path) => path.endsWith('.wal'));
  harness.apply(first(3));
  // The disk fails in the middle of the move, and the power goes off.
  const rename = node.disk.rename.bind(node.disk);
  let left = harness.rng.between(1, 6);
  node.disk.rename = (from, to) => {
    if (to.includes('/removed-') && --left === 0) throw new Error('simulated failure');
    rename(from, to);
  };
  node.onFailure = () => {
    node.disk.crash('mixed');
    node.start();
  };
  harness.reach(first(3));
  const kept = harness.files(node).filter((path) => path.includes('/removed-1/'));
  const wanted = [
    ...logFiles.slice(-1).map((path) => path.slice(path.lastIndexOf('/'))),
    '/KEEL',
    '/CURRENT',
    '/wal.synced',
  ];
  const lost = wanted.find((name) => !kept.some((path) => path.endsWith(name)));
  if (lost !== undefined) throw new HarnessFailure(`${lost} of the old member is gone`);
}

function oldVolumesAlone(harness: ListHarness): void {
  stranger(harness);
  harness.stopAll();
  harness.apply(listOf(['m4', 'm5']));
  harness.mustNotServe(harness.nodes);
  harness.reach(first(5));
}

function allMove(harness: ListHarness): void {
  const names = NAMES.slice(0, 3);
  const at = (hosts: readonly string[]) => listOf(names, (name) => `http://${hosts[names.indexOf(name)]}:2380`);
  harness.reach(at(['a', 'b', 'c']));
  const ids = (): string => harness.fleet.nodes.map(({ member }) => member?.memberId).join();
  const before = ids();
  for (const hosts of [['d', 'e', 'f'], harness.rng.shuffle(['d', 'e', 'f', 'g'])]) {
    harness.stopAll();
    harness.reach(at(hosts));
  }
  if (ids() !== before) throw new HarnessFailure('a member was replaced');
}

function toHttps(harness: ListHarness): void {
  harness.reach(first(3));
  const secure = listOf(NAMES.slice(0, 3), (name) => `https://${name}:2380`);
  harness.fleet.run(secure);
  for (const node of harness.nodes)
    harness.cluster.engine.schedule(harness.rng.pick([0, 20_000_000]), () => giveFile(node, secure));
  for (const node of harness.rng.shuffle(harness.fleet.nodes)) {
    harness.fleet.stop(node);
    harness.until(`${node.name} stops`, () => !node.up);
    harness.write(20);
    harness.fleet.run();
    harness.until(`${node.name} serves`, () => node.ready);
  }
  harness.reach(secure);
}

function drawnUpdates(harness: ListHarness): void {
  const set = new StatefulSet(harness);
  if (harness.rng.chance(1, 4)) for (const node of harness.nodes) node.configure({ allowPeerTlsChange: true });
  for (let left = 4; left > 0; left--)
    set.update({
      size: harness.rng.pick([1, 1, 2, 3, 3, 4, 5]),
      hasTls: harness.rng.chance(1, 2),
      image: harness.rng.below(3),
    });
}

function shrinkWithoutQuorum(harness: ListHarness): void {
  harness.reach(first(3));
  harness.stopAll();
  harness.apply(first(1));
  harness.mustNotServe(harness.nodes);
  harness.reach(first(3));
  harness.reach(first(1));
}

function secondCluster(harness: ListHarness): void {
  const clusters = [first(3), listOf(['m4', 'm5'])].map((list) => {
    harness.acked = [];
    harness.reach(list);
    const { nodes } = harness.fleet;
    const revision = harness.leader().member?.revision;
    harness.stopAll();
    return { nodes, revision, acked: harness.acked };
  });
  harness.apply(first(5));
  harness.wait(6000);
  for (const { nodes, revision, acked } of clusters) {
    harness.acked = acked;
    harness.mustHaveAll(nodes);
    if (nodes.some(({ member }: SimNode) => member?.revision !== revision))
      throw new HarnessFailure('the clusters have mixed');
  }
}
