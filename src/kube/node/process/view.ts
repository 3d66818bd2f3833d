/**
 * Plans the file system that a container sees: the machine's, with the container's mounts in place. Mount points that
 * the machine lacks are created without touching it, in a new root that is assembled in memory. Folders of the machine
 * without mount points in them are bind-mounted there. Folders with mount points are created anew, and the rest of
 * their content links to the machine's own root, which stays below /.machine.
 */

export interface Mount {
  /** In the container; absolute. */
  readonly path: string;
  /** On the machine: a folder or a file. */
  readonly source: string;
  readonly readOnly: boolean;
  /** Device and inode that the source must have, if a pod can replace it by a link; see `identityOf`. */
  readonly identity?: string;
}

/** Read access to the machine's file system, as far as the plan needs it. */
export interface FileSystem {
  /** Kind of file behind all links; null if there is none. */
  kind(path: string): 'folder' | 'file' | null;
  real(path: string): string;
  names(folder: string): readonly string[];
  isLink(path: string): boolean;
  mode(path: string): number;
  /** Whether other users, and so pods, can replace the folder or names in it. */
  isShared(folder: string): boolean;
}

export interface View {
  /** Folders to create, parents first. */
  readonly folders: readonly string[];
  readonly files: readonly string[];
  /** Folders of the machine that are bind-mounted as they are. */
  readonly bound: readonly string[];
  /** Other content of the folders that are created anew. */
  readonly rest: readonly FolderRest[];
  /** Mounts in the order in which they are made, with real paths. */
  readonly mounts: readonly Mount[];
}

export interface FolderRest {
  readonly folder: string;
  readonly mode: number;
  /** Names that become links to the same path below /.machine. */
  readonly linked: readonly string[];
  /** Links that are copied as they are: they may point to files of the container. */
  readonly copied: readonly string[];
}

/** Most subfolders that are bind-mounted: each keeps its real path, but costs a mount. Beyond it all are linked. */
const BOUND_MAX = 24;
export const MACHINE = '/.machine';

/** @param needed folders that must exist, besides the mount points */
export function planView(mounts: readonly Mount[], needed: readonly string[], machine: FileSystem): View {
  const plan = new ViewPlan(machine);
  const placed: Mount[] = [];
  for (const mount of inOrder(mounts)) {
    placed.push({ ...mount, path: plan.place(mount.path, machine.kind(mount.source) === 'file', placed) });
  }
  for (const path of needed) plan.place(clean(path), false, placed);
  for (const { path, source } of placed) plan.cover(path, machine.kind(source) === 'file');
  const folders = [...plan.made.keys()].sort();
  const rest = folders.filter((folder) => machine.kind(folder) === 'folder').map((folder) => plan.restOf(folder));
  return {
    folders: [...folders.filter((path) => path !== '/'), ...plan.covered],
    files: [...plan.files],
    bound: plan.bound,
    rest,
    mounts: placed,
  };
}

class ViewPlan {
  /** Folders that are created anew, with the names in them that are the container's own. */
  readonly made = new Map<string, Set<string>>([['/', new Set()]]);
  readonly files = new Set<string>();
  /** Mount points that the machine has, in folders that are created anew. */
  readonly covered = new Set<string>();
  readonly bound: string[] = [];
  readonly #machine: FileSystem;

  constructor(machine: FileSystem) {
    this.#machine = machine;
  }

  /** Plans a path that the machine may lack. @returns its real path */
  place(path: string, isFile: boolean, mounts: readonly Mount[]): string {
    // A mount point inside another mount is created there, when the view is made.
    if (mounts.some((outer) => path === outer.path || path.startsWith(`${outer.path}/`))) return path;
    let at = '/';
    const parts = path.split('/').filter(Boolean);
    for (const [i, part] of parts.entries()) {
      const next = join(at, part);
      if (!this.made.get(at)?.has(part) && this.#machine.kind(next) !== null) {
        at = this.#machine.real(next);
        continue;
      }
      // All parents of a new name are created anew, too.
      for (let child = at; child !== '/'; child = parentOf(child)) {
        this.#name(parentOf(child), child.slice(child.lastIndexOf('/') + 1));
      }
      this.#name(at, part);
      if (isFile && i === parts.length - 1) this.files.add(next);
      else if (!this.made.has(next)) this.made.set(next, new Set());
      at = next;
    }
    return at;
  }

  /** Keeps a mount point from becoming a link: a mount there would also hide the machine's own file or folder. */
  cover(path: string, isFile: boolean): void {
    const names = this.made.get(parentOf(path));
    const name = path.slice(path.lastIndexOf('/') + 1);
    if (names === undefined || names.has(name)) return;
    names.add(name);
    (isFile ? this.files : this.covered).add(path);
  }

  /** Plans the machine's own content of a folder that is created anew. */
  restOf(folder: string): FolderRest {
    const machine = this.#machine;
    const own = this.made.get(folder);
    const others = machine.names(folder).filter((name) => own?.has(name) !== true && join(folder, name) !== MACHINE);
    const mode = machine.mode(folder);
    // A pod could swap a name before root binds or copies it. Links are followed with the container's own rights.
    if (folder !== '/' && machine.isShared(folder)) return { folder, mode, linked: others, copied: [] };
    const copied = others.filter((name) => machine.isLink(join(folder, name)));
    const real = others.filter((name) => !copied.includes(name));
    const inner = real.filter((name) => machine.kind(join(folder, name)) === 'folder');
    const bound = folder === '/' || inner.length <= BOUND_MAX ? inner : [];
    this.bound.push(...bound.map((name) => join(folder, name)));
    return { folder, mode, linked: real.filter((name) => !bound.includes(name)), copied };
  }

  #name(folder: string, name: string): void {
    const names = this.made.get(folder);
    if (names === undefined) this.made.set(folder, new Set([name]));
    else names.add(name);
  }
}

/** Mounts with clean paths, outer ones first. */
export function inOrder(mounts: readonly Mount[]): Mount[] {
  return mounts.map((one) => ({ ...one, path: clean(one.path) })).sort(byPath);
}

function byPath(a: Mount, b: Mount): number {
  return a.path < b.path ? -1 : a.path > b.path ? 1 : 0;
}

/** @returns the path without dots, double slashes and a slash at the end */
export function clean(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}

function join(folder: string, name: string): string {
  return folder === '/' ? `/${name}` : `${folder}/${name}`;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
