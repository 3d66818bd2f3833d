/** Keys are strings with one character for each byte, so they compare as the store orders them. */

import { TextMap } from '../../../base/util/collections/text-map.js';

export interface Usage {
  keys: number;
  /** Of keys and values. */
  bytes: number;
  /** Overwritten values and deletions that the store keeps until a compaction. */
  oldRevisions: number;
  oldBytes: number;
}

export interface Group extends Usage {
  /** A prefix, or a whole key that has too few slashes for one. */
  readonly name: string;
}

export function noUsage(): Usage {
  return { keys: 0, bytes: 0, oldRevisions: 0, oldBytes: 0 };
}

/** Cuts a key after the `depth`th slash behind the prefix. A slash right behind the prefix does not count. */
export function groupName(key: string, prefixLength: number, depth: number): string {
  let slash = prefixLength;
  for (let left = depth; left > 0; left--) {
    slash = key.indexOf('/', slash + 1);
    if (slash < 0) return key;
  }
  return key.slice(0, slash + 1);
}

/** Memory of a group beside its name, in bytes. */
const GROUP_BYTES = 200;

/**
 * Counts the groups of a stretch of the keys. History comes in no order of keys, so every group of the stretch has to be in
 * memory. When they outgrow the budget, the stretch is cut short, and the groups behind its new end are left for the next one.
 */
export class Stretch {
  /** First group behind the stretch; null while it reaches to the last key. */
  end: string | null = null;
  readonly groups = new TextMap<Group>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns the group to count in; null if it lies behind the stretch. */
  groupOf(name: string): Group | null {
    if (this.end !== null && name >= this.end) return null;
    const known = this.groups.get(name);
    if (known !== undefined) return known;
    // A slice of a string would keep the whole key in memory.
    const group = { name: Buffer.from(name, 'latin1').toString('latin1'), ...noUsage() };
    this.groups.set(group.name, group);
    this.#bytes += GROUP_BYTES + name.length;
    if (this.#bytes > this.#bytesMax) this.#cut();
    return group;
  }

  /** Frees a quarter of the budget, and keeps at least one group. */
  #cut(): void {
    const names = [...this.groups.keys()].sort();
    while (names.length > 1 && this.#bytes > 0.75 * this.#bytesMax) {
      this.end = names.pop() as string;
      this.groups.delete(this.end);
      this.#bytes -= GROUP_BYTES + this.end.length;
    }
  }
}

/** Keeps the largest of the groups that it is given, and the sums of the others. */
export class Ranking {
  largest: Group[] = [];
  readonly others = { groups: 0, ...noUsage() };
  readonly total = noUsage();
  readonly #limit: number;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(groups: Iterable<Group>): void {
    const all = [...this.largest];
    for (const group of groups) {
      addTo(this.total, group);
      all.push(group);
    }
    all.sort((a, b) => b.bytes + b.oldBytes - a.bytes - a.oldBytes || (a.name < b.name ? -1 : 1));
    for (const group of all.splice(this.#limit)) {
      addTo(this.others, group);
      this.others.groups++;
    }
    this.largest = all;
  }
}

function addTo(sum: Usage, { keys, bytes, oldRevisions, oldBytes }: Usage): void {
  sum.keys += keys;
  sum.bytes += bytes;
  sum.oldRevisions += oldRevisions;
  sum.oldBytes += oldBytes;
}
