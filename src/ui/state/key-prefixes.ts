import type { Bytes } from '../api/bytes.js';
import { prefixEnd } from '../api/bytes.js';
import type { KeyPage } from '../api/kv.js';

/** Keys that share a prefix up to a separator. */
export interface Folder {
  readonly kind: 'folder';
  readonly prefix: Bytes;
  /** Length of the part of the prefix that the names of its children leave out. */
  readonly base: number;
  /** In the order of the store. */
  children: Node[];
  /** Key from which on the children are not loaded; null: all are. */
  next: Bytes | null;
  isOpen: boolean;
  /** Set while more children are being loaded. */
  loading: Promise<void> | null;
  error: string;
  /** Number of keys; null: not known yet. */
  count: number | null;
}

export interface Leaf {
  readonly kind: 'key';
  readonly key: Bytes;
}

export type Node = Folder | Leaf;

export function newFolder(prefix: Bytes, base = prefix.length): Folder {
  const state = { isOpen: false, loading: null, error: '', count: null };
  return { kind: 'folder', prefix, base, children: [], next: prefix, ...state };
}

export function placeOf(node: Node): Bytes {
  return node.kind === 'folder' ? node.prefix : node.key;
}

/** Prefix of the folder below `parent` that holds this key; null: the key lies in `parent` itself. */
export function folderOf(parent: Folder, key: Bytes, separator: string): Bytes | null {
  // A separator at the beginning belongs to the name, as in /registry.
  const at = key.indexOf(separator, parent.base + 1);
  return at < 0 ? null : key.slice(0, at + separator.length);
}

/** Keys that a page of children asks for, and children after which it stops. */
const KEYS = 300;
const CHILDREN = 150;

/**
 * Loads more children. The store has no folders: their keys are read in order, and after a page that ends within a folder
 * the next one begins behind it.
 */
export async function loadChildren(
  folder: Folder,
  separator: string,
  list: (from: Bytes, end: Bytes, limit: number) => Promise<KeyPage>,
): Promise<void> {
  const end = prefixEnd(folder.prefix);
  const found: Node[] = [];
  let next = folder.next;
  while (next !== null && found.length < CHILDREN) {
    const { keys, more } = await list(next, end, KEYS);
    for (const key of keys) {
      const prefix = folderOf(folder, key, separator);
      const last = found.at(-1);
      if (prefix === null) found.push({ kind: 'key', key });
      else if (last?.kind === 'folder' && last.prefix === prefix) last.count = (last.count ?? 0) + 1;
      else found.push({ ...newFolder(prefix), count: 1 });
    }
    const last = found.at(-1);
    if (!more || last === undefined) next = null;
    else if (last.kind === 'key') next = `${last.key}\0`;
    else {
      last.count = null;
      next = prefixEnd(last.prefix);
      if (next === end) next = null;
    }
  }
  folder.children.push(...found);
  folder.next = next;
}

/** Children beyond these are dropped when others add more; they are loaded again when somebody scrolls there. */
const CHILDREN_MAX = 5000;

/** Adds a new key to the folders that are loaded. */
export function addKey(root: Folder, key: Bytes, separator: string): void {
  for (let folder = root; ; ) {
    if (folder.count !== null) folder.count++;
    if (folder.next !== null && key >= folder.next) return;
    const prefix = folderOf(folder, key, separator);
    const at = indexOf(folder, prefix ?? key);
    const there = folder.children[at];
    if (there !== undefined && placeOf(there) === (prefix ?? key)) {
      if (there.kind === 'key') return;
      folder = there;
      continue;
    }
    const node: Node = prefix === null ? { kind: 'key', key } : { ...newFolder(prefix), count: 1 };
    folder.children.splice(at, 0, node);
    if (folder.children.length > CHILDREN_MAX) {
      const dropped = folder.children.pop();
      if (dropped !== undefined) folder.next = placeOf(dropped);
    }
    return;
  }
}

export function removeKey(root: Folder, key: Bytes, separator: string): void {
  for (let folder = root; ; ) {
    if (folder.count !== null) folder.count = Math.max(0, folder.count - 1);
    const prefix = folderOf(folder, key, separator);
    const at = indexOf(folder, prefix ?? key);
    const there = folder.children[at];
    if (there === undefined || placeOf(there) !== (prefix ?? key)) return;
    if (there.kind === 'key' || there.count === 1) {
      folder.children.splice(at, 1);
      return;
    }
    folder = there;
  }
}

/** Loaded folder in which a key or another folder lies, below the first one. */
export function childFolder(parent: Folder, place: Bytes, separator: string): Folder | null {
  const prefix = folderOf(parent, place, separator);
  const child = prefix === null || prefix === place ? undefined : parent.children[indexOf(parent, prefix)];
  return child?.kind === 'folder' && child.prefix === prefix ? child : null;
}

/** Position of a child, or that at which it would be. */
function indexOf(folder: Folder, place: Bytes): number {
  let low = 0;
  let high = folder.children.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (placeOf(folder.children[middle] as Node) < place) low = middle + 1;
    else high = middle;
  }
  return low;
}
