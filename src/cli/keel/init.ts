/** `keel init`: writes the files of a cluster for production, and prints the commands that start it. */

import { requireNode } from '../../base/release/node-version.js';
import type { Round } from '../../tools/init/cluster.js';
import { ROUNDS } from '../../tools/init/cluster.js';
import { Folder } from '../../tools/init/folder.js';
import { checkBackupUrl, checkUserName, parseMachine } from '../../tools/init/names.js';
import type { Options } from '../../tools/init/plan.js';
import { plan } from '../../tools/init/plan.js';
import { steps } from '../../tools/init/steps.js';
import { FlagError, wantsHelp } from '../common/flags.js';
import {
  boolFlag,
  flagsHelp,
  formatFlag,
  parseFlags,
  repeatedFlag,
  reportError,
  textFlag,
  wantsJson,
} from '../common/keel-flags.js';

export const INIT_FLAGS = [
  textFlag('backup-url', 'URL', 'back up continuously, with encryption, to s3://BUCKET/PREFIX or a shared file:///DIR'),
  repeatedFlag('remove', 'NAME', 'remove this member from the cluster'),
  repeatedFlag('user', 'NAME', 'issue a certificate for this user'),
  boolFlag('renew', 'renew the certificates of all members and users for a year'),
  textFlag('replace-ca', 'N', 'replace the CAs, and all certificates with their keys, in the rounds 1, 2 and 3'),
  boolFlag(
    'check',
    'change nothing; exit with 0 if all is well, 1 if something is wrong, or 3 if something is unknown',
  ),
  formatFlag('print the result of --check as simple or json'),
];

const USAGE = `Usage:

  keel init DIR NAME=HOST... [flags]

Writes a cluster with TLS and users into the new directory DIR, and prints the commands that start it under systemd. HOST is the
DNS name or IP address at which clients and members reach a machine. Only --check contacts the machines.

  keel init prod a=10.0.0.1 b=10.0.0.2 c=10.0.0.3 --backup-url s3://backups/prod
  keel init prod d=10.0.0.4      add a machine
  keel init prod a=10.0.1.1      give a member another host
  keel init prod --remove b      remove a machine
  keel init prod --user shop     issue a user's certificate
  keel init prod --renew         renew all certificates
  keel init prod --replace-ca 1  begin to replace the CAs, also if operator/ is lost
  keel init prod --check         compare the directory with the running cluster
  keel init prod                 print the commands that install all machines

Only --replace-ca replaces a CA or a private key. A later run keeps your edits of keel.yaml and keel.service.

Flags:

${flagsHelp(INIT_FLAGS)}
`;

interface Arguments {
  readonly dir: string;
  readonly options: Options;
  readonly checks: boolean;
  readonly isJson: boolean;
}

export async function initCommand(args: readonly string[]): Promise<void> {
  if (wantsHelp(args)) return void process.stdout.write(USAGE);
  requireNode();
  try {
    const { dir, checks, isJson } = parseArguments(args);
    if (!checks) return void process.stdout.write(await init(args));
    const { check, EXIT_STATUS, reportText } = await import('../../tools/init/check/index.js');
    const report = await check(dir);
    process.stdout.write(isJson ? `${JSON.stringify(report)}\n` : reportText(report));
    process.exitCode = EXIT_STATUS[report.status];
  } catch (err) {
    reportError('init', err as Error);
  }
}

/** @returns the text to print */
export async function init(args: readonly string[]): Promise<string> {
  const { dir, options } = parseArguments(args);
  const folder = new Folder(dir);
  try {
    const text = steps(folder, options, await plan(folder, options));
    folder.save();
    return text;
  } finally {
    folder.close();
  }
}

function parseArguments(args: readonly string[]): Arguments {
  const { flags, words } = parseFlags(INIT_FLAGS, args);
  const users = flags.strings('user');
  const removals = flags.strings('remove');
  const backupUrl = flags.optional('backup-url');
  const renews = flags.bool('renew');
  const caRound = flags.changed('replace-ca') ? parseRound(flags.string('replace-ca')) : undefined;
  const checks = flags.bool('check');
  const isJson = wantsJson(flags);
  const [dir, ...machines] = words;
  if (dir === undefined) throw new FlagError('keel init takes a directory and its machines: DIR NAME=HOST...');
  if (/^[^/\\]*=/.test(dir)) {
    throw new FlagError(
      `the directory comes first, and ${dir} looks like a machine. If it is the directory, write ./${dir}`,
    );
  }
  const changes = machines.length + removals.length + users.length > 0 || backupUrl !== undefined || renews;
  if (checks && (changes || caRound !== undefined))
    throw new FlagError('--check only reads; make the change in a run of its own');
  if (caRound !== undefined && changes)
    throw new FlagError('--replace-ca takes no other change; make that in a run of its own');
  if (isJson && !checks) throw new FlagError('only --check prints JSON');
  for (const user of users) checkUserName(user);
  if (backupUrl !== undefined) checkBackupUrl(backupUrl);
  return {
    dir,
    checks,
    isJson,
    options: { machines: machines.map(parseMachine), removals, users, backupUrl, renews, caRound },
  };
}

function parseRound(text: string): Round {
  const round = ROUNDS.find((one) => String(one) === text);
  if (round === undefined) throw new FlagError('--replace-ca takes the round: first 1, then 2, then 3');
  return round;
}
