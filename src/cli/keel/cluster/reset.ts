import { existsSync, realpathSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RealDisk } from '../../../base/env/disk/real-disk.js';
import { makeFolderDurably, writeDurably } from '../../../base/util/files/durable-file.js';
import type { ClusterConfig } from '../../../cluster/index.js';
import {
  findCluster,
  logFilePath,
  mustNotServeDeletedData,
  resetHistoriesPath,
  runFilePath,
  tokenFilePath,
} from '../../../cluster/index.js';
import { listWrittenHistories, lockFile, ownPaths } from '../../../store/embed/offline.js';
import { withEnv } from '../../../tools/offline/env.js';
import { finish } from '../../../tools/offline/open-backup.js';
import type { Io } from '../../../tools/terminal/io.js';
import { processIo } from '../../../tools/terminal/io.js';
import { readLine } from '../../../tools/terminal/password.js';
import type { CommandLine } from './command-line.js';
import { loadConfig } from './up.js';

const STORE_KEYS = ['ca', 'server', 'client'];
/** pki/encryption.yaml stays, because the backups and snapshots that stay cannot be read without it. */
const KUBE_KEYS = [
  'ca',
  'sa',
  'admin',
  'apiserver',
  'apiserver-kubelet-client',
  'front-proxy-ca',
  'front-proxy-client',
];

const disk = new RealDisk();

/** `keel cluster reset`. `dataDir` may be any folder, so this deletes only the files that Keel is known to make. */
export async function reset({ file, flags }: CommandLine): Promise<void> {
  const io = processIo();
  const config = loadConfig(file);
  const { dataDir } = config;
  await mustBeStopped(config);
  // The locks keep members from starting while the question is open. They end with this process.
  for (const { name, dataDir } of config.members) {
    if (disk.lock(lockFile(dataDir), 'shared') === null)
      throw new Error(`${name} still runs on ${dataDir}; stop that process first`);
  }
  const paths = pathsOf(config);
  mustSpareBackups(config, paths);
  if (paths.length === 0) return io.out(`there is nothing to delete: the members of ${file} have no data of Keel\n`);
  io.out(`This deletes all keys of the cluster, with these paths:\n${listOf(paths)}`);
  if (!flags.has('yes')) {
    if (io.hidden === undefined) throw new Error('nothing was deleted; without a terminal, give --yes');
    io.err('Delete them? [y/N] ');
    const answer = await readLine(io);
    process.stdin.destroy();
    if (!/^y(es)?$/i.test(answer.trim())) throw new Error('nothing was deleted; answer y, or give --yes');
    await mustBeStopped(config);
  }
  for (const path of paths) rmSync(path, { recursive: true, force: true });
  const roots = [
    dataDir,
    ...config.members.flatMap(({ dataDir, flags }) => [dataDir, resolve(flags['wal-dir'] || dataDir)]),
  ];
  for (const path of paths) removeEmptyParents(path, roots);
  const kept = disk.list(dataDir);
  const rest =
    kept.length === 0
      ? ''
      : `; ${dataDir} still has ${kept.slice(0, 10).join(', ')}${kept.length > 10 ? ' and more' : ''}`;
  io.out(`deleted the cluster's data${rest}\n`);
  await noteHistories(config, io);
}

/** Lets the next `up` start an empty cluster beside the backups of the deleted one. */
async function noteHistories({ dataDir, members }: ClusterConfig, io: Io): Promise<void> {
  const histories: string[] = [];
  for (const url of new Set(members.flatMap(({ flags }) => flags['backup-url'] || []))) {
    try {
      histories.push(...(await writtenHistoriesAt(url)));
    } catch (err) {
      io.err(`Warning: cannot list the backup at ${url} (${(err as Error).message}), so the next start may wait\n`);
    }
  }
  if (histories.length === 0) return;
  makeFolderDurably(dataDir);
  writeDurably(resetHistoriesPath(dataDir), `${histories.join()}\n`);
  io.out('the backup keeps the old keys, and the next start ignores them\n');
}

function writtenHistoriesAt(url: string): Promise<string[]> {
  return withEnv((env) => {
    const store = env.openObjects(url);
    return finish(listWrittenHistories(store)).finally(() => store.close());
  });
}

async function mustBeStopped(config: ClusterConfig): Promise<void> {
  const found = await findCluster(config.file);
  if (found !== null)
    throw new Error(`the cluster is running (process ${found.run.pid}); run "keel cluster stop" first`);
  await mustNotServeDeletedData(config);
}

function pathsOf({ dataDir, members }: ClusterConfig): string[] {
  const keyFiles = (dir: string, names: readonly string[]): string[] =>
    names.flatMap((name) => [join(dir, `${name}.crt`), join(dir, `${name}.key`)]);
  const storeKeys = keyFiles(join(dataDir, 'pki', 'etcd'), STORE_KEYS);
  const kube = join(dataDir, 'kube');
  // A folder with a store of its own belongs to a separate `keel kube`.
  const hasOwnKube = existsSync(join(kube, 'admin.kubeconfig')) && !existsSync(join(kube, 'etcd'));
  const paths = [
    ...members.flatMap(({ dataDir, flags }) => ownPaths(disk, { dataDir, walDir: flags['wal-dir'] ?? '' })),
    ...(storeKeys.every(existsSync) ? storeKeys : []),
    ...(hasOwnKube ? [...keyFiles(join(kube, 'pki'), KUBE_KEYS), join(kube, 'admin.kubeconfig')] : []),
    tokenFilePath(dataDir),
    resetHistoriesPath(dataDir),
    logFilePath(dataDir),
    runFilePath(dataDir),
  ];
  return paths.filter(existsSync).map((path) => resolve(path));
}

function mustSpareBackups({ members }: ClusterConfig, paths: readonly string[]): void {
  const urls = members.flatMap(({ flags }) => Object.values(flags)).filter((value) => value.startsWith('file:'));
  for (const backup of urls.map((url) => fileURLToPath(url)).filter(existsSync)) {
    const path = paths.find((one) => isWithin(join(realpathSync(backup), '*'), realpathSync(one)));
    if (path !== undefined)
      throw new Error(`nothing was deleted, because the backup ${backup} lies in ${path}; move it first`);
  }
}

function isWithin(path: string, folder: string): boolean {
  return path.startsWith(folder + sep);
}

function removeEmptyParents(path: string, roots: readonly string[]): void {
  try {
    for (let dir = dirname(path); roots.some((root) => isWithin(dir, root)); dir = dirname(dir)) rmdirSync(dir);
  } catch {
    // The folder has other files, is gone already, or is a mount point.
  }
}

function listOf(paths: readonly string[]): string {
  return paths.map((path) => `  ${path}\n`).join('');
}
