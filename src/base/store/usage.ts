/** The figures of `keelctl usage`. Keys are strings with one character for each byte, so they compare as the store orders them. */

export const USAGE_LIMIT_DEFAULT = 20;
export const USAGE_LIMIT_MAX = 10_000;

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

/** Keeps the largest of the groups that it is given, and the sums of the others. */
export class Ranking {
  readonly total = noUsage();
  /** Bytes of the names that it holds. */
  nameBytes = 0;
  readonly #limit: number;
  /** Up to twice the limit, so that a sort is rare. */
  readonly #kept: Group[] = [];
  /** The last of the largest groups at the last sort, once there are enough. No group after it can be among them. */
  #last: Group | undefined;
  readonly #others = { groups: 0, ...noUsage() };

  constructor(limit: number) {
    this.#limit = limit;
  }

  get largest(): readonly Group[] {
    this.#cut();
    return this.#kept;
  }

  get others(): Readonly<Usage & { groups: number }> {
    this.#cut();
    return this.#others;
  }

  add(group: Group): void {
    addTo(this.total, group);
    if (this.#last !== undefined && largestFirst(group, this.#last) > 0) return this.#addToOthers(group);
    // A slice of a string would keep the whole key in memory.
    this.#kept.push({ ...group, name: Buffer.from(group.name, 'latin1').toString('latin1') });
    this.nameBytes += group.name.length;
    if (this.#kept.length >= 2 * this.#limit) this.#cut();
  }

  #cut(): void {
    for (const group of this.#kept.sort(largestFirst).splice(this.#limit)) {
      this.nameBytes -= group.name.length;
      this.#addToOthers(group);
    }
    this.#last = this.#kept[this.#limit - 1];
  }

  #addToOthers(group: Group): void {
    addTo(this.#others, group);
    this.#others.groups++;
  }
}

function largestFirst(a: Group, b: Group): number {
  return b.bytes + b.oldBytes - a.bytes - a.oldBytes || (a.name < b.name ? -1 : 1);
}

function addTo(sum: Usage, { keys, bytes, oldRevisions, oldBytes }: Usage): void {
  sum.keys += keys;
  sum.bytes += bytes;
  sum.oldRevisions += oldRevisions;
  sum.oldBytes += oldBytes;
}
