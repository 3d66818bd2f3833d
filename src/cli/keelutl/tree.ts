import { API_VERSION, VERSION } from '../../tools/terminal/about.js';
import { isStartedAs } from '../../tools/terminal/as-etcd.js';
import { exactly, ONE_ARGUMENT } from '../common/arguments.js';
import type { Command } from '../common/command.js';
import { completionOf } from '../common/completion.js';
import { flag, WRITE_OUT } from '../common/flags.js';
import {
  DEFRAG_FLAGS,
  EXPORT_FLAGS,
  HASHKV_FLAGS,
  MIGRATE_FLAGS,
  RESTORE_FLAGS,
  RESTORE_KEYS_FLAGS,
  SAVE_FLAGS,
  VERIFY_FLAGS,
} from './flags.js';

const PROGRAM = isStartedAs('etcdutl') ? 'etcdutl' : 'keelutl';

// A command's code, and the store with it, is loaded when the command runs.
const SNAPSHOT: Command = {
  name: 'snapshot',
  use: 'snapshot',
  short: 'Manages etcd node snapshots',
  commands: [
    {
      name: 'restore',
      use: 'restore <filename> --data-dir {output dir} [options]',
      args: exactly(1, 'snapshot restore requires exactly one argument'),
      short: "Restores an etcd member snapshot to a keel member's directory",
      flags: RESTORE_FLAGS,
      run: async (context, args) => (await import('./restore.js')).runRestore(context, args),
    },
    {
      name: 'save',
      use: 'save <filename> --data-dir {data dir}',
      args: exactly(1, 'snapshot save requires exactly one argument'),
      short: "Stores a stopped keel member's backend snapshot to a given file",
      flags: SAVE_FLAGS,
      run: async (context, args) => (await import('./save.js')).runSave(context, args),
    },
    {
      name: 'status',
      use: 'status <filename>',
      args: exactly(1, 'snapshot status requires exactly one argument'),
      short: 'Gets backend snapshot status of a given file',
      run: async (context, args) => (await import('./status.js')).runStatus(context, args),
    },
  ],
};

const BACKUP: Command = {
  name: 'backup',
  use: 'backup',
  short: 'Reads the continuous backup that keel members write to --backup-url',
  commands: [
    {
      name: 'list',
      use: 'list <url>',
      args: exactly(1, 'backup list requires exactly one argument, the URL'),
      short: 'Lists the ranges of revisions and times that can be restored',
      run: async (context, args) => (await import('./backup.js')).runList(context, args),
    },
    {
      name: 'export',
      use: 'export <url> <filename> [--revision N | --time T]',
      args: { max: 2 },
      short: 'Writes the state at a revision or a time to a snapshot file, which keel and etcd restore',
      flags: EXPORT_FLAGS,
      run: async (context, args) => (await import('./backup-export.js')).runExport(context, args),
    },
    {
      name: 'restore-keys',
      use: 'restore-keys <url> --prefix P (--revision N | --time T)',
      args: exactly(1, 'backup restore-keys requires exactly one argument, the URL'),
      short: 'Writes keys from the backup to a running cluster, and never deletes any',
      flags: RESTORE_KEYS_FLAGS,
      run: async (context, args) => (await import('./backup-keys.js')).runRestoreKeys(context, args),
    },
    {
      name: 'verify',
      use: 'verify <url>',
      args: exactly(1, 'backup verify requires exactly one argument, the URL'),
      short: 'Reads all files, and names what is missing or damaged and what can still be restored',
      flags: VERIFY_FLAGS,
      run: async (context, args) => (await import('./backup.js')).runVerify(context, args),
    },
  ],
};

/** All commands: etcdutl's, and `backup`. */
export const UTILITY: Command = {
  name: PROGRAM,
  use: PROGRAM,
  short: 'An administrative command line tool for keel and etcd3.',
  persistent: [
    WRITE_OUT,
    flag('timeout', 'duration', '10s', 'time to wait to obtain a file lock on db file, 0 to block indefinitely'),
  ],
  commands: [
    SNAPSHOT,
    BACKUP,
    {
      name: 'hashkv',
      use: 'hashkv <filename>',
      args: ONE_ARGUMENT,
      short: 'Prints the KV history hash of a given file',
      flags: HASHKV_FLAGS,
      run: async (context, args) => (await import('./hashkv.js')).runHashKv(context, args),
    },
    {
      name: 'defrag',
      use: 'defrag',
      short: 'Defragments the storage of a stopped member',
      flags: DEFRAG_FLAGS,
      run: async (context) => (await import('./defrag.js')).runDefrag(context),
    },
    {
      name: 'migrate',
      use: 'migrate',
      short: 'Migrates schema of etcd data dir files to make them compatible with different etcd version',
      flags: MIGRATE_FLAGS,
      run: async (context) => (await import('./migrate.js')).runMigrate(context),
    },
    completionOf(PROGRAM),
    {
      name: 'version',
      use: 'version',
      short: `Prints the version of ${PROGRAM}`,
      run: async ({ io }) => io.out(`etcdutl version: ${VERSION}\nAPI version: ${API_VERSION}\n`),
    },
    { name: 'help', use: 'help [command]', short: 'Help about any command' },
  ],
};
