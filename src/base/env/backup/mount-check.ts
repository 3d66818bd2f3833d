import type * as Fs from 'node:fs';
import type * as Path from 'node:path';

/**
 * Makes a check that the mount of a backup's directory is there. Otherwise its files would land on the disk below the mount point. A mount is
 * expected if /etc/fstab or a unit of systemd declares it, or if the directory has been on it before. Only Linux lists its mounts in a file.
 *
 * It runs in the thread of folder-worker.ts, so it may use nothing from outside the function but types.
 * @param known the mount point that an earlier check has returned; empty if there is none
 * @returns the check. It throws if a mount is missing, and returns the directory's mount point, or '' for the root file system
 */
export function mountCheck(load: (name: string) => unknown, dir: string, known: string): () => string {
  const fs = load('node:fs') as typeof Fs;
  const { basename, dirname, join, relative, resolve } = load('node:path') as typeof Path;
  const UNITS = '/etc/systemd/system';
  const LINKS_MAX = 40;

  interface Mount {
    readonly point: string;
    /** Whether it only shows the directory that is there anyway, as the mounts of systemd's ReadWritePaths= and ProtectHome= do. */
    readonly isOverItself: boolean;
  }

  const attempt = <T>(work: () => T, otherwise: T): T => {
    try {
      return work();
    } catch {
      return otherwise;
    }
  };
  const textOf = (file: string): string => attempt(() => fs.readFileSync(file, 'utf8'), '');
  const holds = (above: string, path: string): boolean => `${path}/`.startsWith(join(above, '/'));

  /** Both mountinfo and fstab write a space in a path as an octal escape. */
  const tableOf = (file: string): string[][] =>
    textOf(file)
      .split('\n')
      .map((line) => line.match(/\S+/g) ?? ['#'])
      .filter(([first = '']) => !first.startsWith('#'))
      .map((fields) =>
        fields.map((field) => field.replace(/\\([0-7]{3})/g, (_, n) => String.fromCharCode(Number.parseInt(n, 8)))),
      );

  /** Resolves symbolic links, including those whose target is on a missing mount. */
  const realPath = (path: string, linksLeft = LINKS_MAX): string => {
    if (path === dirname(path)) return path;
    const inParent = join(realPath(dirname(path), linksLeft), basename(path));
    const target = linksLeft > 0 ? attempt(() => fs.readlinkSync(inParent), null) : null;
    return target === null ? inParent : realPath(resolve(dirname(inParent), target), linksLeft - 1);
  };

  /** Returns the mounts through which a lookup of the path passes, beginning with that of `/`. */
  const mountsOf = (path: string): Mount[] => {
    const all = tableOf('/proc/self/mountinfo')
      .map(([id, parent, device, root = '', point = '']) => ({ id, parent, device, root, point }))
      .filter(({ point }) => holds(point, path))
      .sort((a, b) => a.point.length - b.point.length);
    const mounts: Mount[] = [];
    let below: (typeof all)[number] | undefined;
    let next = all.find(({ id, parent }) => parent === id || !all.some((other) => other.id === parent));
    while (next !== undefined) {
      const { id, device, root, point } = next;
      const covered = below && join(below.root, relative(below.point, point));
      mounts.push({ point, isOverItself: device === below?.device && root === covered });
      below = next;
      next = all.find((other) => other.parent === id && other.id !== id);
    }
    return mounts;
  };

  /** Returns the declared mount points that may hold the directory, each with the file that declares it. */
  const readDeclared = (path: string): [point: string, file: string][] => {
    const entries = tableOf('/etc/fstab').filter(([source, point]) => source !== point);
    const units = attempt(() => fs.readdirSync(UNITS), []).filter((name) => name.endsWith('.mount'));
    const whereOf = (unit: string): string => /^Where\s*=\s*(.*\S)/m.exec(textOf(`${UNITS}/${unit}`))?.[1] ?? '';
    // A link may lead to the directory from anywhere. Other mounts are not looked into, since they may hang.
    const others = tableOf('/proc/self/mountinfo').flatMap(([, , , , point = '']) => (holds(point, path) ? [] : point));
    const mayLeadHere = (point: string): boolean =>
      holds(point, resolve(dir)) || !others.some((other) => holds(other, point));
    return [
      ...entries.map(([, point = '']) => [point, '/etc/fstab'] as const),
      ...units.map((unit) => [whereOf(unit), `${UNITS}/${unit}`] as const),
    ]
      .filter(([point]) => point.startsWith('/') && mayLeadHere(point))
      .map(([point, file]) => [realPath(resolve(point)), file]);
  };

  const missing = (text: string): Error => Object.assign(new Error(text), { code: 'ERR_NOT_MOUNTED' });
  /** It is read again after a failure, since the operator may correct the files. */
  let declared: ReturnType<typeof readDeclared> | null = null;

  return () => {
    if (process.platform !== 'linux') return '';
    // This lookup makes an automounter mount the directory.
    fs.existsSync(`${dir}/.`);
    const path = realPath(resolve(dir));
    // systemd mounts a directory of ReadWritePaths= over itself, whether or not its own mount is there.
    const mounts = mountsOf(path).filter(({ point, isOverItself }) => !(isOverItself && point === path));
    if (mounts.length === 0) return '';
    const isMissing = (point: string): boolean =>
      point !== '/' && holds(point, path) && !mounts.some((mount) => mount.point === point);
    declared ??= readDeclared(path);
    const [point, file] = declared.find(([point]) => isMissing(point)) ?? [];
    if (point !== undefined) {
      declared = null;
      throw missing(`${point} is not mounted; mount it, or remove it from ${file} if it is no longer used`);
    }
    const hasMovedDown = mounts.some(({ point, isOverItself }) => !isOverItself && holds(known, point));
    if (known !== '' && isMissing(known) && !hasMovedDown) {
      throw missing(
        `${known} is not mounted, and the backup has been there; mount it. To back up without that mount, ` +
          'stop the member, and delete member/backup.mount in its data directory',
      );
    }
    known = mounts.findLast(({ point, isOverItself }) => point !== '/' && !isOverItself)?.point ?? known;
    return known;
  };
}
