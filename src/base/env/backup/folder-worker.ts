import type * as Fs from 'node:fs';
import type * as Path from 'node:path';
import type * as Threads from 'node:worker_threads';
import type { ErrorFields } from '../../util/files/system-error.js';
import type { ListPage, StoredObject } from '../../util/interfaces/object-store.js';
import type { mountCheck } from './mount-check.js';

/** `part` is the name under which an object is written until it is complete. */
export type FolderCall =
  | {
      readonly op: 'write';
      readonly name: string;
      readonly part: string;
      readonly bytes: Uint8Array;
      readonly isLast: boolean;
    }
  | { readonly op: 'abort'; readonly part: string }
  | { readonly op: 'read'; readonly name: string; readonly offset: number; readonly length: number }
  | { readonly op: 'list'; readonly prefix: string; readonly page: ListPage }
  | { readonly op: 'delete'; readonly name: string }
  | { readonly op: 'find-mount' };

/** Responses come in the order of the calls. */
export interface FolderResponse {
  readonly error: ErrorFields | null;
  /** The file of a call that has failed. */
  readonly file?: string;
  readonly value: Uint8Array | StoredObject[] | string | null;
}

interface FolderSettings {
  readonly root: string;
  /** The known mount point, which may be empty; null if the mount is not checked. */
  readonly mountPoint: string | null;
  readonly canSyncFolders: boolean;
}

/**
 * Program of the thread that works on a folder of backups. Started from its source text, like disk-worker.ts, so it may use
 * nothing from outside the function but types.
 */
export function folderWorker(load: (name: string) => unknown, makeMountCheck: typeof mountCheck): void {
  const fs = load('node:fs') as typeof Fs;
  const { dirname, join } = load('node:path') as typeof Path;
  const threads = load('node:worker_threads') as typeof Threads;
  const { root, mountPoint, canSyncFolders } = threads.workerData as FolderSettings;
  const checkMount = mountPoint === null ? () => '' : makeMountCheck(load, root, mountPoint);
  const PARTS = '.partial';
  /** A large object is synced in steps, so that no single sync holds up the files of the log. */
  const SYNC_BYTES = 16 << 20;
  const STALE_MS = 3_600_000;
  const open = new Map<string, { fd: number; path: string; unsynced: number }>();
  const sweptAt = new Map<string, number>();

  const unlessMissing = <T>(work: () => T, otherwise: T): T => {
    try {
      return work();
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code === 'ENOENT') return otherwise;
      throw err;
    }
  };

  const syncFolder = (dir: string): void => {
    if (!canSyncFolders) return;
    const fd = fs.openSync(dir, 'r');
    try {
      fs.fsyncSync(fd);
    } catch (err) {
      // Some network file systems cannot sync a folder.
      if (!['EINVAL', 'ENOTSUP'].includes((err as NodeJS.ErrnoException).code ?? '')) throw err;
    } finally {
      fs.closeSync(fd);
    }
  };

  /** Removes what a killed member has left half written. Ages are measured by the clock of the file system, as of `now`. */
  const sweep = (dir: string, now: number): void => {
    if (now - (sweptAt.get(dir) ?? 0) < STALE_MS) return;
    sweptAt.set(dir, now);
    for (const name of fs.readdirSync(dir)) {
      const changedAt = fs.statSync(join(dir, name), { throwIfNoEntry: false })?.mtimeMs ?? now;
      if (now - changedAt > STALE_MS) fs.rmSync(join(dir, name), { force: true });
    }
  };

  const begin = (name: string, part: string) => {
    const dir = join(dirname(join(root, name)), PARTS);
    const made = fs.mkdirSync(dir, { recursive: true, mode: 0o700 });
    for (let at = dir; made !== undefined && at.length >= made.length && at !== dirname(at); at = dirname(at)) {
      syncFolder(dirname(at));
    }
    const path = join(dir, part);
    const file = { fd: fs.openSync(path, 'wx', 0o600), path, unsynced: 0 };
    open.set(part, file);
    sweep(dir, fs.fstatSync(file.fd).mtimeMs);
    return file;
  };

  const abort = (part: string): void => {
    const file = open.get(part);
    if (file === undefined) return;
    open.delete(part);
    try {
      fs.closeSync(file.fd);
    } finally {
      fs.rmSync(file.path, { force: true });
    }
  };

  const write = (name: string, part: string, bytes: Uint8Array, isLast: boolean): void => {
    const file = open.get(part) ?? begin(name, part);
    for (let at = 0; at < bytes.length; ) at += fs.writeSync(file.fd, bytes, at);
    file.unsynced += bytes.length;
    if (!isLast && file.unsynced < SYNC_BYTES) return;
    fs.fdatasyncSync(file.fd);
    file.unsynced = 0;
    if (!isLast) return;
    if (fs.existsSync(join(root, name))) abort(part);
    else {
      fs.renameSync(file.path, join(root, name));
      open.delete(part);
      fs.closeSync(file.fd);
    }
    syncFolder(dirname(join(root, name)));
  };

  const read = (name: string, offset: number, length: number): Uint8Array => {
    const fd = fs.openSync(join(root, name), 'r');
    try {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, fs.fstatSync(fd).size - offset)));
      let at = 0;
      for (let got = -1; at < bytes.length && got !== 0; at += got)
        got = fs.readSync(fd, bytes, at, bytes.length - at, offset + at);
      return bytes.subarray(0, at);
    } finally {
      fs.closeSync(fd);
    }
  };

  /**
   * Returns the first `limit` names in `dir` that sort after `after`. Those of folders end in a slash.
   * @param holder the folder in which `after` lies, which is returned too
   */
  const firstNames = (dir: string, prefix: string, after: string, holder: string, limit: number): string[] => {
    let names: string[] = [];
    /** Once enough names are known, those behind them are dropped at once. A folder may have a million. */
    let last: string | undefined;
    const folder = unlessMissing(() => fs.opendirSync(join(root, dir), { bufferSize: 1024 }), null);
    try {
      for (let entry = folder?.readSync(); entry; entry = folder?.readSync()) {
        if (entry.name === PARTS || entry.name === 'lost+found') continue;
        const name = entry.isDirectory() ? `${entry.name}/` : entry.name;
        if (last !== undefined && name > last) continue;
        if (!name.startsWith(prefix) || !(name > after || name === holder)) continue;
        if (names.push(name) < 2 * limit) continue;
        names = names.sort().slice(0, limit);
        last = names.at(-1);
      }
    } finally {
      folder?.closeSync();
    }
    return names.sort().slice(0, limit);
  };

  /** Adds the objects below `dir`, which is empty or ends in a slash, in the order of their names. */
  const walk = (dir: string, prefix: string, page: ListPage, into: StoredObject[]): void => {
    if (page.after > dir && !page.after.startsWith(dir)) return;
    let after = page.after.startsWith(dir) ? page.after.slice(dir.length) : '';
    let holder = after.slice(0, after.indexOf('/') + 1);
    // A folder may be empty and a file may be gone by now, so one batch of names may not fill the page.
    while (into.length < page.limit) {
      const wanted = page.limit - into.length;
      const names = firstNames(dir, prefix.slice(dir.length), after, holder, wanted);
      for (const name of names) {
        if (into.length >= page.limit) return;
        const stat = name.endsWith('/') ? null : fs.statSync(join(root, dir, name), { throwIfNoEntry: false });
        if (stat === null) walk(dir + name, prefix, page, into);
        else if (stat !== undefined)
          into.push({ name: dir + name, size: stat.size, modifiedAt: Math.floor(stat.mtimeMs) });
      }
      if (names.length < wanted) return;
      after = names.at(-1) as string;
      holder = '';
    }
  };

  const run = (call: FolderCall): FolderResponse['value'] => {
    if (call.op === 'find-mount') return checkMount();
    if (call.op !== 'abort') checkMount();
    if (call.op === 'read') return read(call.name, call.offset, call.length);
    if (call.op === 'list') {
      const objects: StoredObject[] = [];
      walk(call.prefix.slice(0, call.prefix.lastIndexOf('/') + 1), call.prefix, call.page, objects);
      return objects;
    }
    if (call.op === 'write') write(call.name, call.part, call.bytes, call.isLast);
    else if (call.op === 'abort') abort(call.part);
    else unlessMissing(() => fs.unlinkSync(join(root, call.name)), undefined);
    return null;
  };

  const port = threads.parentPort as Threads.MessagePort;
  port.on('message', (call: FolderCall | null) => {
    if (call === null) {
      for (const part of open.keys()) abort(part);
      return port.close();
    }
    try {
      const value = run(call);
      port.postMessage({ error: null, value }, value instanceof Uint8Array ? [value.buffer as ArrayBuffer] : []);
    } catch (err) {
      const error = { code: 'EIO', ...(err as ErrorFields), message: (err as Error).message };
      port.postMessage({ error, file: 'name' in call ? join(root, call.name) : root, value: null });
    }
  });
}
