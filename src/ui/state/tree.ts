import { effect, signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { ApiError, needsLogin } from '../api/call.js';
import { countKeys, listKeys } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import type { Folder, Leaf } from './key-prefixes.js';
import { addKey, childFolder, loadChildren, newFolder, removeKey } from './key-prefixes.js';
import { search, selection } from './place.js';

export interface TreeRow {
  readonly node: Folder | Leaf;
  /** Part of the key that the folders above do not show. */
  readonly name: Bytes;
  readonly depth: number;
  /** Whether the row stands for the children that are not loaded yet. */
  readonly isRest: boolean;
}

export const rows = signal<readonly TreeRow[]>([]);
export const root = signal<Folder>(newFolder(''));

/** Separators by preference. A store that has none of the first in its keys is cut at the next. */
const SEPARATORS = ['/', ':', '.'];
let separator = '/';

/** Shows the keys below the searched prefix, anew for each. */
export function followSearch(): void {
  effect(() => {
    const prefix = search.value;
    const folder = newFolder(prefix, startOfName(prefix));
    folder.isOpen = true;
    root.value = folder;
    if (!needsLogin.value) void load(folder);
  });
}

/** Reads the keys anew, after changes that were missed. */
export function reloadTree(): void {
  const { prefix, base, loading } = root.value;
  if (loading !== null) return;
  root.value = { ...newFolder(prefix, base), isOpen: true };
  void load(root.value);
}

/** Opens the folders that lead to the selection, as far as they are loaded. */
export function followSelection(): void {
  effect(() => {
    if (!needsLogin.value) void reveal(root.value, selection.value.bytes);
  });
}

async function reveal(from: Folder, place: Bytes): Promise<void> {
  for (let folder: Folder | null = from; folder !== null; ) {
    if (folder.children.length === 0) await load(folder);
    folder = childFolder(folder, place, separator);
    if (folder !== null && !folder.isOpen) open(folder);
  }
}

/** Position behind the last separator, unless that begins the first name. */
function startOfName(prefix: Bytes): number {
  const at = prefix.lastIndexOf(separator);
  return at <= 0 ? 0 : at + separator.length;
}

export function load(folder: Folder): Promise<void> {
  if (folder.next === null) return Promise.resolve();
  folder.loading ??= loadMore(folder);
  return folder.loading;
}

async function loadMore(folder: Folder): Promise<void> {
  folder.error = '';
  show();
  const isFirst = folder === root.value && folder.children.length === 0;
  try {
    if (isFirst && folder.prefix === '') await chooseSeparator();
    await loadChildren(folder, separator, listKeys);
  } catch (err) {
    folder.error = err instanceof ApiError ? err.message : String(err);
  }
  folder.loading = null;
  const [only] = folder.children;
  if (folder.next === null && folder.children.length === 1 && only?.kind === 'folder') open(only);
  show();
}

async function chooseSeparator(): Promise<void> {
  const { keys } = await listKeys('', '\0', 100);
  separator = SEPARATORS.find((one) => keys.some((key) => key.includes(one))) ?? '/';
}

export function open(folder: Folder): void {
  folder.isOpen = true;
  if (folder.children.length === 0) void load(folder);
  show();
}

export function shut(folder: Folder): void {
  folder.isOpen = false;
  show();
}

const counting = new Set<Folder>();

/** Asks for the size of a folder that is on the screen. */
export function count(folder: Folder): void {
  if (folder.count !== null || counting.has(folder) || counting.size >= COUNTS_MAX) return;
  counting.add(folder);
  countKeys(folder.prefix)
    .then(({ keys }) => {
      folder.count = keys;
    })
    .catch(() => {
      // The row stays without a number.
    })
    .finally(() => {
      counting.delete(folder);
      show();
    });
}

const COUNTS_MAX = 4;

export function applyToTree(changes: readonly Change[]): void {
  const folder = root.value;
  for (const { type, entry } of changes) {
    if (type === 'delete') removeKey(folder, entry.key, separator);
    else if (entry.version === 1) addKey(folder, entry.key, separator);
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

function collect(folder: Folder, depth: number, into: TreeRow[]): void {
  for (const node of folder.children) {
    const place = node.kind === 'folder' ? node.prefix : node.key;
    into.push({ node, name: place.slice(folder.base), depth, isRest: false });
    if (node.kind === 'folder' && node.isOpen) collect(node, depth + 1, into);
  }
  // The tree itself explains an error that leaves it empty.
  if (depth === 0 && into.length === 0 && folder.error !== '') return;
  if (folder.next !== null || folder.error !== '') into.push({ node: folder, name: '', depth, isRest: true });
}
