/** Runs the real etcdctl on a cluster, with the cluster's CA and as its `user`. */
import { dirname, join } from 'node:path';
import { findProgram, missingProgram } from '../../programs/binaries.js';
import type { CtlResult } from '../../programs/run-program.js';
import { runProgram } from '../../programs/run-program.js';
import type { Cluster, Member } from '../cluster.js';

/** Timeouts that outlast a busy machine. */
export const LONG_TIMEOUTS = ['--dial-timeout=30s', '--command-timeout=30s', '--keepalive-timeout=30s'];
const PATIENCE_MS = 120_000;

/** @returns the path of a tool of the release that the cluster's option `etcd` names */
export function etcdTool({ options }: Cluster, tool: 'etcdctl' | 'etcdutl'): string {
  const { etcd = 'etcd' } = options;
  const program = etcd === 'etcd' ? tool : etcd;
  const path = findProgram(program);
  if (!path) throw new Error(missingProgram(program));
  return program === tool ? path : join(dirname(path), tool);
}

/** The flags with which etcdctl or keelctl reaches these members. */
export function ctlFlags(cluster: Cluster, members: readonly Member[] = cluster.serving): string[] {
  return [
    ...['--endpoints', members.map(({ clientUrl }) => clientUrl).join()],
    ...(cluster.caFile ? ['--cacert', cluster.caFile] : []),
    ...(cluster.user ? ['--user', cluster.user] : []),
    ...LONG_TIMEOUTS,
  ];
}

export function tryCtl(cluster: Cluster, args: readonly string[], members?: readonly Member[]): Promise<CtlResult> {
  return runProgram(etcdTool(cluster, 'etcdctl'), { args: [...ctlFlags(cluster, members), ...args] }, PATIENCE_MS);
}

/** Runs etcdctl on all members. @returns its output. @throws Error if it fails */
export async function ctl(cluster: Cluster, ...args: string[]): Promise<string> {
  return outputOf(await tryCtl(cluster, args), args.join(' '));
}

/** Runs etcdctl. @param line its arguments, with spaces between them */
export function ctlLine(cluster: Cluster, line: string): Promise<string> {
  return ctl(cluster, ...line.split(' '));
}

/** Runs etcdctl on one member. */
export async function ctlAt(cluster: Cluster, member: Member, ...args: string[]): Promise<string> {
  return outputOf(await tryCtl(cluster, args, [member]), `${args.join(' ')} at ${member.name}`);
}

function outputOf({ code, out, err }: CtlResult, command: string): string {
  if (code !== 0) throw new Error(`etcdctl ${command}: ${err}`);
  return out;
}
