/** States of the data directory scenario for --restore-from. The checks know only what clients have written and read. */
import { isoTime } from '../../../../base/util/text/iso-time.js';
import type { MemberConfig } from '../../../../store/server/index.js';
import type { SimNode } from '../../../env/node.js';
import { WALL_START } from '../../../env/objects.js';
import type { RangeResponse } from '../../../history/history.js';
import type { Response } from '../../../history/index.js';
import { send } from '../../workload/requests.js';
import type { DataDirHarness } from '../harness.js';
import { HarnessFailure, mustRefuse } from '../harness.js';
import { mustBeWhole, withAutoRejoin } from './rejoin.js';

const BACKUP_URL = 'file:///backup';
/** The manual promises that a write is in the backup after this time. */
const BACKUP_LAG_MS = 5000;
/** After a power cut of all machines, uploads pause for this time. */
const REBOOT_PAUSE_MS = 25_000;

/** What a client has read from the cluster at one time. */
interface Seen extends RangeResponse {
  readonly time: string;
}

/** The restore is interrupted again and again. Its flags then stay, through restarts, a lost volume and a second loss of all. */
export function lostWithBackup(harness: DataDirHarness): void {
  const { rng, nodes } = harness;
  const [earlier, newest] = runWithBackup(harness);
  const [firstHistory = ''] = histories(harness);
  const wanted = rng.pick([earlier, newest]);
  loseAll(harness, { restoreTime: wanted === earlier ? earlier.time : '' });
  for (let i = 0; i < 4; i++) interruptRestore(harness);
  mustBeRestored(harness, wanted, newest);

  harness.write(2);
  for (const node of nodes) node.crash('mixed');
  mustBeWhole(harness);
  if (nodes.length > 1) rng.pick(nodes).loseVolume();
  mustBeWhole(harness);

  harness.cluster.run(REBOOT_PAUSE_MS);
  const last = writeAndBackUp(harness);
  loseAll(harness, { restoreTime: '' });
  mustFail(harness, '--restore-history');
  const restoreHistory = rng.pick([firstHistory, histories(harness).at(-1) ?? '']);
  reconfigure(nodes, { restoreHistory });
  mustBeRestored(harness, restoreHistory === firstHistory ? newest : last, last);
}

/** While the backup cannot give the state, no member serves. Afterwards nobody has to empty a directory. */
export function lostWithBadBackup(harness: DataDirHarness): void {
  const { objects } = harness.cluster;
  const [, newest] = runWithBackup(harness);
  loseAll(harness, {});
  const intact = new Map(objects.objects);
  const damage = (part: string): void => {
    for (const [name, bytes] of intact) if (name.includes(part)) objects.objects.set(name, Buffer.alloc(bytes.length));
  };
  harness.rng.pick([
    () => objects.objects.clear(),
    () => objects.denials.set('*', [harness.rng.pick(['read', 'list'] as const)]),
    () => damage('/snapshots/'),
    () => damage('/log/'),
    () => reconfigure(harness.nodes, { restoreTime: '2001-01-01T00:00:00Z' }),
  ])();
  for (let starts = 0; starts < 2; starts++) mustFail(harness, 'cannot restore');

  objects.denials.clear();
  for (const [name, bytes] of intact) objects.objects.set(name, bytes);
  reconfigure(harness.nodes, { restoreTime: '' });
  mustBeRestored(harness, newest, newest);
}

/** One member has other flags, as in the middle of a rollout. */
export function lostWithUnevenFlags(harness: DataDirHarness): void {
  const [earlier, newest] = runWithBackup(harness);
  loseAll(harness, {});
  const odd = harness.rng.pick(harness.nodes);
  odd.configure(harness.rng.pick([{ restoreFrom: '' }, { restoreTime: earlier.time }]));
  mustNotServe(harness, harness.nodes, 'the members disagree on the restore');
  reconfigure([odd], { restoreFrom: BACKUP_URL, restoreTime: '' });
  mustBeRestored(harness, newest, newest);
}

/** Old volumes, with writes that the backup lacks, come back while the backup is read. The old cluster must go on. */
export function foundDuringRestore(harness: DataDirHarness): void {
  const { objects } = harness.cluster;
  runWithBackup(harness);
  objects.denials.set('*', ['write']);
  harness.write(2);
  const volumes = loseAll(harness, {});
  let reader = '';
  objects.onRead = (_name, { machine }) => (reader ||= machine);
  harness.cluster.startAll();
  harness.until('a member reads the backup', () => reader !== '');
  const founder = harness.cluster.node(reader);
  founder.hangDisk();
  const others = harness.nodes.filter((node) => node !== founder);
  for (const node of others) harness.putBack(node, volumes.get(node)!);
  harness.serveAll(others);
  harness.cluster.run(1000);
  founder.releaseDisk();
  mustBeWhole(harness);
  mustHaveNoDownload(harness);
}

/** A volume of the lost cluster, or of an earlier restore, stops a restore and makes no quorum with a later one. */
export function foundAfterRestore(harness: DataDirHarness): void {
  const [, newest] = runWithBackup(harness);
  const [restoreHistory = ''] = histories(harness);
  if (harness.rng.chance(1, 2)) {
    loseAll(harness, { restoreHistory });
    mustBeRestored(harness, newest, newest);
    harness.write(2);
  }
  const { acked } = harness;
  const volumes = loseAll(harness, { restoreHistory });
  const [returned, other] = harness.rng.shuffle([...harness.nodes]) as [SimNode, SimNode];
  harness.putBack(returned, volumes.get(returned)!);
  mustNotServe(harness, harness.nodes, 'one volume has data, and the others are empty');
  const kept = loseAll(harness, {}).get(returned)!;
  mustBeRestored(harness, newest, newest);

  for (const node of harness.nodes) node.crash('process');
  harness.putBack(returned, kept);
  mustNotServe(harness, [returned, other], 'the volumes are of two clusters');
  harness.putBack(other, volumes.get(other)!);
  harness.acked = acked;
  harness.mustHaveAll([returned, other]);
}

function runWithBackup(harness: DataDirHarness): [earlier: Seen, newest: Seen] {
  withAutoRejoin(harness);
  reconfigure(harness.nodes, { backupUrl: BACKUP_URL });
  harness.begin();
  // The backup then lists a founder's ID as removed, and the restored cluster has that ID again.
  if (harness.nodes.length > 1 && harness.rng.chance(1, 2)) harness.rng.pick(harness.nodes).loseVolume();
  mustBeWhole(harness);
  const earlier = writeAndBackUp(harness);
  harness.cluster.run(BACKUP_LAG_MS);
  return [earlier, writeAndBackUp(harness)];
}

function writeAndBackUp(harness: DataDirHarness): Seen {
  harness.write(harness.rng.between(1, 5));
  harness.cluster.run(BACKUP_LAG_MS);
  return {
    ...read(harness, harness.leader()),
    time: isoTime(WALL_START + Math.floor(harness.cluster.engine.now / 1000)),
  };
}

function read(harness: DataDirHarness, node: SimNode, revision = 0): RangeResponse {
  const all = { kind: 'range', key: 'k', rangeEnd: 'l', revision, serializable: false } as const;
  return harness.ask<Response>(node, (member, done) => send(member, all, done)) as RangeResponse;
}

/** Returns the history of each file in the backup, in the order of their uploads. */
function histories({ cluster }: DataDirHarness): string[] {
  return [...cluster.objects.objects.keys()].map((name) => name.split('/')[1] ?? '');
}

function reconfigure(nodes: readonly SimNode[], flags: Partial<MemberConfig>): void {
  for (const node of nodes) {
    node.crash('process');
    node.configure(flags);
  }
}

/** @returns copies of the lost volumes */
function loseAll(harness: DataDirHarness, flags: Partial<MemberConfig>): Map<SimNode, Map<string, Buffer>> {
  reconfigure(harness.nodes, { restoreFrom: BACKUP_URL, ...flags });
  const volumes = new Map(harness.nodes.map((node) => [node, harness.copy(node, harness.files(node))]));
  for (const node of harness.nodes) node.loseVolume();
  return volumes;
}

/** Cuts the power of a member soon after it has begun to read the backup, or has got its store. */
function interruptRestore(harness: DataDirHarness): void {
  const { cluster, rng } = harness;
  const [folder, eventsMax] = rng.pick([
    ['from-backup', 80],
    ['keel', 4],
    ['keel', 100],
  ] as const);
  const isThere = ({ disk, config, ready }: SimNode): boolean =>
    ready || disk.isDirectory(`${config.dataDir}/member/${folder}`);
  cluster.startAll();
  harness.until('the restore makes progress', () => harness.nodes.some(isThere));
  const victim = rng.pick(harness.nodes.filter(isThere));
  victim.crashAfterEvents(rng.between(1, eventsMax), rng.pick(['process', 'mixed'] as const));
  cluster.run(3000, () => !victim.up);
  victim.crash('mixed');
}

function mustNotServe(harness: DataDirHarness, nodes: readonly SimNode[], why: string): void {
  for (const node of nodes) node.start();
  harness.cluster.run(6000);
  const serving = nodes.find(({ ready }) => ready);
  if (serving !== undefined) throw new HarnessFailure(`${serving.name} serves although ${why}`);
}

function mustFail(harness: DataDirHarness, text: string): void {
  mustNotServe(harness, harness.nodes, 'the restore cannot work');
  mustRefuse(harness.nodes.find(({ failure }) => failure !== null)?.failure ?? null, text);
  mustHaveNoDownload(harness);
}

/** @param last the newest state that a client has seen */
function mustBeRestored(harness: DataDirHarness, wanted: Seen, last: Seen): void {
  harness.acked = wanted.kvs.map(({ key }) => key);
  mustBeWhole(harness);
  for (const node of harness.nodes) {
    const { kvs, revision } = read(harness, node);
    if (JSON.stringify(kvs) !== JSON.stringify(wanted.kvs))
      throw new HarnessFailure(`${node.name} does not have the keys of revision ${wanted.revision}`);
    if (revision <= last.revision)
      throw new HarnessFailure(`${node.name} has revision ${revision}, and clients have seen ${last.revision}`);
    if (!isCompacted(harness, node, last.revision))
      throw new HarnessFailure(
        `a watcher could resume at ${node.name} from revision ${last.revision} of the lost cluster`,
      );
  }
  mustHaveNoDownload(harness);
}

function isCompacted(harness: DataDirHarness, node: SimNode, revision: number): boolean {
  try {
    read(harness, node, revision);
    return false;
  } catch (err) {
    if (/compacted/i.test((err as Error).message)) return true;
    throw err;
  }
}

function mustHaveNoDownload(harness: DataDirHarness): void {
  const left = harness.nodes.flatMap((node) => harness.files(node)).find((path) => path.includes('/from-backup/'));
  if (left !== undefined) throw new HarnessFailure(`the restore has left ${left} behind`);
}
