import type { Bytes } from '../api/bytes.js';
import { prefixEnd } from '../api/bytes.js';
import type { KeyPage } from '../api/kv.js';

/** Keys that share a prefix up to a separator. */
export interface PrefixNode {
  readonly kind: 'prefix';
  readonly prefix: Bytes;
  readonly separator: string;
  /** Length of the part of the prefix that the names of its children leave out. */
  readonly base: number;
  /** In the order of the store. */
  readonly children: Node[];
  /** Key from which on the children are not loaded; null: all are. */
  next: Bytes | null;
  /** Number of keys; null: not known yet. */
  count: number | null;
}

interface Leaf {
  readonly kind: 'key';
  readonly key: Bytes;
}

type Node = PrefixNode | Leaf;

export interface TreeRow {
  /** A row of the kind 'rest' stands for the children of a prefix that are not loaded yet. */
  readonly kind: 'key' | 'prefix' | 'rest';
  /** The key or the prefix. */
  readonly place: Bytes;
  /** Part of the place that the prefixes above do not show. */
  readonly name: Bytes;
  readonly depth: number;
  readonly isOpen: boolean;
  /** For a prefix, the number of its keys if it is known. For a rest, the number of children that are loaded. */
  readonly count: number | null;
}

/** Separators by preference. A store that has none of the first in its keys is cut at the next. */
export const SEPARATORS = ['/', ':', '.'];

export function separatorOf(keys: readonly Bytes[]): string {
  return SEPARATORS.find((one) => keys.some((key) => key.includes(one))) ?? '/';
}

export function newPrefixNode(prefix: Bytes, separator: string, count: number | null = null): PrefixNode {
  // A separator at the beginning belongs to the name, as in /registry.
  const at = prefix.lastIndexOf(separator);
  const base = at <= 0 ? 0 : at + separator.length;
  return { kind: 'prefix', prefix, separator, base, children: [], next: prefix, count };
}

function placeOf(node: Node): Bytes {
  return node.kind === 'prefix' ? node.prefix : node.key;
}

/** Makes the child of `parent` for a key: the key itself, or a prefix that holds only this key. */
function childFor({ separator, base }: PrefixNode, key: Bytes): Node {
  const at = key.indexOf(separator, base + 1);
  return at < 0 ? { kind: 'key', key } : newPrefixNode(key.slice(0, at + separator.length), separator, 1);
}

/** Adds the keys from `branch.next` on. After a page that ends within a prefix, the next page begins behind that prefix. */
export function addPage(branch: PrefixNode, { keys, more }: KeyPage): void {
  let last: Node | undefined;
  for (const key of keys) {
    if (last?.kind === 'prefix' && key.startsWith(last.prefix)) last.count = (last.count ?? 0) + 1;
    else {
      last = childFor(branch, key);
      branch.children.push(last);
    }
  }
  if (!more || last === undefined) branch.next = null;
  else if (last.kind === 'key') branch.next = `${last.key}\0`;
  else {
    last.count = null;
    const next = prefixEnd(last.prefix);
    branch.next = next === prefixEnd(branch.prefix) ? null : next;
  }
}

/** Children beyond these are dropped when others add more; they are loaded again when somebody scrolls there. */
export const CHILDREN_MAX = 5000;

/** Lists the loaded prefixes that a key or a prefix begins with, the root first. */
export function pathTo(root: PrefixNode, place: Bytes): PrefixNode[] {
  const path = [root];
  for (let branch = root; ; ) {
    const child = branch.children[indexOf(branch, placeOf(childFor(branch, place)))];
    if (child?.kind !== 'prefix' || !place.startsWith(child.prefix)) return path;
    path.push(child);
    branch = child;
  }
}

export function findPrefix(root: PrefixNode, prefix: Bytes): PrefixNode | undefined {
  return pathTo(root, prefix).find((node) => node.prefix === prefix);
}

/** Adds a key that did not exist to the prefixes that are loaded. */
export function addKey(root: PrefixNode, key: Bytes): void {
  const path = pathTo(root, key);
  for (const node of path) if (node.count !== null) node.count++;
  const branch = path.at(-1) ?? root;
  if (branch.next !== null && key >= branch.next) return;
  const child = childFor(branch, key);
  branch.children.splice(indexOf(branch, placeOf(child)), 0, child);
  const dropped = branch.children.length > CHILDREN_MAX ? branch.children.pop() : undefined;
  if (dropped !== undefined) branch.next = placeOf(dropped);
}

/** Removes a key that existed. The prefixes between it and the root must have counts, which tell when they are empty. */
export function removeKey(root: PrefixNode, key: Bytes): void {
  const path = pathTo(root, key);
  for (const node of path) if (node.count !== null) node.count--;
  const branch = path.findLast(({ count }) => count !== 0) ?? root;
  const place = placeOf(childFor(branch, key));
  const at = indexOf(branch, place);
  const child = branch.children[at];
  if (child !== undefined && placeOf(child) === place) branch.children.splice(at, 1);
}

export function rowsOf(branch: PrefixNode, opened: ReadonlySet<Bytes>, depth = 0, rows: TreeRow[] = []): TreeRow[] {
  for (const node of branch.children) {
    const place = placeOf(node);
    const isOpen = node.kind === 'prefix' && opened.has(place);
    const count = node.kind === 'prefix' ? node.count : null;
    rows.push({ kind: node.kind, place, name: place.slice(branch.base), depth, isOpen, count });
    if (isOpen) rowsOf(node, opened, depth + 1, rows);
  }
  const { prefix, next, children } = branch;
  if (next !== null) rows.push({ kind: 'rest', place: prefix, name: '', depth, isOpen: false, count: children.length });
  return rows;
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
