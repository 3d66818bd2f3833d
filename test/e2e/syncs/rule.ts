/** The rule of syncs: a program takes no step while a change on which the step rests could still be undone by a power cut. */
import { dirname } from 'node:path';
import type { Call } from './traced-disks.js';
import { MAIN_THREAD } from './traced-disks.js';
import type { Change } from './unsynced.js';
import { isWithin, Unsynced } from './unsynced.js';

const SEGMENT = /\.wal$/;
const MARK = /\/wal\.synced$/;
const VALUE_FILE = /\/db-\d+\/.*\.val$/;
const LEVELDB_LOG = /\/db-\d+\/\d+\.log$/;
/** LevelDB replaces this file, and then deletes its old files without a sync in between. Keel syncs the directory afterwards. */
const LEVELDB_CURRENT = /\/CURRENT$/;
/** LevelDB writes these files on a thread of its own, at any time. */
const LEVELDB_COMPACTION = /\.ldb$|\/MANIFEST-\d+$/;
const STORE = /\/db-\d+$/;
/** The file KEEL names the directory `db-N` that is the store. */
const KEEL_FILE = /\/KEEL$/;
/** No start reads these: LevelDB's diary, locks, the spill files of large reads, and the dummy store in `maps`. */
export const NEVER_READ = /\/(LOG|LOG\.old|LOCK|LOCK\.new|lock|spill|maps)(\/|$)/;
/** The content of such a file must be durable before its rename, but its temporary name need not. */
const TEMPORARY_NAME = /\.(tmp|dbtmp|part|new)$|\/\.partial(\/|$)|\/work-\d+-\w+$/;
const UPLOAD = /\/\.partial\//;
/** Damaged files are kept only for inspection. Their directories may be synced after the last file has moved. */
const SET_ASIDE = /\/damaged-\d+(\/|$)/;
/** The files in `member/` tell the next start something, also by their absence. So does `member.restoring`, but not a download. */
const NOTE = /\/member\/(?!from-backup$)[^/]+$|\/member\.restoring$/;

/** What the rule knows of a trace besides its unsynced changes. */
interface Facts {
  /** The directory `db-N` that was made last. */
  newestStore: string;
  /** The collector of dead values copies into a value file beside the batches, and the trace does not tell its file from theirs. */
  readonly hasCollector: boolean;
}

/** Whether the loss of a change can matter after a step. Other deletions than those of notes only free space. */
function matters({ kind, path, thread }: Change, step: Call): boolean {
  if (thread === null) return false;
  if (TEMPORARY_NAME.test(path)) return kind === 'write' && step.kind === 'rename' && isWithin(path, step.path);
  return kind !== 'delete' || NOTE.test(path);
}

/** Whether the change is the name of this path, or of a directory above it. */
const leadsTo = (change: Change, path: string): boolean => change.kind !== 'write' && isWithin(path, change.path);

/** The threads of a member work side by side, so each step rests only on a part of what they have changed. */
function restsOn(step: Call, change: Change, facts: Facts): boolean {
  switch (step.kind) {
    case 'exit':
      // A member that stops does not wait for the last file of its backup.
      return !UPLOAD.test(change.from ?? '');
    case 'print':
      return true;
    case 'send':
      // The main thread changes files with blocking calls, and so has finished when it speaks to a client or a peer.
      return change.thread === MAIN_THREAD;
    case 'rename':
      return renameRestsOn(step, change, facts);
    case 'write':
      return writeRestsOn(step, change, facts);
    case 'delete':
      return deletionRestsOn(step, change);
    default:
      return false;
  }
}

/** A rename publishes all that it moves, and comes after the earlier steps of its thread. */
function renameRestsOn({ path, to, thread }: Call, change: Change, facts: Facts): boolean {
  if (KEEL_FILE.test(to) && isWithin(change.path, facts.newestStore)) return !LEVELDB_COMPACTION.test(change.path);
  if (isWithin(change.path, path)) return change.kind === 'write' || change.path !== path;
  if (SEGMENT.test(to) && SEGMENT.test(change.path) && change.kind === 'write') return true;
  if (change.thread !== thread || leadsTo(change, path) || leadsTo(change, to)) return false;
  if (change.kind === 'mkdir' && SET_ASIDE.test(change.path)) return false;
  // Files that move from one directory to another may share a sync.
  const isSameMove =
    change.from !== undefined && dirname(change.from) === dirname(path) && dirname(change.path) === dirname(to);
  if (isSameMove && dirname(path) !== dirname(to)) return false;
  return thread === MAIN_THREAD || (change.kind === 'rename' && !LEVELDB_CURRENT.test(change.path));
}

/** Some writes say that other data is durable. */
function writeRestsOn({ path }: Call, change: Change, facts: Facts): boolean {
  // Entries are acknowledged after a sync of their segment alone.
  if (SEGMENT.test(path)) return leadsTo(change, path);
  // The mark says how far the segments are synced.
  if (MARK.test(path)) return SEGMENT.test(change.path);
  // A batch points into the value files.
  if (LEVELDB_LOG.test(path) && !facts.hasCollector)
    return VALUE_FILE.test(change.path) && isWithin(change.path, dirname(path));
  return false;
}

/** An older copy may go only when the name of the newer one is durable. */
function deletionRestsOn({ path, thread }: Call, change: Change): boolean {
  if (TEMPORARY_NAME.test(path) || isWithin(change.path, path)) return false;
  if (change.kind === 'delete' || LEVELDB_CURRENT.test(change.path)) return false;
  if (thread === MAIN_THREAD && change.thread === MAIN_THREAD) return true;
  return change.kind === 'rename' && KEEL_FILE.test(change.path) && isWithin(path, dirname(change.path));
}

/** Checks the trace of a program that has exited with success. @returns a sentence for each missing sync */
export function missingSyncs(calls: readonly Call[]): string[] {
  const unsynced = new Unsynced();
  const found = new Map<string, string>();
  const freesValues = ({ kind, path, thread }: Call) =>
    VALUE_FILE.test(path) && thread !== MAIN_THREAD && (kind === 'delete' || kind === 'truncate');
  const facts: Facts = { newestStore: 'none', hasCollector: calls.some(freesValues) };
  const exit: Call = { kind: 'exit', thread: MAIN_THREAD, path: '', to: '' };
  for (const step of [...calls, exit]) {
    // Nothing is lost if the dead end of a value file comes back.
    if (NEVER_READ.test(step.path) || (step.kind === 'truncate' && freesValues(step))) continue;
    if (step.kind === 'mkdir' && STORE.test(step.path)) facts.newestStore = step.path;
    // A killed process may leave anything half done. Its successor acknowledges what it finds in the WAL, and so must sync that.
    if (step.kind === 'start') unsynced.forget(({ path }) => !SEGMENT.test(path));
    for (const change of unsynced.changes.filter((it) => matters(it, step) && restsOn(step, it, facts))) {
      const what = `the ${change.kind} of ${change.path}`;
      if (!found.has(what))
        found.set(what, `${what} was not synced before: ${step.kind} ${step.path} ${step.to}`.trim());
    }
    unsynced.follow(step);
  }
  return [...found.values()];
}
