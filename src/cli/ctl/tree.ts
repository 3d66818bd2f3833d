import { API_VERSION, PROGRAM, VERSION } from './about.js';
import type { Command } from './command.js';
import { AUTH } from './commands/auth.js';
import { BACKUP } from './commands/backup.js';
import { completionOf } from './commands/completion.js';
import { DOWNGRADE } from './commands/downgrade.js';
import { DEFRAG, ENDPOINT } from './commands/endpoint.js';
import { DIFF, HISTORY, UNDO } from './commands/history.js';
import { COMPACTION, DEL, GET, PUT } from './commands/kv.js';
import { CHECK, ELECT, LIMIT, LOCK, MAKE_MIRROR, TOP, USAGE } from './commands/lazy.js';
import { LEASE } from './commands/lease.js';
import { ALARM, MOVE_LEADER, SNAPSHOT } from './commands/maintenance.js';
import { MEMBER } from './commands/member.js';
import { ROLE } from './commands/role.js';
import { TXN } from './commands/txn.js';
import { USER } from './commands/user.js';
import { WATCH } from './commands/watch.js';
import { GLOBAL_FLAGS } from './globals.js';
import { flagLines } from './help.js';

const VERSION_COMMAND: Command = {
  name: 'version',
  use: 'version',
  short: `Prints the version of ${PROGRAM}`,
  run: async (context) => {
    context.io.out(`etcdctl version: ${VERSION}\nAPI version: ${API_VERSION}\n`);
  },
};

const HELP: Command = { name: 'help', use: 'help [command]', short: 'Help about any command' };

const OPTIONS: Command = {
  name: 'options',
  use: 'options',
  short: 'Show the global command-line flags',
  run: async ({ io }) =>
    io.out(`The following options can be passed to any command:\n\n${flagLines(GLOBAL_FLAGS).join('\n')}\n`),
};

const GROUPS = {
  'Key-value commands': [GET, PUT, DEL, TXN, COMPACTION, WATCH, LEASE, HISTORY, DIFF, UNDO],
  'Cluster maintenance commands': [
    ALARM,
    BACKUP,
    DEFRAG,
    DOWNGRADE,
    ENDPOINT,
    LIMIT,
    MOVE_LEADER,
    MEMBER,
    SNAPSHOT,
    TOP,
    USAGE,
  ],
  'Concurrency commands': [LOCK, ELECT],
  'Authentication commands': [AUTH, USER, ROLE],
  'Utility commands': [VERSION_COMMAND, MAKE_MIRROR, CHECK, completionOf(PROGRAM), OPTIONS, HELP],
};

/** All commands. */
export const ROOT: Command = {
  name: PROGRAM,
  use: PROGRAM,
  short: 'A command line client for Keel and any etcd v3.',
  persistent: GLOBAL_FLAGS,
  hidesFlags: true,
  commands: Object.values(GROUPS).flat(),
  groups: GROUPS,
};
