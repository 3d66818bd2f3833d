import { API_VERSION, PROGRAM, VERSION } from '../../tools/terminal/about.js';
import type { Command } from '../common/command.js';
import { completionOf } from '../common/completion.js';
import { GLOBAL_FLAGS } from '../common/globals.js';
import { flagLines } from '../common/help.js';
import { AUTH } from './auth/auth.js';
import { ROLE } from './auth/role.js';
import { USER } from './auth/user.js';
import { BACKUP } from './cluster/backup.js';
import { DOWNGRADE } from './cluster/downgrade.js';
import { DEFRAG, ENDPOINT } from './cluster/endpoint.js';
import { ALARM, MOVE_LEADER, SNAPSHOT } from './cluster/maintenance.js';
import { MEMBER } from './cluster/member.js';
import { DIFF, HISTORY, UNDO } from './history/commands.js';
import { COMPACTION, DEL, GET, PUT } from './kv/kv.js';
import { TXN } from './kv/txn.js';
import { WATCH } from './kv/watch.js';
import { CHECK, ELECT, LIMIT, LOCK, LS, MAKE_MIRROR, QUOTA, TOP, USAGE } from './lazy.js';
import { LEASE } from './lease/lease.js';
import { EXPORT, IMPORT } from './transfer/commands.js';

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
  'Key-value commands': [GET, LS, PUT, DEL, TXN, COMPACTION, WATCH, LEASE, HISTORY, DIFF, UNDO, EXPORT, IMPORT],
  'Cluster maintenance commands': [
    ALARM,
    BACKUP,
    DEFRAG,
    DOWNGRADE,
    ENDPOINT,
    LIMIT,
    QUOTA,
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
