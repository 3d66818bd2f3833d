/** Flags and help of the commands that show and take back changes. */

import { exactly } from '../../common/arguments.js';
import { HISTORY as BACKUP_HISTORY, IDENTITY } from '../../common/backup-flags.js';
import type { Command } from '../../common/command.js';
import { flag } from '../../common/flags.js';
import { keyCandidates, lazy } from '../lazy.js';

const PREFIX = flag('prefix', 'bool', 'false', 'Select all keys with this prefix');
const VERBOSE = flag('verbose', 'bool', 'false', 'List every key, however many there are', 'v');
const SOURCE_FLAGS = [
  flag('snapshot', 'string', '', 'Read the old state from this snapshot file of etcd or Keel'),
  flag('backup', 'string', '', 'Read the old state from the continuous backup at this URL'),
  flag('time', 'string', '', 'With --backup, the time of the old state, such as 2026-12-26T17:00:00Z'),
  BACKUP_HISTORY,
  IDENTITY,
];

export const HISTORY: Command = {
  name: 'history',
  use: 'history [options] <key>',
  args: { ...exactly(1, 'history command needs one argument, a key or with --prefix a prefix'), bytesAt: [0] },
  short: 'Lists the revisions that changed a key or a prefix, newest first',
  long: `The cluster's history reaches back to its last compaction. It has neither times nor users.
With --snapshot or --backup, the command reads that file or backup, and needs no cluster.`,
  isOwn: true,
  flags: [
    PREFIX,
    flag('limit', 'uint', '1000', 'Number of revisions to list; 0 lists all', 'n'),
    flag('rev', 'int', '0', 'List only this revision, with every key'),
    flag('snapshot', 'string', '', 'Read the history from this snapshot file of etcd or Keel'),
    flag('backup', 'string', '', 'Read the history from the continuous backup at this URL'),
    flag('time', 'string', '', 'With --backup, list the revisions up to this time, such as 2026-12-26T17:00:00Z'),
    BACKUP_HISTORY,
    IDENTITY,
    VERBOSE,
  ],
  candidates: keyCandidates,
  run: lazy(async () => (await import('./history.js')).runHistory),
};

export const DIFF: Command = {
  name: 'diff',
  use: 'diff [options] <key> --from <revision> [--to <revision>]',
  args: { ...exactly(1, 'diff command needs one argument, a key or with --prefix a prefix'), bytesAt: [0] },
  short: 'Shows how the values of a key or a prefix differ between two revisions',
  long: "Prints a unified diff. JSON is indented, and Kubernetes' protobuf is decoded. Other binary values show their size.",
  isOwn: true,
  flags: [
    PREFIX,
    flag('from', 'int', '0', "Revision of the old state; with --snapshot, the default is the file's newest"),
    flag('to', 'int', '0', 'Revision of the new state in the cluster; the default is the newest'),
    ...SOURCE_FLAGS,
  ],
  candidates: keyCandidates,
  run: lazy(async () => (await import('./diff.js')).runDiff),
};

export const UNDO: Command = {
  name: 'undo',
  use: 'undo [options] (<revision> [key] | <revision>..<revision> [key] | <key> --to <revision> | --continue | --abort)',
  args: { max: 2, bytesAt: [0, 1] },
  short: 'Reverts revisions, or restores a key or a prefix to an earlier state',
  long: `A..B reverts the revisions after A, up to B. The command prints its plan, and asks before it writes. Keys with leases are left alone.
A key that has changed after the plan, or after the revisions that are reverted, is a conflict: it is left alone, and the exit status is 1.
Kubernetes objects get a revision each, owners first. One that Kubernetes would delete again is left alone too, with the status 1.`,
  isOwn: true,
  flags: [
    PREFIX,
    flag(
      'to',
      'int',
      '0',
      "Restore the keys to their state at this revision; with --snapshot, the default is the file's newest",
    ),
    flag('only-deleted', 'bool', 'false', 'Restore only deleted keys, and neither overwrite nor delete any key'),
    flag('all', 'bool', 'false', 'With --only-deleted, select the whole store instead of a key'),
    flag('delete-newer', 'bool', 'false', 'Also delete the keys that the old state does not have'),
    ...SOURCE_FLAGS,
    flag('yes', 'bool', 'false', 'Do not ask for a confirmation', 'y'),
    flag('dry-run', 'bool', 'false', 'Print the plan, and write nothing'),
    flag('max-txn-ops', 'uint', '128', 'Maximum number of keys in one transaction'),
    flag('continue', 'bool', 'false', 'Finish an interrupted undo, with the guards of its plan'),
    flag('abort', 'bool', 'false', 'Set the plan of an interrupted undo aside; the keys that it has written stay'),
    flag('plan', 'string', '', 'With --continue, the name of a plan that --abort has set aside'),
    VERBOSE,
  ],
  run: lazy(async () => (await import('./undo/run.js')).runUndo),
};
