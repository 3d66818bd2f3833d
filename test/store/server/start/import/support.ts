import { expect } from 'vitest';
import type { Disk } from '../../../../../src/base/util/interfaces/env.js';
import { runTask } from '../../../../../src/base/util/time/task.js';
import type { SimCluster } from '../../../../../src/sim/env/cluster.js';
import type { CrashMode } from '../../../../../src/sim/env/disk/disk.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { logFolder } from '../../../../../src/store/server/data-dir/paths.js';
import type { SnapshotFile } from '../../../../../src/store/server/index.js';
import { openClientSnapshot } from '../../../../../src/store/server/index.js';
import { importEtcdData } from '../../../../../src/store/server/start/import/index.js';
import type { StoredBackend } from '../../../../../src/store/storage/backend/index.js';
import { OFFLINE_RULES, openBackend } from '../../../../../src/store/storage/backend/index.js';

/** Content of files, by path. */
export type Files = Map<string, Buffer>;

export function filesOf(disk: Disk, dir = ''): Files {
  return new Map(
    disk.list(dir).flatMap((name): [string, Buffer][] => {
      const path = `${dir}/${name}`;
      return disk.isDirectory(path) ? [...filesOf(disk, path)] : [[path, disk.read(path, 0, disk.size(path))]];
    }),
  );
}

/** Replaces all that is on a disk, durably. */
export function putFiles(disk: Disk, files: Files): void {
  for (const name of disk.list('')) disk.removeTree(`/${name}`);
  for (const [path, bytes] of files) {
    const names = path.split('/');
    disk.mkdirp(names.slice(0, -1).join('/'));
    const file = disk.open(path, { create: true });
    file.writeSync(0, bytes);
    file.syncSync();
    for (let depth = 1; depth < names.length; depth++) disk.fsyncDir(names.slice(0, depth).join('/'));
  }
}

/** Names of the files that are missing or differ. */
export function changed(expected: Files, found: Files): string[] {
  return [...expected].filter(([path, bytes]) => !found.get(path)?.equals(bytes)).map(([path]) => path);
}

export function wait<T>(cluster: SimCluster, call: (cb: (err: Error | null, value?: T | null) => void) => void): T {
  const outcomes: [Error | null, T][] = [];
  call((err, value) => outcomes.push([err, value as T]));
  cluster.run(60_000, () => outcomes.length > 0);
  const [err, value] = outcomes[0] ?? [new Error('no callback')];
  if (err !== null) throw err;
  return value as T;
}

/** Returns the directory that an etcd would have in the place of a stopped member. The log has etcd's format already. */
export function asEtcd(cluster: SimCluster, node: SimNode): Files {
  const { dataDir } = node.config;
  const env = node.startTool();
  const backend = wait<StoredBackend>(cluster, (cb) => openBackend(env, `${dataDir}/member/keel`, OFFLINE_RULES, cb));
  const file = wait<SnapshotFile>(cluster, (cb) =>
    openClientSnapshot(backend, env.timers, { ok: (value) => cb(null, value), fail: cb }),
  );
  const pages: Buffer[] = [];
  for (let next: Buffer[] | null = []; next !== null; next = wait<Buffer[] | null>(cluster, (cb) => file.next(cb))) {
    pages.push(...next.map((page) => Buffer.from(page)));
  }
  file.close();
  node.crash('process');
  const log = [...filesOf(node.disk, logFolder(node.config))].filter(([path]) => !path.endsWith('/lock/LOCK'));
  return new Map(log).set(`${dataDir}/member/snap/db`, Buffer.concat(pages));
}

/** Where etcd's files are after an import. */
export function keptAs(files: Files): Files {
  const kept = (path: string): string =>
    path.includes('/snap/')
      ? path.replace('/snap/', '/snap.before-import/')
      : path.replace(/[^/]*$/, 'wal.before-import/$&');
  return new Map([...files].map(([path, bytes]) => [kept(path), bytes]));
}

/** Thrown by the disk of a process that `importUntil` has ended. */
export const ENDED = new Error('the process has ended');

const CHANGES = new Set(
  'mkdirp rename unlink removeTree fsyncDir open write writeSync truncateSync sync syncSync lock'.split(' '),
);

/**
 * Runs the import alone, and ends it before a step: a call that changes the disk, or an event of the store or the disk.
 * @returns false if the import has finished in fewer steps
 */
export function importUntil(cluster: SimCluster, node: SimNode, step: number, mode: CrashMode): boolean {
  let left = step;
  /** The disk's own files, by their counting ones. */
  const plain = new Map<object, object>();
  const withPlainFile = (arg: any): unknown => (plain.has(arg?.file) ? { ...arg, file: plain.get(arg.file) } : arg);
  const counting = <T extends object>(target: T): T =>
    new Proxy(target, {
      get(_, name) {
        const value = Reflect.get(target, name);
        if (typeof value !== 'function') return value;
        return (...args: unknown[]) => {
          if (CHANGES.has(String(name)) && --left < 0) throw ENDED;
          const result = value.apply(
            target,
            name === 'after' ? [plain.get(args[0] as object)] : args.map(withPlainFile),
          );
          if (name !== 'open') return result;
          const file = counting(result);
          plain.set(file, result);
          return file;
        };
      },
    });
  const env = node.startTool();
  const outcomes: (Error | null)[] = [];
  const config = { ...node.config, importEtcdData: true };
  runTask(importEtcdData({ ...env, disk: counting(env.disk) }, config), (err) => outcomes.push(err));
  while (outcomes.length === 0 && --left >= 0) expect(cluster.engine.step()).toBe(true);
  node.crash(mode);
  if (left >= 0) expect(outcomes).toEqual([null]);
  return left < 0;
}
