import { TOP_SORTS } from '../../base/wire/index.js';
import { between, exactly } from '../common/arguments.js';
import type { Candidates, Command } from '../common/command.js';
import type { Context } from '../common/context.js';
import { flag, keyFlag } from '../common/flags.js';

/**
 * Rarely used commands. Their flags and help are here; their code is loaded when they run, so that other commands start
 * faster.
 */

type Run = (context: Context, args: string[]) => Promise<void>;

export function lazy(load: () => Promise<Run>): Run {
  return async (context, args) => (await load())(context, args);
}

export async function keyCandidates(context: Context, word: string): Promise<Candidates> {
  return (await import('./ls/run.js')).keyCandidates(context, word);
}

export const LS: Command = {
  name: 'ls',
  use: 'ls [prefix]',
  args: { ...between(0, 1, 'ls command takes at most one argument, a prefix'), bytesAt: [0] },
  short: 'Lists the keys and directories one level below a prefix',
  long: 'A directory is the part of a key up to its next slash, and is shown with its number of keys. No values are read.',
  isOwn: true,
  candidates: keyCandidates,
  run: lazy(async () => (await import('./ls/run.js')).runLs),
};

export const LOCK: Command = {
  name: 'lock',
  use: 'lock <lockname> [exec-command arg1 arg2 ...]',
  args: { ...between(1, Infinity, 'lock takes a lock name argument and an optional command to execute'), bytesAt: [0] },
  short: 'Acquires a named lock',
  programAt: 1,
  flags: [flag('ttl', 'int', '10', 'timeout for session')],
  run: lazy(async () => (await import('./lease/lock.js')).runLock),
};

export const ELECT: Command = {
  name: 'elect',
  use: 'elect <election-name> [proposal]',
  args: {
    ...between(1, 2, 'elect takes one election name argument and an optional proposal argument'),
    bytesAt: [0, 1],
  },
  short: 'Observes and participates in leader election',
  flags: [flag('listen', 'bool', 'false', 'observation mode', 'l')],
  run: lazy(async () => (await import('./lease/elect.js')).runElect),
};

export const MAKE_MIRROR: Command = {
  name: 'make-mirror',
  use: 'make-mirror [options] <destination>',
  args: exactly(1, 'make-mirror takes one destination argument'),
  short: 'Makes a mirror at the destination etcd cluster',
  long: `Copies all keys, and then follows their changes. After the copy it warns of keys that only the destination has, and deletes none of them.
With --rev it only follows the changes, and does not look for such keys.`,
  flags: [
    keyFlag('prefix', '', 'Key-value prefix to mirror'),
    flag('rev', 'int', '0', 'Specify the kv revision to start to mirror'),
    flag(
      'max-txn-ops',
      'uint',
      '128',
      'Maximum number of operations permitted in a transaction during syncing updates',
    ),
    keyFlag(
      'dest-prefix',
      '',
      'destination prefix to mirror a prefix to a different prefix in the destination cluster',
    ),
    flag('no-dest-prefix', 'bool', 'false', 'mirror key-values to the root of the destination cluster'),
    flag(
      'dest-cert',
      'string',
      '',
      'Identify secure client using this TLS certificate file for the destination cluster',
    ),
    flag('dest-key', 'string', '', 'Identify secure client using this TLS key file'),
    flag('dest-cacert', 'string', '', 'Verify certificates of TLS enabled secure servers using this CA bundle'),
    flag('dest-insecure-transport', 'bool', 'true', 'Disable transport security for client connections'),
    flag(
      'dest-user',
      'string',
      '',
      'Destination username[:password] for authentication (prompt if password is not supplied)',
    ),
    flag(
      'dest-password',
      'string',
      '',
      "Destination password for authentication (if this option is used, --user option shouldn't include password)",
    ),
  ],
  run: lazy(async () => (await import('./mirror/make-mirror.js')).runMakeMirror),
};

export const USAGE: Command = {
  name: 'usage',
  use: 'usage [options] [prefix]',
  args: { ...between(0, 1, 'usage command takes at most one argument, a prefix'), bytesAt: [0] },
  short: 'Shows keys, bytes and old revisions by prefix, largest first',
  long: 'Counts the keys below the prefix and their history since the last compaction, and groups them at their slashes.',
  isOwn: true,
  flags: [
    flag('depth', 'int', '1', 'Number of path segments after the prefix by which keys are grouped'),
    flag('limit', 'int', '20', 'Number of prefixes to list; the others are summed up in one line'),
  ],
  candidates: keyCandidates,
  run: lazy(async () => (await import('./usage/run.js')).runUsage),
};

export const TOP: Command = {
  name: 'top',
  use: 'top [options]',
  short: 'Shows the clients, users, requests and key prefixes that load the cluster most',
  long: 'Adds up the last minute of all members. Refreshes on a terminal, and prints once otherwise. Needs Keel, and the role root if authentication is on.',
  isOwn: true,
  flags: [
    flag('limit', 'int', '5', 'Number of rows in each table; on a terminal, the default is as many as fit'),
    {
      ...flag('sort', 'string', 'load', `Column to sort by: ${Object.keys(TOP_SORTS).join(', ')}`),
      choices: Object.keys(TOP_SORTS),
    },
  ],
  run: lazy(async () => (await import('./top/run.js')).runTop),
};

export const LIMIT: Command = {
  name: 'limit',
  use: 'limit <subcommand>',
  short: 'Slows down or cuts off a user or an address',
  long: 'Acts on all members at once. Needs Keel, and the role root if authentication is on.',
  isOwn: true,
  commands: [
    {
      name: 'set',
      use: 'set [options] <user:NAME=CALLS | address:IP=CALLS>...',
      args: between(1, Infinity, 'limit set needs a limit, such as user:ann=100 or address:10.0.0.7=0'),
      short: 'Limits the requests per second of clients at each member; 0 also ends their streams',
      long: 'Requests beyond a limit are rejected with "too many requests". Creating a watch counts as a request. Lease renewals and health probes are exempt. The limits are stored in the cluster, and so outlast a restart.',
      flags: [flag('for', 'duration', '1h', 'Time after which the limits end')],
      run: lazy(async () => (await import('./limit/run.js')).runLimitSet),
    },
    {
      name: 'list',
      use: 'list',
      short: 'Lists the limits of each member',
      run: lazy(async () => (await import('./limit/run.js')).runLimitList),
    },
    {
      name: 'remove',
      use: 'remove <user:NAME | address:IP>...',
      args: between(1, Infinity, 'limit remove needs a client, such as user:ann or address:10.0.0.7'),
      short: 'Removes the limits that were set on clients',
      long: "A permanent limit from a member's --client-limits stays. To lift it for a while, set a higher one.",
      run: lazy(async () => (await import('./limit/run.js')).runLimitRemove),
    },
  ],
};

export const QUOTA: Command = {
  name: 'quota',
  use: 'quota <subcommand>',
  short: 'Bounds the size, the keys and the rate of writes of a prefix',
  long: 'Acts on all members at once, and is stored in the cluster. Needs Keel, and the role root if authentication is on.',
  isOwn: true,
  commands: [
    {
      name: 'set',
      use: 'set [options] <prefix>',
      args: {
        ...between(1, 1, "quota set needs one prefix, such as /registry/events/ or, in quotes, '/tenants/*/'"),
        bytesAt: [0],
      },
      short: 'Sets the quota of a prefix, or of each prefix that a pattern matches',
      long: "A * before a slash stands for one segment, so '/tenants/*/' gives each tenant its own quota. The command replaces all bounds of the prefix: one that is left out does not apply.",
      flags: [
        flag('bytes', 'string', '', 'Maximum size in the database, such as 100MB or 1GiB'),
        flag('keys', 'string', '', 'Maximum number of keys'),
        flag('bytes-per-second', 'string', '', 'Maximum rate of writes, such as 500kB'),
      ],
      run: lazy(async () => (await import('./quota/run.js')).runQuotaSet),
    },
    {
      name: 'list',
      use: 'list [options]',
      short: 'Lists the quotas, and the use of the prefixes that are nearest to theirs',
      flags: [flag('limit', 'int', '20', 'Number of prefixes whose use is listed')],
      run: lazy(async () => (await import('./quota/run.js')).runQuotaList),
    },
    {
      name: 'remove',
      use: 'remove <prefix>...',
      args: { ...between(1, Infinity, 'quota remove needs a prefix, as it was given to quota set'), bytesAt: [0] },
      short: 'Removes the quotas of prefixes or patterns',
      run: lazy(async () => (await import('./quota/run.js')).runQuotaRemove),
    },
  ],
};

function checkFlags(what: string, prefix: string) {
  return [
    {
      ...flag(
        'load',
        'string',
        's',
        `The ${what} check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)`,
      ),
      choices: ['small', 'medium', 'large', 'xLarge'],
    },
    keyFlag('prefix', prefix, `The prefix for writing the ${what} check's keys.`),
    flag('auto-compact', 'bool', 'false', 'Compact storage with last revision after test is finished.'),
    flag('auto-defrag', 'bool', 'false', 'Defragment storage after test is finished.'),
  ];
}

export const CHECK: Command = {
  name: 'check',
  use: 'check <subcommand>',
  short: 'commands for checking properties of the etcd cluster',
  addressesMember: true,
  commands: [
    {
      name: 'datascale',
      use: 'datascale [options]',
      short: 'Check the memory usage of holding data for different workloads on a given server endpoint.',
      long: 'If no endpoint is provided, localhost will be used. If multiple endpoints are provided, first endpoint will be used.',
      flags: checkFlags('datascale', '/etcdctl-check-datascale/'),
      run: lazy(async () => (await import('./check/check-datascale.js')).runCheckDatascale),
    },
    {
      name: 'perf',
      use: 'perf [options]',
      short: 'Check the performance of the etcd cluster',
      flags: checkFlags('performance', '/etcdctl-check-perf/'),
      run: lazy(async () => (await import('./check/check-perf.js')).runCheckPerf),
    },
  ],
};
