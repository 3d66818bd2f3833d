import { basename } from 'node:path';
import type { Disk, Env } from '../../../base/util/env.js';
import { BackendError } from '../../storage/backend/index.js';
import { endOfEarlyCopy, readOwner, segmentsAmong, Wal } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import type { Damage, DamagedPart } from '../data-dir/damage.js';
import { DamageError, damageOf, mustNotDiffer, notePath, readNote, where } from '../data-dir/damage.js';
import type { Folders } from '../data-dir/paths.js';
import { logFolder, markFile, memberFolder, storeFolder } from '../data-dir/paths.js';
import type { Member } from '../member/member.js';
import { followsAnother, logHasOtherVoters } from './has-peers.js';
import { replacingNote } from './log-folder.js';

type OpenCallback = (err: Error | null, member: Member | null) => void;

/** Facts found by an attempt to open the folder, for planning the repair. */
export interface Attempt {
  /** Whether the store's configuration has other voters; null if it could not be read. */
  others: boolean | null;
  /** Applied index of the store; 0 if it could not be read. */
  applied: number;
  /** Whether damage was noted while the member ran. The attempt then ends once it has looked at the store. */
  readonly isNoted: boolean;
}

const STOP =
  'it was left as it is (--on-disk-damage=stop); start the member without that flag to have it set aside and repaired';
const VOTE =
  'and wal.synced cannot be read, so that nobody knows what this member has voted for: remove it from the cluster (keelctl member remove), and only when that is done empty its data folder and add it again';
const ALONE = 'a cluster of one voter has no peers to repair it from:';
const UNNAMED = '--initial-cluster names no peers to repair it from; if it has some, name them there; else';
/** Way to get a single member's data back. The store has the log's entries up to its last flush. */
const WAY_OUT: Readonly<Record<DamagedPart, string>> = {
  log: 'save what its store holds (keelutl snapshot save --data-dir) and restore that into a new folder (keelutl snapshot restore)',
  store:
    'save what is intact (keelutl snapshot save --data-dir --skip-damaged) and restore that, or restore its last backup into a new folder (keelutl snapshot restore)',
};
const AGAIN = 'and what took its place is damaged too: is the disk failing?';

/**
 * Opens a member. Sets damaged parts aside and opens again without them, so that the log or the peers rebuild them
 * (DESIGN.md, "Damaged disks"). Replaces each part at most once.
 */
export function openRepairing(
  env: Env,
  config: MemberConfig,
  open: (attempt: Attempt, cb: OpenCallback) => void,
  cb: OpenCallback,
): void {
  const replaced = new Set<DamagedPart>();
  const tryOpen = (): void => {
    let noted: Damage | null;
    try {
      mustNotDiffer(env.disk, config.dataDir);
      noted = readNote(env.disk, config);
    } catch (err) {
      return cb(err as Error, null);
    }
    const attempt: Attempt = { others: null, applied: 0, isNoted: noted !== null };
    open(attempt, (err, member) => {
      if (err instanceof BackendError && err.code === 'ERR_LOCKED') return cb(err, null);
      const damage = noted ?? (err === null ? null : damageOf(err, config));
      if (damage === null) cb(err, member);
      else repair(damage, attempt);
    });
  };
  const repair = (damage: Damage, attempt: Attempt): void => {
    try {
      if (acceptCopy(env, config, attempt)) return env.timers.defer(tryOpen);
      const parts = plan(env.disk, config, damage, attempt, replaced);
      if (typeof parts === 'string') return cb(new DamageError(damage, parts), null);
      setAside(env, config, parts, damage);
      for (const part of parts) replaced.add(part);
    } catch (err) {
      return cb(err as Error, null);
    }
    env.timers.defer(tryOpen);
  };
  env.timers.defer(tryOpen);
}

/** @returns the parts to set aside, or the reason why no repair is possible */
function plan(
  disk: Disk,
  config: MemberConfig,
  damage: Damage,
  attempt: Attempt,
  replaced: ReadonlySet<DamagedPart>,
): readonly DamagedPart[] | string {
  const [log, mark] = [logFolder(config), markFile(config.dataDir)];
  if (config.onDiskDamage === 'stop') return STOP;
  if (replaced.has(damage.part)) return AGAIN;
  // A log that starts at the first entry can rebuild the store without peers.
  if (damage.part === 'store' && Wal.isComplete(disk, log, mark)) return ['store'];
  const peers = hasPeers(disk, config, attempt);
  if (config.forceNewCluster || !(peers ?? config.initialCluster.length > 1)) {
    return `${peers === null && !config.forceNewCluster ? UNNAMED : ALONE} ${WAY_OUT[damage.part]}, and keep this one`;
  }
  if (Wal.promise(disk, log, mark) === null) return VOTE;
  return damage.part === 'log' ? ['log'] : ['store', 'log'];
}

/**
 * Whether there are other voters to repair this member, by what is left of its data; null if nothing tells. The flags are only a
 * last resort: the first member of a cluster that has grown names itself alone in --initial-cluster, for good.
 */
function hasPeers(disk: Disk, folders: Folders, { others }: Attempt): boolean | null {
  if (followsAnother(disk, folders)) return true;
  // Even if the log has added voters since: with a new log after this store, the member would elect itself.
  if (others !== null) return others;
  const owner = readOwner(disk, logFolder(folders));
  const logged = owner === null ? null : logHasOtherVoters(disk, folders, owner.nodeId);
  if (logged !== null) return logged;
  // Only a member with peers sets its log aside, and that repair may not have finished.
  const member = memberFolder(folders.dataDir);
  return disk.list(member).some((name) => ASIDE.test(name) && disk.size(`${member}/${name}/wal.synced`) >= 0) || null;
}

/** Lowest index of a flush that the log can repeat. It must also have the flush before, which may be in the segment before. */
export function replayFrom(disk: Disk, config: MemberConfig): number {
  const [first, second] = segmentsAmong(disk.list(logFolder(config)));
  if (config.onDiskDamage === 'stop' || first === undefined) return Number.POSITIVE_INFINITY;
  return first.sequence === 0 ? 1 : (second ?? first).index;
}

/** Whether a missing log may be replaced by a new one, which completes an interrupted repair. */
export function mayReplaceLog(disk: Disk, config: MemberConfig, attempt: Attempt): boolean {
  return config.onDiskDamage === 'repair' && (hasPeers(disk, config, attempt) ?? config.initialCluster.length > 1);
}

/**
 * Lets a single voter start from a copy that was made while it ran, by removing the mark, which is newer than the log. A member
 * with peers must not do that: they count on its vote, and on the entries that it has acknowledged.
 * @returns whether the data directory was such a copy
 */
function acceptCopy({ disk, log }: Env, config: MemberConfig, attempt: Attempt): boolean {
  if (attempt.isNoted || config.onDiskDamage === 'stop') return false;
  const [dir, mark] = [logFolder(config), markFile(config.dataDir)];
  if (!config.forceNewCluster && !isAlone(disk, config, attempt)) return false;
  const lastIndex = endOfEarlyCopy(disk, dir, mark, attempt.applied);
  if (lastIndex === null) return false;
  disk.unlink(mark);
  disk.fsyncDir(memberFolder(config.dataDir));
  log.warn(
    'the write-ahead log ends before its last sync, as in a copy of a running member; writes after the copy are missing. If this data directory is not a copy, its disk has lost writes',
    { caller: 'store/server/start/repair.ts', dir, 'last-index': Math.max(lastIndex, attempt.applied) },
  );
  return true;
}

/** Whether store, log and mark agree that this member is the only voter. */
function isAlone(disk: Disk, folders: Folders, attempt: Attempt): boolean {
  if (hasPeers(disk, folders, attempt) !== false) return false;
  const owner = readOwner(disk, logFolder(folders));
  return owner !== null && logHasOtherVoters(disk, folders, owner.nodeId) !== true;
}

/**
 * Moves parts to member/damaged-<n>, where they can be examined or taken back. After a crash in between, the next start
 * finds files missing and continues the repair.
 */
function setAside(env: Env, config: Folders, parts: readonly DamagedPart[], damage: Damage): void {
  const { disk } = env;
  const { dataDir } = config;
  const [log, store] = [logFolder(config), storeFolder(dataDir)];
  const member = memberFolder(dataDir);
  const folders = [member, log, store];
  const aside = `${member}/${nextName(folders.flatMap((folder) => disk.list(folder)))}`;
  const places = new Set([aside]);
  disk.mkdirp(aside);
  const text = {
    'wall-ms': env.clock.wall(),
    part: damage.part,
    where: where(damage),
    reason: damage.reason,
  };
  bestEffort(() => write(disk, `${aside}/REASON`, Buffer.from(`${JSON.stringify(text)}\n`)));
  if (parts.includes('log')) {
    const mark = markFile(dataDir);
    // Copy the mark, since it holds our vote and the new log needs it.
    bestEffort(() => write(disk, `${aside}/wal.synced`, disk.read(mark, 0, Math.max(0, disk.size(mark)))));
    write(disk, replacingNote(dataDir), Buffer.alloc(0));
    disk.fsyncDir(member);
    // Other files in the folder of --wal-dir are not ours.
    const segments = segmentsAmong(disk.list(log)).map(({ name }) => name);
    places.add(moveContent(disk, log, segments, aside, 'wal'));
  }
  if (parts.includes('store')) places.add(moveContent(disk, store, disk.list(store), aside, 'keel'));
  // Sync the moves before deleting the notes: a crash must not leave damaged parts in place without their note.
  disk.fsyncDir(aside);
  disk.fsyncDir(member);
  for (const part of parts) if (disk.size(notePath(dataDir, part)) >= 0) disk.unlink(notePath(dataDir, part));
  disk.fsyncDir(member);
  env.log.error('damaged data was set aside; this member is repaired from its log or from its peers', {
    caller: 'store/server/start/repair.ts',
    damaged: damage.part,
    file: damage.file,
    offset: damage.offset,
    reason: damage.reason,
    'set-aside': parts.join(' and '),
    to: [...places].join(' and '),
  });
}

/**
 * Moves `names` in `from` to `aside/name`. Keeps the folder itself, which may be a mount point or a link to another disk; in
 * that case the files move to a new folder within it.
 * @returns the folder that now holds the files: `aside`, or the new one
 */
function moveContent(disk: Disk, from: string, names: string[], aside: string, name: string): string {
  // Move the last files first: after a crash the rest is incomplete, which the next start detects as damage.
  const files = names.filter((file) => file !== 'lost+found' && !ASIDE.test(file));
  const [first, ...others] = files.reverse();
  if (first === undefined) return aside;
  let to = `${aside}/${name}`;
  disk.mkdirp(to);
  try {
    disk.rename(`${from}/${first}`, `${to}/${first}`);
  } catch (err) {
    if ((err as { code?: string }).code !== 'EXDEV') throw err;
    disk.removeTree(to);
    to = `${from}/${basename(aside)}`;
    disk.mkdirp(to);
    disk.rename(`${from}/${first}`, `${to}/${first}`);
  }
  for (const file of others) disk.rename(`${from}/${file}`, `${to}/${file}`);
  disk.fsyncDir(to);
  disk.fsyncDir(from);
  return to.startsWith(aside) ? aside : to;
}

const ASIDE = /^damaged-(\d+)$/;

function nextName(names: readonly string[]): string {
  const used = names.map((name) => Number(ASIDE.exec(name)?.[1] ?? 0));
  return `damaged-${Math.max(0, ...used) + 1}`;
}

function write(disk: Disk, path: string, bytes: Buffer): void {
  const file = disk.open(path, { create: true });
  try {
    file.writeSync(0, bytes);
    file.syncSync();
  } finally {
    file.close();
  }
}

/** Writes information for operators only: a full disk must not prevent the repair. */
function bestEffort(fn: () => void): void {
  try {
    fn();
  } catch {
    // The log line has the same information.
  }
}
