import { computed, effect, signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { preview } from '../api/bytes.js';
import { ApiError, needsLogin } from '../api/call.js';
import type { Entry } from '../api/kv.js';
import { countKeys, newestKeys } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import { Watch } from '../api/watch.js';
import { search, selection } from './place.js';
import { applyToTree, reloadTree } from './tree.js';
import { isVisible } from './while-visible.js';

/** Change without its value, so that a thousand of them take little memory. */
export interface ChangeRow {
  readonly type: 'put' | 'delete';
  readonly isNew: boolean;
  readonly key: Bytes;
  readonly preview: string;
  readonly bytes: number;
  readonly revision: number;
  /** ms; 0: before this page looked. */
  readonly at: number;
}

const ROWS_MAX = 1000;
const OLDER = 100;
const PREVIEW = 160;
/** Changes reach the screen together, at most this often, ms. */
const FLUSH_MS = 250;

/** Changes that the watch brought, newest first. */
const live = signal<readonly ChangeRow[]>([]);
/** Last writes below the selected prefix, which the watch may not have reached. */
const older = signal<readonly ChangeRow[]>([]);
export const state = signal<'connecting' | 'live' | 'waiting'>('connecting');
export const error = signal('');
export const isPaused = signal(false);
/** Whether the list shows the deletions of the whole history instead of the last changes. */
export const showsDeletions = signal(false);
/** Newest change of the selected key. */
export const changeOfKey = signal<Change | null>(null);
/** Each listener gets all changes that the watch brings. */
export const changeListeners = new Set<(changes: readonly Change[]) => void>();
/** How often the watch has missed changes. */
export const gaps = signal(0);

export const shownChanges = computed<readonly ChangeRow[]>(() => {
  const { kind, bytes } = selection.value;
  if (kind === 'key') return [];
  const fresh = live.value.filter((row) => row.key.startsWith(bytes));
  const seen = new Set(fresh.map((row) => `${row.revision} ${row.key}`));
  return [...fresh, ...older.value.filter((row) => !seen.has(`${row.revision} ${row.key}`))];
});

export function followChanges(): void {
  let watch: Watch | null = null;
  effect(() => {
    const prefix = search.value;
    // A browser opens six connections to an address: tabs that nobody sees must not keep them.
    if (needsLogin.value || !isVisible.value) return;
    if (watch?.prefix !== prefix) {
      live.value = [];
      waiting = [];
      watch = new Watch(prefix, { onGap, onChanges, onState });
    }
    onState('connecting', '');
    const end = new AbortController();
    void watch.run(end.signal);
    return () => end.abort();
  });
  effect(() => {
    const { kind, bytes } = selection.value;
    if (kind === 'below' && !needsLogin.value) void loadOlder(bytes);
  });
}

/** Keys that the store may sort by their revisions. In larger prefixes only the changes of the watch are shown. */
const SORTED_MAX = 10_000;

async function loadOlder(prefix: Bytes): Promise<void> {
  older.value = [];
  try {
    const { keys } = await countKeys(prefix);
    const entries = keys > SORTED_MAX ? [] : await newestKeys(prefix, OLDER);
    const now = selection.value;
    if (now.kind === 'below' && now.bytes === prefix) older.value = entries.map((entry) => rowOf('put', entry, 0));
  } catch (err) {
    if (!needsLogin.value) error.value = err instanceof ApiError ? err.message : String(err);
  }
}

function onGap(): void {
  live.value = [];
  waiting = [];
  gaps.value++;
  reloadTree();
}

function onState(now: typeof state.value, reason: string): void {
  state.value = now;
  error.value = reason;
}

let waiting: ChangeRow[] = [];
let timer = 0;

function onChanges(changes: readonly Change[]): void {
  applyToTree(changes.filter(({ at }) => at > 0));
  for (const listener of changeListeners) listener(changes);
  const { kind, bytes } = selection.value;
  const own = kind === 'key' ? changes.findLast(({ entry }) => entry.key === bytes) : undefined;
  if (own !== undefined) changeOfKey.value = own;
  for (const { type, entry, at } of changes) waiting.push(rowOf(type, entry, at));
  if (waiting.length > ROWS_MAX) waiting = waiting.slice(-ROWS_MAX);
  if (timer === 0) timer = setTimeout(flush, FLUSH_MS);
}

function flush(): void {
  timer = 0;
  if (isPaused.value) return;
  const rows = waiting.reverse();
  waiting = [];
  live.value = [...rows, ...live.value].slice(0, ROWS_MAX);
}

export function pause(paused: boolean): void {
  isPaused.value = paused;
  if (!paused) flush();
}

function rowOf(type: 'put' | 'delete', entry: Entry, at: number): ChangeRow {
  return {
    type,
    isNew: entry.version === 1,
    key: entry.key,
    preview: preview(entry.value, PREVIEW),
    bytes: entry.value.length,
    revision: entry.modRevision,
    at,
  };
}
