/**
 * From every state of its data directory, a member serves correct data or refuses with the command that helps. These states
 * come from an operator, and some lose writes on purpose, so they are drawn in a cluster of their own, beside a seed's run.
 */
import { Rng } from '../../../base/util/rng.js';
import { ioError } from '../../env/disk/disk.js';
import type { SimNode } from '../../env/node.js';
import type { LabShape } from '../harness.js';
import { DataDirLab, LabFailure, mustKeepEtcdOut, mustRefuse } from '../harness.js';
import { readerOf, snapshotOf } from '../restored.js';
import { mountedLate, overwrittenByCopy, usedByEtcd } from './other-programs.js';
import { lostAndFound, lostAtFirstStart, lostByMost } from './rejoin.js';
import {
  foundAfterRestore,
  foundDuringRestore,
  lostWithBackup,
  lostWithBadBackup,
  lostWithUnevenFlags,
} from './restore.js';

interface State {
  readonly members: readonly LabShape['members'][];
  run(lab: DataDirLab): void;
}

export const DATA_DIR_STATES = {
  'half created': { members: ['one', 'three'], run: halfCreated },
  'half restored': { members: ['one', 'three'], run: halfRestored },
  'copied while it ran alone': { members: ['one'], run: (lab) => copiedAlone(lab, false) },
  'copied in any order while it ran alone': { members: ['one'], run: (lab) => copiedAlone(lab, true) },
  'copied while its peers counted on it': { members: ['three', 'grown'], run: copiedWithPeers },
  'older than its peers remember': { members: ['three', 'grown'], run: older },
  'without its store': { members: ['three', 'grown'], run: withoutStore },
  'on another machine': { members: ['three', 'grown'], run: onAnotherMachine },
  'alone in a pod with a new name': { members: ['one'], run: inNewPod },
  'read-only': { members: ['one', 'three'], run: readOnly },
  'lost at the first start': { members: ['three'], run: lostAtFirstStart },
  'lost by most members': { members: ['three', 'grown'], run: lostByMost },
  'lost and found again': { members: ['three', 'grown'], run: lostAndFound },
  'used by etcd': { members: ['one', 'three'], run: usedByEtcd },
  'overwritten by an old copy': { members: ['three', 'grown'], run: overwrittenByCopy },
  'mounted late': { members: ['three'], run: mountedLate },
  'lost, with a backup': { members: ['one', 'three'], run: lostWithBackup },
  'lost, with a bad backup': { members: ['one', 'three'], run: lostWithBadBackup },
  'lost, with different restore flags': { members: ['three'], run: lostWithUnevenFlags },
  'found during a restore': { members: ['three'], run: foundDuringRestore },
  'found after a restore': { members: ['three'], run: foundAfterRestore },
} as const satisfies Record<string, State>;

export type DataDirState = keyof typeof DATA_DIR_STATES;

export function drawnState(seed: number): DataDirState {
  return new Rng(seed).split('state of the data directory').pick(Object.keys(DATA_DIR_STATES) as DataDirState[]);
}

/** Draws a state and a cluster, unless they are given. @returns what went wrong, for a report */
export function dataDirDrill(seed: number, given: Partial<LabShape & { state: DataDirState }> = {}): string | null {
  const rng = new Rng(seed).split('data directory');
  const state = given.state ?? drawnState(seed);
  const { members, run }: State = DATA_DIR_STATES[state];
  const shape = { members: given.members ?? rng.pick(members), hasWalDir: given.hasWalDir ?? rng.chance(1, 2) };
  try {
    run(new DataDirLab(shape, rng));
    return null;
  } catch (err) {
    const text = err instanceof LabFailure ? err.message : (err as Error).stack;
    return `a data directory that is ${state} (members: ${shape.members}${shape.hasWalDir ? ', --wal-dir' : ''}): ${text}`;
  }
}

/** Starts a member and cuts its power after a few events. */
function interrupt(lab: DataDirLab, node: SimNode, eventsMax: number): void {
  node.start();
  node.crashAfterEvents(lab.rng.between(1, eventsMax), 'mixed');
  lab.cluster.run(3000, () => !node.up);
  node.crash('mixed');
}

function halfCreated(lab: DataDirLab): void {
  for (const node of [...lab.nodes, ...lab.nodes]) interrupt(lab, node, 20);
  lab.begin();
  lab.mustHaveAll();
}

function halfRestored(lab: DataDirLab): void {
  const ops = [lab.nextPut(), lab.nextPut()];
  const snapshot = snapshotOf(lab.rng, ops, () => {});
  lab.acked = ops.map(({ key }) => key);
  for (const node of lab.nodes) {
    for (let events = lab.rng.between(1, 20), isDone = false; !isDone; events = 0) {
      node.restore(readerOf(snapshot), () => (isDone = true));
      node.crashAfterEvents(events, lab.rng.pick(['process', 'mixed'] as const));
      lab.until('the restore ends', () => !node.up);
      if (node.failure !== null && events === 0 && !isDone) throw node.failure;
      mustKeepEtcdOut(node);
      if (isDone) break;
      mustRefuse(lab.tryStart(node), 'run "keelutl snapshot restore" again');
      lab.putBack(node, new Map());
    }
  }
  lab.mustHaveAll();
}

/** The member must start, unless the copy looks like a damaged disk: by its order, or since it lacks a new segment of the log. */
function copiedAlone(lab: DataDirLab, isShuffled: boolean): void {
  lab.begin();
  const node = lab.leader();
  const before = [...lab.acked];
  const files = isShuffled ? lab.rng.shuffle(lab.files(node)) : lab.files(node);
  let writes = 0;
  // The log is compacted beyond a copy that takes too long.
  const between = (): void => {
    if (writes++ < 6 || writes === files.length - 1) lab.write(1);
    lab.cluster.run(20);
  };
  const copy = lab.copy(node, files, between);
  const lacksSegment = lab.files(node).some((path) => path.endsWith('.wal') && !copy.has(path));
  lab.putBack(node, copy);
  lab.acked = before;
  const failure = lab.tryStart(node);
  if (failure !== null && (isShuffled || lacksSegment)) return mustRefuse(failure, 'keelutl snapshot save --data-dir');
  if (failure !== null) throw new LabFailure(failure.message);
  lab.write(2);
  node.crash('process');
  lab.mustHaveAll();
}

/**
 * Only the leader and the copied member have the last writes, and the copy's log lacks some. While the leader is away, the member
 * must not help the third one to an election.
 */
function copiedWithPeers(lab: DataDirLab): void {
  lab.begin();
  const leader = lab.leader();
  const [node, third] = lab.rng.shuffle(lab.nodes.filter((other) => other !== leader)) as [SimNode, SimNode];
  third.crash('process');
  const copy = lab.copy(node, lab.files(node), () => lab.write(1));
  leader.crash('process');
  lab.putBack(node, copy);
  node.start();
  third.start();
  lab.cluster.run(5000);
  lab.mustHaveAll();
}

/** Stops the first member, whose --initial-cluster names no peers in a grown cluster, and waits for another leader. */
function stopFirst(lab: DataDirLab): SimNode {
  const node = lab.nodes[0]!;
  node.crash('process');
  lab.write(1);
  return node;
}

function older(lab: DataDirLab): void {
  lab.begin();
  const node = stopFirst(lab);
  const copy = lab.copy(node, lab.files(node));
  lab.serveAll();
  lab.write(lab.rng.between(1, 20));
  lab.cluster.run(300);
  lab.putBack(node, copy);
  lab.mustHaveAll();
}

/** The repair is interrupted again and again. The member must never take itself for the cluster of one that it once was. */
function withoutStore(lab: DataDirLab): void {
  lab.begin();
  const node = stopFirst(lab);
  node.disk.removeTree(`${node.config.dataDir}/member/keel`);
  if (lab.rng.chance(1, 2)) node.disk.open(`${node.config.dataDir}/member/log.damaged`, { create: true }).close();
  node.disk.fsyncDir(`${node.config.dataDir}/member`);
  for (let i = 0; i < 4; i++) interrupt(lab, node, 150);
  const others = lab.nodes.slice(1);
  for (const other of others) lab.cluster.net.cut(other.name, node.name);
  node.start();
  lab.cluster.run(2500, () => node.ready);
  if (node.ready) throw new LabFailure(`${node.name} serves without its peers`);
  lab.cluster.net.healAll();
  lab.cluster.run(1000);
  lab.mustHaveAll();
}

function rename(node: SimNode, name: string, port: number): void {
  const peerUrls = [`http://${node.name}:${port}`];
  node.configure({ name, advertisePeerUrls: peerUrls, initialCluster: [{ name, peerUrls }] });
}

function inNewPod(lab: DataDirLab): void {
  lab.begin();
  for (const port of [12_380, 22_380]) {
    lab.nodes[0]!.crash('mixed');
    rename(lab.nodes[0]!, `pod-${port}`, port);
    lab.mustHaveAll();
    lab.write(1);
  }
}

function onAnotherMachine(lab: DataDirLab): void {
  lab.begin();
  for (const node of lab.nodes) node.crash('mixed');
  const node = lab.rng.pick(lab.nodes);
  rename(node, 'spare', 12_380);
  mustRefuse(lab.tryStart(node), '--force-new-cluster');
  for (const forceNewCluster of [true, false]) {
    node.configure({ forceNewCluster });
    lab.mustHaveAll([node]);
    lab.write(1);
    lab.cluster.run(300);
    node.crash('process');
  }
}

function readOnly(lab: DataDirLab): void {
  lab.begin();
  const node = lab.rng.pick(lab.nodes);
  node.crash('process');
  const { disk } = node;
  const { open, rename, unlink } = disk;
  const refuse = (path: string): never => {
    throw ioError('EROFS', 'open', path);
  };
  Object.assign(disk, { open: refuse, rename: refuse, unlink: refuse });
  mustRefuse(lab.tryStart(node), 'keelutl snapshot save');
  Object.assign(disk, { open, rename, unlink });
  lab.mustHaveAll();
}
