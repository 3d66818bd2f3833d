/** States of the data directory drill for --restore-from. The checks know only what clients have written and read. */
import { isoTime } from '../../../base/util/text/iso-time.js';
import type { MemberConfig } from '../../../store/server/index.js';
import type { SimNode } from '../../env/node.js';
import { WALL_START } from '../../env/objects.js';
import type { RangeResponse } from '../../history/history.js';
import type { Response } from '../../history/index.js';
import { send } from '../../workload/requests.js';
import type { DataDirLab } from '../harness.js';
import { LabFailure, mustRefuse } from '../harness.js';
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
export function lostWithBackup(lab: DataDirLab): void {
  const { rng, nodes } = lab;
  const [earlier, newest] = runWithBackup(lab);
  const [firstHistory = ''] = histories(lab);
  const wanted = rng.pick([earlier, newest]);
  loseAll(lab, { restoreTime: wanted === earlier ? earlier.time : '' });
  for (let i = 0; i < 4; i++) interruptRestore(lab);
  mustBeRestored(lab, wanted, newest);

  lab.write(2);
  for (const node of nodes) node.crash('mixed');
  mustBeWhole(lab);
  if (nodes.length > 1) rng.pick(nodes).loseVolume();
  mustBeWhole(lab);

  lab.cluster.run(REBOOT_PAUSE_MS);
  const last = writeAndBackUp(lab);
  loseAll(lab, { restoreTime: '' });
  mustFail(lab, '--restore-history');
  const restoreHistory = rng.pick([firstHistory, histories(lab).at(-1) ?? '']);
  reconfigure(nodes, { restoreHistory });
  mustBeRestored(lab, restoreHistory === firstHistory ? newest : last, last);
}

/** While the backup cannot give the state, no member serves. Afterwards nobody has to empty a directory. */
export function lostWithBadBackup(lab: DataDirLab): void {
  const { objects } = lab.cluster;
  const [, newest] = runWithBackup(lab);
  loseAll(lab, {});
  const intact = new Map(objects.objects);
  const damage = (part: string): void => {
    for (const [name, bytes] of intact) if (name.includes(part)) objects.objects.set(name, Buffer.alloc(bytes.length));
  };
  lab.rng.pick([
    () => objects.objects.clear(),
    () => objects.denials.set('*', [lab.rng.pick(['read', 'list'] as const)]),
    () => damage('/snapshots/'),
    () => damage('/log/'),
    () => reconfigure(lab.nodes, { restoreTime: '2001-01-01T00:00:00Z' }),
  ])();
  for (let starts = 0; starts < 2; starts++) mustFail(lab, 'cannot restore');

  objects.denials.clear();
  for (const [name, bytes] of intact) objects.objects.set(name, bytes);
  reconfigure(lab.nodes, { restoreTime: '' });
  mustBeRestored(lab, newest, newest);
}

/** One member has other flags, as in the middle of a rollout. */
export function lostWithUnevenFlags(lab: DataDirLab): void {
  const [earlier, newest] = runWithBackup(lab);
  loseAll(lab, {});
  const odd = lab.rng.pick(lab.nodes);
  odd.configure(lab.rng.pick([{ restoreFrom: '' }, { restoreTime: earlier.time }]));
  mustNotServe(lab, lab.nodes, 'the members disagree on the restore');
  reconfigure([odd], { restoreFrom: BACKUP_URL, restoreTime: '' });
  mustBeRestored(lab, newest, newest);
}

/** Old volumes, with writes that the backup lacks, come back while the backup is read. The old cluster must go on. */
export function foundDuringRestore(lab: DataDirLab): void {
  const { objects } = lab.cluster;
  runWithBackup(lab);
  objects.denials.set('*', ['write']);
  lab.write(2);
  const volumes = loseAll(lab, {});
  let reader = '';
  objects.onRead = (_name, { machine }) => (reader ||= machine);
  lab.cluster.startAll();
  lab.until('a member reads the backup', () => reader !== '');
  const founder = lab.cluster.node(reader);
  founder.hangDisk();
  const others = lab.nodes.filter((node) => node !== founder);
  for (const node of others) lab.putBack(node, volumes.get(node)!);
  lab.serveAll(others);
  lab.cluster.run(1000);
  founder.releaseDisk();
  mustBeWhole(lab);
  mustHaveNoDownload(lab);
}

/** A volume of the lost cluster, or of an earlier restore, stops a restore and makes no quorum with a later one. */
export function foundAfterRestore(lab: DataDirLab): void {
  const [, newest] = runWithBackup(lab);
  const [restoreHistory = ''] = histories(lab);
  if (lab.rng.chance(1, 2)) {
    loseAll(lab, { restoreHistory });
    mustBeRestored(lab, newest, newest);
    lab.write(2);
  }
  const { acked } = lab;
  const volumes = loseAll(lab, { restoreHistory });
  const [returned, other] = lab.rng.shuffle([...lab.nodes]) as [SimNode, SimNode];
  lab.putBack(returned, volumes.get(returned)!);
  mustNotServe(lab, lab.nodes, 'one volume has data, and the others are empty');
  const kept = loseAll(lab, {}).get(returned)!;
  mustBeRestored(lab, newest, newest);

  for (const node of lab.nodes) node.crash('process');
  lab.putBack(returned, kept);
  mustNotServe(lab, [returned, other], 'the volumes are of two clusters');
  lab.putBack(other, volumes.get(other)!);
  lab.acked = acked;
  lab.mustHaveAll([returned, other]);
}

function runWithBackup(lab: DataDirLab): [earlier: Seen, newest: Seen] {
  withAutoRejoin(lab);
  reconfigure(lab.nodes, { backupUrl: BACKUP_URL });
  lab.begin();
  // The backup then lists a founder's ID as removed, and the restored cluster has that ID again.
  if (lab.nodes.length > 1 && lab.rng.chance(1, 2)) lab.rng.pick(lab.nodes).loseVolume();
  mustBeWhole(lab);
  const earlier = writeAndBackUp(lab);
  lab.cluster.run(BACKUP_LAG_MS);
  return [earlier, writeAndBackUp(lab)];
}

function writeAndBackUp(lab: DataDirLab): Seen {
  lab.write(lab.rng.between(1, 5));
  lab.cluster.run(BACKUP_LAG_MS);
  return { ...read(lab, lab.leader()), time: isoTime(WALL_START + Math.floor(lab.cluster.engine.now / 1000)) };
}

function read(lab: DataDirLab, node: SimNode, revision = 0): RangeResponse {
  const all = { kind: 'range', key: 'k', rangeEnd: 'l', revision, serializable: false } as const;
  return lab.ask<Response>(node, (member, done) => send(member, all, done)) as RangeResponse;
}

/** Returns the history of each file in the backup, in the order of their uploads. */
function histories({ cluster }: DataDirLab): string[] {
  return [...cluster.objects.objects.keys()].map((name) => name.split('/')[1] ?? '');
}

function reconfigure(nodes: readonly SimNode[], flags: Partial<MemberConfig>): void {
  for (const node of nodes) {
    node.crash('process');
    node.configure(flags);
  }
}

/** @returns copies of the lost volumes */
function loseAll(lab: DataDirLab, flags: Partial<MemberConfig>): Map<SimNode, Map<string, Buffer>> {
  reconfigure(lab.nodes, { restoreFrom: BACKUP_URL, ...flags });
  const volumes = new Map(lab.nodes.map((node) => [node, lab.copy(node, lab.files(node))]));
  for (const node of lab.nodes) node.loseVolume();
  return volumes;
}

/** Cuts the power of a member soon after it has begun to read the backup, or has got its store. */
function interruptRestore(lab: DataDirLab): void {
  const { cluster, rng } = lab;
  const [folder, eventsMax] = rng.pick([
    ['from-backup', 80],
    ['keel', 4],
    ['keel', 100],
  ] as const);
  const isThere = ({ disk, config, ready }: SimNode): boolean =>
    ready || disk.isDirectory(`${config.dataDir}/member/${folder}`);
  cluster.startAll();
  lab.until('the restore makes progress', () => lab.nodes.some(isThere));
  const victim = rng.pick(lab.nodes.filter(isThere));
  victim.crashAfterEvents(rng.between(1, eventsMax), rng.pick(['process', 'mixed'] as const));
  cluster.run(3000, () => !victim.up);
  victim.crash('mixed');
}

function mustNotServe(lab: DataDirLab, nodes: readonly SimNode[], why: string): void {
  for (const node of nodes) node.start();
  lab.cluster.run(6000);
  const serving = nodes.find(({ ready }) => ready);
  if (serving !== undefined) throw new LabFailure(`${serving.name} serves although ${why}`);
}

function mustFail(lab: DataDirLab, text: string): void {
  mustNotServe(lab, lab.nodes, 'the restore cannot work');
  mustRefuse(lab.nodes.find(({ failure }) => failure !== null)?.failure ?? null, text);
  mustHaveNoDownload(lab);
}

/** @param last the newest state that a client has seen */
function mustBeRestored(lab: DataDirLab, wanted: Seen, last: Seen): void {
  lab.acked = wanted.kvs.map(({ key }) => key);
  mustBeWhole(lab);
  for (const node of lab.nodes) {
    const { kvs, revision } = read(lab, node);
    if (JSON.stringify(kvs) !== JSON.stringify(wanted.kvs))
      throw new LabFailure(`${node.name} does not have the keys of revision ${wanted.revision}`);
    if (revision <= last.revision)
      throw new LabFailure(`${node.name} has revision ${revision}, and clients have seen ${last.revision}`);
    if (!isCompacted(lab, node, last.revision))
      throw new LabFailure(`a watcher could resume at ${node.name} from revision ${last.revision} of the lost cluster`);
  }
  mustHaveNoDownload(lab);
}

function isCompacted(lab: DataDirLab, node: SimNode, revision: number): boolean {
  try {
    read(lab, node, revision);
    return false;
  } catch (err) {
    if (/compacted/i.test((err as Error).message)) return true;
    throw err;
  }
}

function mustHaveNoDownload(lab: DataDirLab): void {
  const left = lab.nodes.flatMap((node) => lab.files(node)).find((path) => path.includes('/from-backup/'));
  if (left !== undefined) throw new LabFailure(`the restore has left ${left} behind`);
}
