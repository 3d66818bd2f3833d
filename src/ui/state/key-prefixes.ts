import type { Bytes } from '../api/bytes.js';
import { prefixEnd } from '../api/bytes.js';
import type { KeyPage } from '../api/kv.js';

/** Keys that share a prefix up to a separator. */
export interface PrefixNode {
  readonly kind: 'prefix';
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

export type Node = PrefixNode | Leaf;

export function newPrefixNode(prefix: Bytes, base = prefix.length): PrefixNode {
  const state = { isOpen: false, loading: null, error: '', count: null };
  return { kind: 'prefix', prefix, base, children: [], next: prefix, ...state };
}

export function placeOf(node: Node): Bytes {
  return node.kind === 'prefix' ? node.prefix : node.key;
}

/** Prefix below `parent` that holds this key; null: the key lies in `parent` itself. */
export function childPrefixOf(parent: PrefixNode, key: Bytes, separator: string): Bytes | null {
  // A separator at the beginning belongs to the name, as in /registry.
  const at = key.indexOf(separator, parent.base + 1);
  return at < 0 ? null : key.slice(0, at + separator.length);
}

/** Keys that a page of children asks for, and children after which it stops. */
const KEYS = 300;
const CHILDREN = 150;

/**
 * Loads more children. The store has no tree: keys are read in order, and after a page that ends within a prefix
 * the next one begins behind it.
 */
export async function loadChildren(
  branch: PrefixNode,
  separator: string,
  list: (from: Bytes, end: Bytes, limit: number) => Promise<KeyPage>,
): Promise<void> {
  const end = prefixEnd(branch.prefix);
  const found: Node[] = [];
  let next = branch.next;
  while (next !== null && found.length < CHILDREN) {
    const { keys, more } = await list(next, end, KEYS);
    for (const key of keys) {
      const prefix = childPrefixOf(branch, key, separator);
      const last = found.at(-1);
      if (prefix === null) found.push({ kind: 'key', key });
      else if (last?.kind === 'prefix' && last.prefix === prefix) last.count = (last.count ?? 0) + 1;
      else found.push({ ...newPrefixNode(prefix), count: 1 });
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
  branch.children.push(...found);
  branch.next = next;
}

/** Children beyond these are dropped when others add more; they are loaded again when somebody scrolls there. */
const CHILDREN_MAX = 5000;

/** Adds a new key to the prefixes that are loaded. */
export function addKey(root: PrefixNode, key: Bytes, separator: string): void {
  for (let branch = root; ; ) {
    if (branch.count !== null) branch.count++;
    if (branch.next !== null && key >= branch.next) return;
    const prefix = childPrefixOf(branch, key, separator);
    const at = indexOf(branch, prefix ?? key);
    const there = branch.children[at];
    if (there !== undefined && placeOf(there) === (prefix ?? key)) {
      if (there.kind === 'key') return;
      branch = there;
      continue;
    }
    const node: Node = prefix === null ? { kind: 'key', key } : { ...newPrefixNode(prefix), count: 1 };
    branch.children.splice(at, 0, node);
    if (branch.children.length > CHILDREN_MAX) {
      const dropped = branch.children.pop();
      if (dropped !== undefined) branch.next = placeOf(dropped);
    }
    return;
  }
}

export function removeKey(root: PrefixNode, key: Bytes, separator: string): void {
  for (let branch = root; ; ) {
    if (branch.count !== null) branch.count = Math.max(0, branch.count - 1);
    const prefix = childPrefixOf(branch, key, separator);
    const at = indexOf(branch, prefix ?? key);
    const there = branch.children[at];
    if (there === undefined || placeOf(there) !== (prefix ?? key)) return;
    if (there.kind === 'key' || there.count === 1) {
      branch.children.splice(at, 1);
      return;
    }
    branch = there;
  }
}

/** Loaded prefix in which a key or another prefix lies, below the first one. */
export function childPrefixNode(parent: PrefixNode, place: Bytes, separator: string): PrefixNode | null {
  const prefix = childPrefixOf(parent, place, separator);
  const child = prefix === null || prefix === place ? undefined : parent.children[indexOf(parent, prefix)];
  return child?.kind === 'prefix' && child.prefix === prefix ? child : null;
}

/** Position of a child, or that at which it would be. */
function indexOf(branch: PrefixNode, place: Bytes): number {
  let low = 0;
  let high = branch.children.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (placeOf(branch.children[middle] as Node) < place) low = middle + 1;
    else high = middle;
  }
  return low;
}
