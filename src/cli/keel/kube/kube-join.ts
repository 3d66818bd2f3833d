/** `keel kube join-command`: prints the line with which a machine becomes a node. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { joinCommand } from '../../../kube/app/index.js';
import { FlagValueError, parseLine, UsageError } from '../flags/flag-set.js';
import { joinFlags, joinUsage } from './kube-flags.js';

const LOCAL =
  'Warning: other machines cannot reach this address. Start keel kube with --bind-address=0.0.0.0, and ask again.\n';

export async function printJoinCommand(args: readonly string[]): Promise<void> {
  if (args.some((arg) => arg === '-h' || arg === '--help')) return void process.stdout.write(joinUsage());
  try {
    const { values, given } = parseLine(joinFlags, args);
    const ttlMs = values.get('ttl') as number;
    if (ttlMs <= 0) throw new UsageError('--ttl must be greater than 0');
    const own = join(values.get('data-dir') as string, 'admin.kubeconfig');
    const file = (values.get('kubeconfig') as string) || (given.has('data-dir') || existsSync(own) ? own : undefined);
    const { line, isLocal } = await joinCommand(file, ttlMs);
    process.stdout.write(`${line}\n`);
    if (isLocal) process.stderr.write(LOCAL);
  } catch (err) {
    const isUsage = err instanceof UsageError || err instanceof FlagValueError;
    process.stderr.write(`Error: ${(err as Error).message}\n${isUsage ? `\n${joinUsage()}` : ''}`);
    process.exitCode = isUsage ? 2 : 1;
  }
}
