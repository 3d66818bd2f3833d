/** Copies of a machine's files, as an operator or a hypervisor makes them and puts them back. */
import type { SimNode } from '../../env/node.js';

/** The content of each file, by its path. */
export type Copy = ReadonlyMap<string, Buffer>;

export function filesBelow(node: SimNode, path: string): string[] {
  if (!node.disk.isDirectory(path)) return [path];
  return node.disk.list(path).flatMap((name) => filesBelow(node, `${path}/${name}`));
}

/** Copies files one after the other, as cp does, and calls `between` before each but the first. */
export function copyFiles(
  { disk, stores }: SimNode,
  paths: readonly string[],
  between = (): void => {},
): Map<string, Buffer> {
  const copy = new Map<string, Buffer>();
  for (const path of paths) {
    if (copy.size > 0) between();
    if (disk.size(path) < 0) continue;
    const isStore = path.endsWith('/CURRENT');
    copy.set(path, isStore ? stores.copy(parentOf(path)) : Buffer.from(disk.read(path, 0, disk.size(path))));
  }
  return copy;
}

/** Writes files durably to a machine whose member is stopped. */
export function writeFiles({ disk }: SimNode, files: Copy): void {
  for (const [path, bytes] of files) {
    disk.mkdirp(parentOf(path));
    disk.removeTree(path);
    const file = disk.open(path, { create: true });
    file.writeSync(0, bytes);
    // A close would wait in the disk's queue, which runs only while the machine has a process.
    file.syncSync();
    for (let below = path; below !== ''; below = parentOf(below)) disk.fsyncDir(parentOf(below));
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}
