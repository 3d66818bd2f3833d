import { Bucket, readKeelFile } from '../../../store/storage/backend/index.js';
import { decodePointer } from '../../../store/storage/backend/values/pointer.js';
import type { SimNode } from '../../env/node.js';

/** Value files that a store may have open: those that are read, and those of a flush and a rewrite. */
const OPEN_FILES_MAX = 34;

export interface FileUse {
  readonly name: string;
  readonly size: number;
  /** Bytes to which rows point, and the offset behind the last of them. */
  live: number;
  end: number;
}

/** Returns the folder of the store that a backend's folder has now. */
export function storeOf(node: SimNode, dir: string): string {
  return `${dir}/${readKeelFile(node.disk, dir)?.store}`;
}

export function valueFiles(node: SimNode, store: string): string[] {
  return node.disk.list(store).filter((name) => name.endsWith('.val'));
}

/** Measures a store's value files by the disk and the rows alone, without the catalog. */
export function measure(node: SimNode, store: string): FileUse[] {
  const files = new Map<number, FileUse>();
  for (const name of valueFiles(node, store)) {
    files.set(Number.parseInt(name, 10), { name, size: node.disk.size(`${store}/${name}`), live: 0, end: 0 });
  }
  for (const { key, value } of node.stores.rows(store)) {
    const pointer = decodePointer(key, value);
    const file = pointer === null ? undefined : files.get(pointer.file);
    if (pointer === null || file === undefined) continue;
    file.live += pointer.length;
    file.end = Math.max(file.end, pointer.offset + pointer.length);
  }
  return [...files.values()];
}

/**
 * I20, for a store at rest: the bounds of docs/internals/data-directory.md. Beside the files that it had when an open reader began,
 * its value files take at most one and a half times their live bytes, and there are at most 16 and four for each full file.
 * @returns the first bound that is exceeded, for a report
 */
export function beyondBounds(
  files: readonly FileUse[],
  fileBytes: number,
  kept: ReadonlySet<string> = new Set(),
): string | null {
  const own = files.filter(({ name }) => !kept.has(name));
  const sparse = own.find(({ size, live }) => size > 1.5 * live || live === 0);
  if (sparse !== undefined) return `${sparse.name} has ${sparse.size} bytes, of which ${sparse.live} are live`;
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  return own.length > 16 + (4 * bytes) / fileBytes ? `${own.length} value files hold ${bytes} bytes` : null;
}

export function tooManyOpen({ disk }: SimNode): string | null {
  return disk.bulkFilesMax > OPEN_FILES_MAX ? `a store had ${disk.bulkFilesMax} value files open` : null;
}

/** I20, after a defragmentation without readers: neither a value file nor a table has a deleted revision. */
export function deletedRemains(node: SimNode, store: string): string | null {
  const file = measure(node, store).find(({ size, live }) => size > live);
  if (file !== undefined) return `${file.name} has ${file.size - file.live} bytes of deleted values`;
  const rows = node.stores.deletedRows(store).filter((id) => id.charCodeAt(0) === Bucket.key);
  return rows.length > 0 ? `LevelDB's tables have ${rows.length} deleted rows` : null;
}
