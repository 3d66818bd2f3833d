import type { Bytes } from '../api/bytes.js';
import { prefixEnd } from '../api/bytes.js';
import type { Entry } from '../api/kv.js';
import { countKeys, getKey, listKeys, newestKeys } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import type { ChangeRow } from './change-log.js';
import { rowOf } from './change-log.js';
import type { PrefixNode } from './key-prefixes.js';
import {
  addKey,
  addPage,
  CHILDREN_MAX,
  findPrefix,
  newPrefixNode,
  pathTo,
  removeKey,
  separatorOf,
} from './key-prefixes.js';

/** What the views ask for. It outlives a snapshot, so the next one loads the same. */
export class Wanted {
  readonly opened = new Set<Bytes>();
  /** How many children each prefix should have loaded. */
  readonly children = new Map<Bytes, number>();
  /** The prefixes whose counts are shown, and the keys whose values are, each with the number of views that show it. */
  readonly counts = new Map<Bytes, number>();
  readonly keys = new Map<Bytes, number>();
  /** The prefix whose changes are listed. */
  changesBelow: Bytes | null = null;
}

/** Keys that one read lists. */
export const PAGE_KEYS = 300;
/** Reads at a time. A browser opens six connections to an address. */
const READS_MAX = 3;
/** Keys that the store may sort by their revisions. In larger prefixes only the changes of the watch are shown. */
const SORTED_MAX = 10_000;
const LAST_WRITES = 100;

/**
 * The loaded part of a range of keys, at one revision. Every read names that revision, and only `advance` changes it.
 * The caller waits for each step before it starts the next, so no response can overtake a change.
 */
export class KeySnapshot {
  revision: number;
  /** Null if the range is a single key. */
  root: PrefixNode | null = null;
  /** Null stands for a key that does not exist. */
  readonly entries = new Map<Bytes, Entry | null>();
  lastWrites: { readonly prefix: Bytes; readonly rows: readonly ChangeRow[] } | null = null;
  readonly #wanted: Wanted;
  readonly #pageKeys: number;

  constructor(revision: number, wanted: Wanted, pageKeys: number) {
    this.revision = revision;
    this.#wanted = wanted;
    this.#pageKeys = pageKeys;
  }

  /** Loads as much of the tree as `before` had, so that the user keeps the place. Only the whole store chooses a separator. */
  async loadTree(prefix: Bytes, separator: string, before: PrefixNode | null): Promise<void> {
    const page = await listKeys(prefix, prefixEnd(prefix), this.#pageKeys, this.revision);
    this.root = newPrefixNode(prefix, prefix === '' ? separatorOf(page.keys) : separator);
    addPage(this.root, page);
    await this.#loadLike(this.root, before);
  }

  async #loadLike(branch: PrefixNode, before: PrefixNode | null): Promise<void> {
    const had = (before && findPrefix(before, branch.prefix))?.children.length ?? 0;
    const wanted = Math.max(1, Math.min(had, CHILDREN_MAX));
    while (branch.next !== null && branch.children.length < wanted) await this.#loadPage(branch);
    if (had === 0) this.#openOnlyChild(branch);
    for (const child of branch.children) {
      if (child.kind === 'prefix' && this.#wanted.opened.has(child.prefix)) await this.#loadLike(child, before);
    }
  }

  async #loadPage(branch: PrefixNode): Promise<void> {
    if (branch.next === null) return;
    addPage(branch, await listKeys(branch.next, prefixEnd(branch.prefix), this.#pageKeys, this.revision));
  }

  #openOnlyChild({ next, children }: PrefixNode): void {
    const [only] = children;
    if (next === null && children.length === 1 && only?.kind === 'prefix') this.#wanted.opened.add(only.prefix);
  }

  /** Takes one step towards what the views want, the most urgent first. @returns false if nothing is missing */
  async loadMore(): Promise<boolean> {
    if (await this.loadEntries()) return true;
    const loaded = [await this.#loadChildren(), await this.#loadCounts()];
    return loaded.includes(true) || (await this.#loadLastWrites());
  }

  /** @returns false if no value is missing */
  async loadEntries(): Promise<boolean> {
    const { keys } = this.#wanted;
    for (const key of this.entries.keys()) if (!keys.has(key)) this.entries.delete(key);
    const missing = [...keys.keys()].filter((key) => !this.entries.has(key)).slice(0, READS_MAX);
    await Promise.all(missing.map(async (key) => this.entries.set(key, await getKey(key, this.revision))));
    return missing.length > 0;
  }

  async #loadChildren(): Promise<boolean> {
    for (const [prefix, wanted] of this.#wanted.children) {
      const branch = this.root && findPrefix(this.root, prefix);
      if (branch && branch.next !== null && branch.children.length < wanted) {
        await this.#loadPage(branch);
        this.#openOnlyChild(branch);
        return true;
      }
      this.#wanted.children.delete(prefix);
    }
    return false;
  }

  async #loadCounts(): Promise<boolean> {
    const nodes = [...this.#wanted.counts.keys()].flatMap(
      (prefix) => (this.root && findPrefix(this.root, prefix)) ?? [],
    );
    const missing = nodes.filter(({ count }) => count === null).slice(0, READS_MAX);
    await Promise.all(missing.map((node) => this.#count(node)));
    return missing.length > 0;
  }

  async #count(node: PrefixNode): Promise<void> {
    node.count ??= (await countKeys(node.prefix, this.revision)).keys;
  }

  async #loadLastWrites(): Promise<boolean> {
    const prefix = this.#wanted.changesBelow;
    if (prefix === null || prefix === this.lastWrites?.prefix) return false;
    const { keys } = await countKeys(prefix, this.revision);
    // Large values can make the sort time out or exceed a limit of the store. The list does without it then.
    const entries =
      keys > SORTED_MAX
        ? []
        : await newestKeys(prefix, LAST_WRITES, this.revision).catch((err: Error) => {
            if (!/compacted/.test(err.message)) return [];
            throw err;
          });
    this.lastWrites = { prefix, rows: entries.map((entry) => rowOf({ type: 'put', entry })) };
    return true;
  }

  /** Applies the changes that follow the snapshot's revision, all in one turn. It skips those that it has already. */
  async advance(changes: readonly Change[]): Promise<void> {
    const { root } = this;
    const later = changes.filter(({ entry }) => entry.modRevision > this.revision);
    const shrinking = later.flatMap(({ type, entry }) =>
      root && type === 'delete' ? pathTo(root, entry.key).slice(1) : [],
    );
    for (const node of new Set(shrinking)) if (node.count === null) await this.#count(node);
    for (const { type, entry } of later) {
      if (root && type === 'delete') removeKey(root, entry.key);
      else if (root && entry.version === 1) addKey(root, entry.key);
      if (this.entries.has(entry.key)) this.entries.set(entry.key, type === 'delete' ? null : entry);
      this.revision = entry.modRevision;
    }
  }
}
