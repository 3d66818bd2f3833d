/** Looks at a single member whose files are used by an etcd and by Keel in turn, with the same flags. */

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ctlLine, etcdTool } from '../servers/cluster/etcdctl.js';
import type { ClusterOptions, EtcdRelease } from '../servers/cluster/options.js';
import type { Cluster } from '../servers/cluster.js';

/** Has the data directory `data`, and the folder `log` of --wal-dir. */
export const filesOf = ({ dir }: { dir: string }): string => join(dir, 'files');

/** The options of such a member. Keel gets the flag of the import. */
export function singleMember(etcd: EtcdRelease, { hasWalDir = false } = {}): ClusterOptions {
  return {
    etcd,
    size: 1,
    heartbeatMs: 20,
    electionMs: 200,
    flags: ['--bcrypt-cost=4'],
    keelFlags: ['--import-etcd-data'],
    place(_name, dir) {
      const files = filesOf({ dir });
      return { dataDir: join(files, 'data'), ...(hasWalDir && { walDir: join(files, 'log') }) };
    },
  };
}

export async function etcdutl(cluster: Cluster, args: string[]): Promise<void> {
  await promisify(execFile)(etcdTool(cluster, 'etcdutl'), args, { env: {} });
}

export async function ctlV2(cluster: Cluster, line: string): Promise<void> {
  const args = [`--endpoints=${cluster.first.clientUrl}`, '--timeout=30s', '--total-timeout=30s', ...line.split(' ')];
  await promisify(execFile)(etcdTool(cluster, 'etcdctl'), args, { env: { ETCDCTL_API: '2' } });
}

export async function fetchJson(cluster: Cluster, path: string, body?: object): Promise<any> {
  const init = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  return (await fetch(`${cluster.first.clientUrl}${path}`, { ...init, headers: { connection: 'close' } })).json();
}

/** Copies the files. @returns the function that puts the copy in their place */
export function saveFiles(cluster: Cluster): () => void {
  const copy = mkdtempSync(join(cluster.dir, 'copy-'));
  cpSync(filesOf(cluster), copy, { recursive: true });
  return () => {
    rmSync(filesOf(cluster), { recursive: true });
    cpSync(copy, filesOf(cluster), { recursive: true });
  };
}

/** Names and checksums of the files whose path matches. */
export function checksums(cluster: Cluster, pattern = /./): string[] {
  const paths = readdirSync(filesOf(cluster), { recursive: true, encoding: 'utf8' }).map((name) =>
    join(filesOf(cluster), name),
  );
  return paths
    .filter((path) => pattern.test(path) && statSync(path).isFile())
    .map((path) => `${path.split('/').at(-1)} ${createHash('sha1').update(readFileSync(path)).digest('hex')}`)
    .sort();
}

/** All that clients can see of the replicated state. */
export async function visibleState(cluster: Cluster): Promise<string[]> {
  const lines = ['member list', 'lease list', 'alarm list', 'auth status', 'user list', 'role list'];
  const answers = await Promise.all(lines.map((line) => ctlLine(cluster, line)));
  const keys = await ctlLine(cluster, 'get --prefix  -w json');
  const [{ HashKV }] = JSON.parse(await ctlLine(cluster, 'endpoint hashkv -w json'));
  return [
    ...answers.flatMap((answer) => answer.split('\n').sort()),
    keys.replace(/,"raft_term":\d+/, ''),
    `hash ${HashKV.hash}, compacted at ${HashKV.compact_revision}`,
  ];
}
