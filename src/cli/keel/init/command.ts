/** `keel init`: writes the files of a cluster for production, and prints the commands that start it. */
import { didYouMean } from '../../../base/util/did-you-mean.js';
import { UsageError } from '../flag-set.js';
import { Folder } from './folder.js';
import { checkBackupUrl, checkUserName, parseMachine } from './names.js';
import type { Options } from './plan.js';
import { plan } from './plan.js';
import { steps } from './steps.js';

export const USAGE = `Usage:

  keel init DIR NAME=HOST... [flags]

Writes a cluster with TLS and users into the new folder DIR, and prints the commands that start it under systemd. HOST is the
DNS name or IP address at which clients and members reach a machine. The command contacts no machine.

  keel init prod a=10.0.0.1 b=10.0.0.2 c=10.0.0.3 --backup-url s3://backups/prod
  keel init prod d=10.0.0.4      add a machine
  keel init prod a=10.0.1.1      give a member another host
  keel init prod --remove b      remove a machine
  keel init prod --user shop     issue a user's certificate
  keel init prod --renew         renew all certificates
  keel init prod                 print the commands that install all machines

A later run never replaces a CA or a private key, and keeps your edits of keel.yaml and keel.service.

Flags:

  --backup-url URL   back up continuously, with encryption, to s3://BUCKET/PREFIX or to a shared file:///DIR
  --remove NAME      remove this member from the cluster; the flag can be repeated
  --user NAME        issue a certificate for this user; the flag can be repeated
  --renew            renew the certificates of all members and users for a year
`;

export async function initCommand(args: readonly string[]): Promise<void> {
  if (args.includes('-h') || args.includes('--help')) return void process.stdout.write(USAGE);
  try {
    process.stdout.write(await init(args));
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

function parseArguments(args: readonly string[]): { dir: string; options: Options } {
  const rest = args.flatMap((arg) => /^(--(?:user|remove|backup-url))=(.*)$/s.exec(arg)?.slice(1) ?? arg);
  const words: string[] = [];
  const users: string[] = [];
  const removals: string[] = [];
  let backupUrl: string | undefined;
  let renews = false;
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
    else if (!arg.startsWith('-')) words.push(arg);
    else
      throw new UsageError(`unknown flag: ${arg}${didYouMean(arg, ['--user', '--remove', '--backup-url', '--renew'])}`);
  }
  const [dir, ...machines] = words;
  if (dir === undefined) throw new UsageError('keel init takes a folder and its machines: DIR NAME=HOST...');
  if (/^[^/\\]*=/.test(dir)) {
    throw new UsageError(
      `the folder comes first, and ${dir} looks like a machine. If it is the folder, write ./${dir}`,
    );
  }
  for (const user of users) checkUserName(user);
  if (backupUrl !== undefined) checkBackupUrl(backupUrl);
  return { dir, options: { machines: machines.map(parseMachine), removals, users, backupUrl, renews } };
}
