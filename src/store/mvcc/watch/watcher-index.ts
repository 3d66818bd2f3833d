import { TextMap } from '../../../base/util/collections/text-map.js';
import { IntervalTree } from './interval-tree.js';
import type { Watcher } from './watcher.js';

/** Finds watchers by key. Watchers of a single key are in a Map, and watchers of a range in an interval tree. */
export class WatcherIndex<T extends Pick<Watcher, 'key' | 'end'> = Watcher> {
  readonly #keys = new TextMap<Set<T>>();
  readonly #ranges = new IntervalTree<T>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(watcher: T): void {
    this.#size++;
    if (watcher.end !== undefined) {
      this.#ranges.add(watcher.key, watcher.end, watcher);
      return;
    }
    const watchers = this.#keys.get(watcher.key);
    if (watchers === undefined) this.#keys.set(watcher.key, new Set([watcher]));
    else watchers.add(watcher);
  }

  delete(watcher: T): void {
    this.#size--;
    if (watcher.end !== undefined) {
      this.#ranges.delete(watcher.key, watcher.end, watcher);
      return;
    }
    const watchers = this.#keys.get(watcher.key);
    if (watchers === undefined) return;
    watchers.delete(watcher);
    if (watchers.size === 0) this.#keys.delete(watcher.key);
  }

  has(key: string): boolean {
    return this.#ranges.covers(key) || (this.#keys.size > 0 && this.#keys.has(key));
  }

  /** Adds the watchers of `key` to `out`. */
  match(key: string, out: T[]): void {
    const watchers = this.#keys.get(key);
    if (watchers !== undefined) for (const watcher of watchers) out.push(watcher);
    if (this.#ranges.size > 0) this.#ranges.stab(key, out);
  }
}
