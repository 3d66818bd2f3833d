/** Situations with --members-file that the actor of a run must leave out: wrong files, and the limits of the design. */
import { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';
import { LabFailure } from '../harness.js';
import { giveFile, listOf, NAMES } from './fleet.js';
import { first, ListLab } from './harness.js';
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
} as const satisfies Record<string, (lab: ListLab) => void>;

export type ListSituation = keyof typeof LIST_SITUATIONS;

export function drawnSituation(seed: number): ListSituation {
  return new Rng(seed).split('situation of the list').pick(Object.keys(LIST_SITUATIONS) as ListSituation[]);
}

/** @returns what went wrong, for a report */
export function listDrill(seed: number, situation = drawnSituation(seed)): string | null {
  try {
    LIST_SITUATIONS[situation](new ListLab(new Rng(seed).split('list drill')));
    return null;
  } catch (err) {
    return `${situation}: ${err instanceof LabFailure ? err.message : (err as Error).stack}`;
  }
}

function badFile(lab: ListLab): void {
  lab.reach(first(3));
  const bad = lab.rng.pick(['', 'm1=http://m1:2380\nm2=http://m2:2380\nm3 http://m3:2380', listOf(['m4', 'm5'])]);
  lab.mustKeepMembers(() => {
    for (const node of lab.nodes) giveFile(node, bad);
    giveFile(lab.cluster.node('m4'), first(4));
    lab.fleet.run(listOf(['m1', 'm2', 'm4']));
  });
  lab.reach(first(3));
}

function changeDuringFounding(lab: ListLab): void {
  const { rng } = lab;
  const [before, after] = rng.shuffle([1, 3, 5]) as [number, number];
  lab.apply(first(before));
  // A founding that waits for a machine which never starts can be corrected.
  const isIncomplete = before > after && rng.chance(1, 2);
  if (isIncomplete) lab.fleet.run(first(before - 1));
  lab.wait(rng.between(1800, 2500));
  for (const node of rng.shuffle([...lab.nodes])) {
    giveFile(node, first(after));
    if (!isIncomplete) lab.fleet.run(first(Math.max(before, after)));
    lab.wait(rng.pick([0, 0, 50, 500]));
  }
  lab.wait(4000);
  if (new Set(lab.cluster.members().map(({ clusterId }) => clusterId)).size > 1)
    throw new LabFailure('there are two clusters');
  lab.reach(first(isIncomplete ? after : Math.max(before, after)));
}

function stranger(lab: ListLab): void {
  lab.reach(first(4));
  lab.reach(first(3));
  lab.mustKeepMembers(() => {
    for (const node of lab.nodes.slice(3)) giveFile(node, first(5));
    lab.fleet.run(first(5));
  });
}

function stillRunning(lab: ListLab): void {
  lab.reach(first(3));
  lab.mustKeepMembers(() => {
    for (const node of lab.nodes) giveFile(node, first(1));
  });
  lab.reach(first(1));
}

function wrongFileOfLeader(lab: ListLab): void {
  lab.reach(first(3));
  lab.mustKeepMembers(() => {
    const leader = lab.leader();
    giveFile(leader, listOf([leader.name]));
    lab.fleet.nodes.find((node) => node !== leader)?.crash('process');
  });
}

function listedAreDown(lab: ListLab): void {
  lab.reach(first(5));
  lab.mustKeepMembers(() => {
    for (const node of lab.nodes.slice(1, 3)) node.crash('process');
    lab.apply(first(3));
  });
  lab.cluster.startAll();
  lab.reach(first(3));
}

/** Removing the voter that comes back would leave the leader beside a voter without data, and so without a quorum. */
function mostAreDisconnected(lab: ListLab): void {
  lab.reach(first(3));
  const leader = lab.leader();
  const [crashed, wiped] = lab.rng.shuffle(lab.fleet.nodes.filter((node) => node !== leader)) as [SimNode, SimNode];
  giveFile(leader, listOf([leader.name]));
  crashed.crash('process');
  wiped.loseVolume();
  lab.wait(5000);
  lab.apply(first(3));
  lab.cluster.startAll();
  lab.reach(first(3));
}

function lateShrink(lab: ListLab): void {
  lab.reach(first(lab.rng.pick([3, 5])));
  for (let size = lab.fleet.wanted.size - 1; size > 0; size--) {
    lab.fleet.run(first(size));
    lab.wait(lab.rng.pick([0, 1, 300]));
  }
  lab.wait(lab.rng.pick([5000, 120_000]));
  lab.write(1);
  lab.reach(first(1));
}

function oldVolumes(lab: ListLab): void {
  lab.reach(first(3));
  lab.reach(first(lab.rng.pick([1, 2])));
  const node = lab.cluster.node('m3');
  const logFiles = lab.files(node).filter((path) => path.endsWith('.wal'));
  lab.apply(first(3));
  // The disk fails in the middle of the move, and the power goes off.
  const rename = node.disk.rename.bind(node.disk);
  let left = lab.rng.between(1, 6);
  node.disk.rename = (from, to) => {
    if (to.includes('/removed-') && --left === 0) throw new Error('simulated failure');
    rename(from, to);
  };
  node.onFailure = () => {
    node.disk.crash('mixed');
    node.start();
  };
  lab.reach(first(3));
  const kept = lab.files(node).filter((path) => path.includes('/removed-1/'));
  const wanted = [
    ...logFiles.slice(-1).map((path) => path.slice(path.lastIndexOf('/'))),
    '/KEEL',
    '/CURRENT',
    '/wal.synced',
  ];
  const lost = wanted.find((name) => !kept.some((path) => path.endsWith(name)));
  if (lost !== undefined) throw new LabFailure(`${lost} of the old member is gone`);
}

function oldVolumesAlone(lab: ListLab): void {
  stranger(lab);
  lab.stopAll();
  lab.apply(listOf(['m4', 'm5']));
  lab.mustNotServe(lab.nodes);
  lab.reach(first(5));
}

function allMove(lab: ListLab): void {
  const names = NAMES.slice(0, 3);
  const at = (hosts: readonly string[]) => listOf(names, (name) => `http://${hosts[names.indexOf(name)]}:2380`);
  lab.reach(at(['a', 'b', 'c']));
  const ids = (): string => lab.fleet.nodes.map(({ member }) => member?.memberId).join();
  const before = ids();
  for (const hosts of [['d', 'e', 'f'], lab.rng.shuffle(['d', 'e', 'f', 'g'])]) {
    lab.stopAll();
    lab.reach(at(hosts));
  }
  if (ids() !== before) throw new LabFailure('a member was replaced');
}

function toHttps(lab: ListLab): void {
  lab.reach(first(3));
  const secure = listOf(NAMES.slice(0, 3), (name) => `https://${name}:2380`);
  lab.fleet.run(secure);
  for (const node of lab.nodes)
    lab.cluster.engine.schedule(lab.rng.pick([0, 20_000_000]), () => giveFile(node, secure));
  for (const node of lab.rng.shuffle(lab.fleet.nodes)) {
    lab.fleet.stop(node);
    lab.until(`${node.name} stops`, () => !node.up);
    lab.write(20);
    lab.fleet.run();
    lab.until(`${node.name} serves`, () => node.ready);
  }
  lab.reach(secure);
}

function drawnUpdates(lab: ListLab): void {
  const set = new StatefulSet(lab);
  if (lab.rng.chance(1, 4)) for (const node of lab.nodes) node.configure({ allowPeerTlsChange: true });
  for (let left = 4; left > 0; left--)
    set.update({ size: lab.rng.pick([1, 1, 2, 3, 3, 4, 5]), hasTls: lab.rng.chance(1, 2), image: lab.rng.below(3) });
}

function shrinkWithoutQuorum(lab: ListLab): void {
  lab.reach(first(3));
  lab.stopAll();
  lab.apply(first(1));
  lab.mustNotServe(lab.nodes);
  lab.reach(first(3));
  lab.reach(first(1));
}

function secondCluster(lab: ListLab): void {
  const clusters = [first(3), listOf(['m4', 'm5'])].map((list) => {
    lab.acked = [];
    lab.reach(list);
    const { nodes } = lab.fleet;
    const revision = lab.leader().member?.revision;
    lab.stopAll();
    return { nodes, revision, acked: lab.acked };
  });
  lab.apply(first(5));
  lab.wait(6000);
  for (const { nodes, revision, acked } of clusters) {
    lab.acked = acked;
    lab.mustHaveAll(nodes);
    if (nodes.some(({ member }: SimNode) => member?.revision !== revision))
      throw new LabFailure('the clusters have mixed');
  }
}
