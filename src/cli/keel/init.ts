/** `keel init`: writes the files of a cluster for production, and prints the commands that start it. */

import { requireNode } from '../../base/release/node-version.js';
import { didYouMean } from '../../base/util/text/did-you-mean.js';
import type { Round } from '../../tools/init/cluster.js';
import { ROUNDS } from '../../tools/init/cluster.js';
import { Folder } from '../../tools/init/folder.js';
import { checkBackupUrl, checkUserName, parseMachine } from '../../tools/init/names.js';
import type { Options } from '../../tools/init/plan.js';
import { plan } from '../../tools/init/plan.js';
import { steps } from '../../tools/init/steps.js';
import { UsageError } from './flags/flag-set.js';

export const USAGE = `Usage:

  keel init DIR NAME=HOST... [flags]

Writes a cluster with TLS and users into the new folder DIR, and prints the commands that start it under systemd. HOST is the
DNS name or IP address at which clients and members reach a machine. Only --check contacts the machines.

  keel init prod a=10.0.0.1 b=10.0.0.2 c=10.0.0.3 --backup-url s3://backups/prod
  keel init prod d=10.0.0.4      add a machine
  keel init prod a=10.0.1.1      give a member another host
  keel init prod --remove b      remove a machine
  keel init prod --user shop     issue a user's certificate
  keel init prod --renew         renew all certificates
  keel init prod --replace-ca 1  begin to replace the CAs, also if operator/ is lost
  keel init prod --check         compare the folder with the running cluster
  keel init prod                 print the commands that install all machines

Only --replace-ca replaces a CA or a private key. A later run keeps your edits of keel.yaml and keel.service.

Flags:

  --backup-url URL   back up continuously, with encryption, to s3://BUCKET/PREFIX or to a shared file:///DIR
  --remove NAME      remove this member from the cluster; the flag can be repeated
  --user NAME        issue a certificate for this user; the flag can be repeated
  --renew            renew the certificates of all members and users for a year
  --replace-ca N     replace the CAs, and all certificates with their keys, in the rounds 1, 2 and 3
  --check            change nothing, and exit with 0 if all is well, 1 if something is wrong, or 3 if something is unknown
  --write-out FORM   print the result of --check as simple (the default) or json; -w for short
`;

const FLAGS = USAGE.match(/(?<=^ {2})--[a-z-]+/gm) ?? [];

interface Arguments {
  readonly dir: string;
  readonly options: Options;
  readonly checks: boolean;
  readonly format: string;
}

export async function initCommand(args: readonly string[]): Promise<void> {
  if (args.includes('-h') || args.includes('--help')) return void process.stdout.write(USAGE);
  requireNode();
  try {
    const { dir, checks, format } = parseArguments(args);
    if (!checks) return void process.stdout.write(await init(args));
    const { check, EXIT_STATUS, reportText } = await import('../../tools/init/check/index.js');
    const report = await check(dir);
    process.stdout.write(format === 'json' ? `${JSON.stringify(report)}\n` : reportText(report));
    process.exitCode = EXIT_STATUS[report.status];
  } catch (err) {
    const isUsage = err instanceof UsageError;
    process.stderr.write(`Error: ${(err as Error).message}\n${isUsage ? 'Use "keel init --help" for more.\n' : ''}`);
    process.exitCode = isUsage ? 2 : 1;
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
  const rest = args.flatMap(
    (arg) => /^(--(?:user|remove|backup-url|replace-ca|write-out)|-w)=(.*)$/s.exec(arg)?.slice(1) ?? arg,
  );
  const words: string[] = [];
  const users: string[] = [];
  const removals: string[] = [];
  let backupUrl: string | undefined;
  let renews = false;
  let caRound: Round | undefined;
  let checks = false;
  let format = 'simple';
  const argumentOf = (flag: string): string => {
    const value = rest.shift();
    if (value === undefined) throw new UsageError(`flag needs an argument: ${flag}`);
    return value;
  };
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg === '--user') users.push(argumentOf(arg));
    else if (arg === '--remove') removals.push(argumentOf(arg));
    else if (arg === '--backup-url') backupUrl = argumentOf(arg);
    else if (arg === '--renew') renews = true;
    else if (arg === '--replace-ca') caRound = parseRound(rest.shift());
    else if (arg === '--check') checks = true;
    else if (arg === '--write-out' || arg === '-w') format = argumentOf(arg);
    else if (!arg.startsWith('-')) words.push(arg);
    else throw new UsageError(`unknown flag: ${arg}${didYouMean(arg, FLAGS)}`);
  }
  const [dir, ...machines] = words;
  if (dir === undefined) throw new UsageError('keel init takes a folder and its machines: DIR NAME=HOST...');
  if (/^[^/\\]*=/.test(dir)) {
    throw new UsageError(
      `the folder comes first, and ${dir} looks like a machine. If it is the folder, write ./${dir}`,
    );
  }
  const changes = machines.length + removals.length + users.length > 0 || backupUrl !== undefined || renews;
  if (checks && (changes || caRound !== undefined))
    throw new UsageError('--check only reads; make the change in a run of its own');
  if (caRound !== undefined && changes)
    throw new UsageError('--replace-ca takes no other change; make that in a run of its own');
  if (format !== 'simple' && !(checks && format === 'json'))
    throw new UsageError('--write-out takes simple or json, and needs --check');
  for (const user of users) checkUserName(user);
  if (backupUrl !== undefined) checkBackupUrl(backupUrl);
  return {
    dir,
    checks,
    format,
    options: { machines: machines.map(parseMachine), removals, users, backupUrl, renews, caRound },
  };
}

function parseRound(text: string | undefined): Round {
  const round = ROUNDS.find((one) => String(one) === text);
  if (round === undefined) throw new UsageError('--replace-ca takes the round: first 1, then 2, then 3');
  return round;
}
