import { effect, signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { ApiError, needsLogin } from '../api/call.js';
import { countKeys, listKeys } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import type { Leaf, PrefixNode } from './key-prefixes.js';
import { addKey, childPrefixNode, loadChildren, newPrefixNode, removeKey } from './key-prefixes.js';
import { search, selection } from './place.js';

export interface TreeRow {
  readonly node: PrefixNode | Leaf;
  /** Part of the key that the prefixes above do not show. */
  readonly name: Bytes;
  readonly depth: number;
  /** Whether the row stands for the children that are not loaded yet. */
  readonly isRest: boolean;
}

export const rows = signal<readonly TreeRow[]>([]);
export const root = signal<PrefixNode>(newPrefixNode(''));

/** Separators by preference. A store that has none of the first in its keys is cut at the next. */
const SEPARATORS = ['/', ':', '.'];
let separator = '/';

/** Shows the keys below the searched prefix, anew for each. */
export function followSearch(): void {
  effect(() => {
    const prefix = search.value;
    const branch = newPrefixNode(prefix, startOfName(prefix));
    branch.isOpen = true;
    root.value = branch;
    if (!needsLogin.value) void load(branch);
  });
}

/** Reads the keys anew, after changes that were missed. */
export function reloadTree(): void {
  const { prefix, base, loading } = root.value;
  if (loading !== null) return;
  root.value = { ...newPrefixNode(prefix, base), isOpen: true };
  void load(root.value);
}

/** Opens the prefixes that lead to the selection, as far as they are loaded. */
export function followSelection(): void {
  effect(() => {
    if (!needsLogin.value) void reveal(root.value, selection.value.bytes);
  });
}

async function reveal(from: PrefixNode, place: Bytes): Promise<void> {
  for (let branch: PrefixNode | null = from; branch !== null; ) {
    if (branch.children.length === 0) await load(branch);
    branch = childPrefixNode(branch, place, separator);
    if (branch !== null && !branch.isOpen) open(branch);
  }
}

/** Position behind the last separator, unless that begins the first name. */
function startOfName(prefix: Bytes): number {
  const at = prefix.lastIndexOf(separator);
  return at <= 0 ? 0 : at + separator.length;
}

export function load(branch: PrefixNode): Promise<void> {
  if (branch.next === null) return Promise.resolve();
  branch.loading ??= loadMore(branch);
  return branch.loading;
}

async function loadMore(branch: PrefixNode): Promise<void> {
  branch.error = '';
  show();
  const isFirst = branch === root.value && branch.children.length === 0;
  try {
    if (isFirst && branch.prefix === '') await chooseSeparator();
    await loadChildren(branch, separator, listKeys);
  } catch (err) {
    branch.error = err instanceof ApiError ? err.message : String(err);
  }
  branch.loading = null;
  const [only] = branch.children;
  if (branch.next === null && branch.children.length === 1 && only?.kind === 'prefix') open(only);
  show();
}

async function chooseSeparator(): Promise<void> {
  const { keys } = await listKeys('', '\0', 100);
  separator = SEPARATORS.find((one) => keys.some((key) => key.includes(one))) ?? '/';
}

export function open(branch: PrefixNode): void {
  branch.isOpen = true;
  if (branch.children.length === 0) void load(branch);
  show();
}

export function collapse(branch: PrefixNode): void {
  branch.isOpen = false;
  show();
}

const counting = new Set<PrefixNode>();

/** Asks for the size of a prefix that is on the screen. */
export function count(branch: PrefixNode): void {
  if (branch.count !== null || counting.has(branch) || counting.size >= COUNTS_MAX) return;
  counting.add(branch);
  countKeys(branch.prefix)
    .then(({ keys }) => {
      branch.count = keys;
    })
    .catch(() => {
      // The row stays without a number.
    })
    .finally(() => {
      counting.delete(branch);
      show();
    });
}

const COUNTS_MAX = 4;

export function applyToTree(changes: readonly Change[]): void {
  const branch = root.value;
  for (const { type, entry } of changes) {
    if (type === 'delete') removeKey(branch, entry.key, separator);
    else if (entry.version === 1) addKey(branch, entry.key, separator);
    else continue;
  }
  if (changes.some(({ type, entry }) => type === 'delete' || entry.version === 1)) show();
}

let scheduled = false;

/** Publishes the rows before the next frame. */
function show(): void {
  if (scheduled) return;
  scheduled = true;
  requestAnimationFrame(() => {
    scheduled = false;
    const found: TreeRow[] = [];
    collect(root.value, 0, found);
    rows.value = found;
  });
}

function collect(branch: PrefixNode, depth: number, into: TreeRow[]): void {
  for (const node of branch.children) {
    const place = node.kind === 'prefix' ? node.prefix : node.key;
    into.push({ node, name: place.slice(branch.base), depth, isRest: false });
    if (node.kind === 'prefix' && node.isOpen) collect(node, depth + 1, into);
  }
  // The tree itself explains an error that leaves it empty.
  if (depth === 0 && into.length === 0 && branch.error !== '') return;
  if (branch.next !== null || branch.error !== '') into.push({ node: branch, name: '', depth, isRest: true });
}
