/**
 * From every state of its data directory, a member serves correct data or refuses with the command that helps. These states
 * come from an operator, and some lose writes on purpose, so they are drawn in a cluster of their own, beside a seed's run.
 */
import { Rng } from '../../../../base/util/rng.js';
import { ioError } from '../../../env/disk/disk.js';
import type { SimNode } from '../../../env/node.js';
import type { HarnessShape } from '../harness.js';
import { DataDirHarness, HarnessFailure, mustKeepEtcdOut, mustRefuse } from '../harness.js';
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
  readonly members: readonly HarnessShape['members'][];
  run(harness: DataDirHarness): void;
}

export const DATA_DIR_STATES = {
  'half created': { members: ['one', 'three'], run: halfCreated },
  'half restored': { members: ['one', 'three'], run: halfRestored },
  'copied while it ran alone': { members: ['one'], run: (harness) => copiedAlone(harness, false) },
  'copied in any order while it ran alone': { members: ['one'], run: (harness) => copiedAlone(harness, true) },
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
export function dataDirScenario(
  seed: number,
  given: Partial<HarnessShape & { state: DataDirState }> = {},
): string | null {
  const rng = new Rng(seed).split('data directory');
  const state = given.state ?? drawnState(seed);
  const { members, run }: State = DATA_DIR_STATES[state];
  const shape = { members: given.members ?? rng.pick(members), hasWalDir: given.hasWalDir ?? rng.chance(1, 2) };
  try {
    run(new DataDirHarness(shape, rng));
    return null;
  } catch (err) {
    const text = err instanceof HarnessFailure ? err.message : (err as Error).stack;
    return `a data directory that is ${state} (members: ${shape.members}${shape.hasWalDir ? ', --wal-dir' : ''}): ${text}`;
  }
}

/** Starts a member and cuts its power after a few events. */
function interrupt(harness: DataDirHarness, node: SimNode, eventsMax: number): void {
  node.start();
  node.crashAfterEvents(harness.rng.between(1, eventsMax), 'mixed');
  harness.cluster.run(3000, () => !node.up);
  node.crash('mixed');
}

function halfCreated(harness: DataDirHarness): void {
  for (const node of [...harness.nodes, ...harness.nodes]) interrupt(harness, node, 20);
  harness.begin();
  harness.mustHaveAll();
}

function halfRestored(harness: DataDirHarness): void {
  const ops = [harness.nextPut(), harness.nextPut()];
  const snapshot = snapshotOf(harness.rng, ops, () => {});
  harness.acked = ops.map(({ key }) => key);
  for (const node of harness.nodes) {
    for (let events = harness.rng.between(1, 20), isDone = false; !isDone; events = 0) {
      node.restore(readerOf(snapshot), () => (isDone = true));
      node.crashAfterEvents(events, harness.rng.pick(['process', 'mixed'] as const));
      harness.until('the restore ends', () => !node.up);
      if (node.failure !== null && events === 0 && !isDone) throw node.failure;
      mustKeepEtcdOut(node);
      if (isDone) break;
      mustRefuse(harness.tryStart(node), 'run "keelutl snapshot restore" again');
      harness.putBack(node, new Map());
    }
  }
  harness.mustHaveAll();
}

/** The member must start, unless the copy looks like a damaged disk: by its order, or since it lacks a new segment of the log. */
function copiedAlone(harness: DataDirHarness, isShuffled: boolean): void {
  harness.begin();
  const node = harness.leader();
  const before = [...harness.acked];
  const files = isShuffled ? harness.rng.shuffle(harness.files(node)) : harness.files(node);
  let writes = 0;
  // The log is compacted beyond a copy that takes too long.
  const between = (): void => {
    if (writes++ < 6 || writes === files.length - 1) harness.write(1);
    harness.cluster.run(20);
  };
  const copy = harness.copy(node, files, between);
  const lacksSegment = harness.files(node).some((path) => path.endsWith('.wal') && !copy.has(path));
  harness.putBack(node, copy);
  harness.acked = before;
  const failure = harness.tryStart(node);
  if (failure !== null && (isShuffled || lacksSegment)) return mustRefuse(failure, 'keelutl snapshot save --data-dir');
  if (failure !== null) throw new HarnessFailure(failure.message);
  harness.write(2);
  node.crash('process');
  harness.mustHaveAll();
}

/**
 * Only the leader and the copied member have the last writes, and the copy's log lacks some. While the leader is away, the member
 * must not help the third one to an election.
 */
function copiedWithPeers(harness: DataDirHarness): void {
  harness.begin();
  const leader = harness.leader();
  const [node, third] = harness.rng.shuffle(harness.nodes.filter((other) => other !== leader)) as [SimNode, SimNode];
  third.crash('process');
  const copy = harness.copy(node, harness.files(node), () => harness.write(1));
  leader.crash('process');
  harness.putBack(node, copy);
  node.start();
  third.start();
  harness.cluster.run(5000);
  harness.mustHaveAll();
}

/** Stops the first member, whose --initial-cluster names no peers in a grown cluster, and waits for another leader. */
function stopFirst(harness: DataDirHarness): SimNode {
  const node = harness.nodes[0]!;
  node.crash('process');
  harness.write(1);
  return node;
}

function older(harness: DataDirHarness): void {
  harness.begin();
  const node = stopFirst(harness);
  const copy = harness.copy(node, harness.files(node));
  harness.serveAll();
  harness.write(harness.rng.between(1, 20));
  harness.cluster.run(300);
  harness.putBack(node, copy);
  harness.mustHaveAll();
}

/** The repair is interrupted again and again. The member must never take itself for the cluster of one that it once was. */
function withoutStore(harness: DataDirHarness): void {
  harness.begin();
  const node = stopFirst(harness);
  node.disk.removeTree(`${node.config.dataDir}/member/keel`);
  if (harness.rng.chance(1, 2)) node.disk.open(`${node.config.dataDir}/member/log.damaged`, { create: true }).close();
  node.disk.fsyncDir(`${node.config.dataDir}/member`);
  for (let i = 0; i < 4; i++) interrupt(harness, node, 150);
  const others = harness.nodes.slice(1);
  for (const other of others) harness.cluster.net.cut(other.name, node.name);
  node.start();
  harness.cluster.run(2500, () => node.ready);
  if (node.ready) throw new HarnessFailure(`${node.name} serves without its peers`);
  harness.cluster.net.healAll();
  harness.cluster.run(1000);
  harness.mustHaveAll();
}

function rename(node: SimNode, name: string, port: number): void {
  const peerUrls = [`http://${node.name}:${port}`];
  node.configure({ name, advertisePeerUrls: peerUrls, initialCluster: [{ name, peerUrls }] });
}

function inNewPod(harness: DataDirHarness): void {
  harness.begin();
  for (const port of [12_380, 22_380]) {
    harness.nodes[0]!.crash('mixed');
    rename(harness.nodes[0]!, `pod-${port}`, port);
    harness.mustHaveAll();
    harness.write(1);
  }
}

function onAnotherMachine(harness: DataDirHarness): void {
  harness.begin();
  for (const node of harness.nodes) node.crash('mixed');
  const node = harness.rng.pick(harness.nodes);
  rename(node, 'spare', 12_380);
  mustRefuse(harness.tryStart(node), '--force-new-cluster');
  for (const forceNewCluster of [true, false]) {
    node.configure({ forceNewCluster });
    harness.mustHaveAll([node]);
    harness.write(1);
    harness.cluster.run(300);
    node.crash('process');
  }
}

function readOnly(harness: DataDirHarness): void {
  harness.begin();
  const node = harness.rng.pick(harness.nodes);
  node.crash('process');
  const { disk } = node;
  const { open, rename, unlink } = disk;
  const refuse = (path: string): never => {
    throw ioError('EROFS', 'open', path);
  };
  Object.assign(disk, { open: refuse, rename: refuse, unlink: refuse });
  mustRefuse(harness.tryStart(node), 'keelutl snapshot save');
  Object.assign(disk, { open, rename, unlink });
  harness.mustHaveAll();
}
