import type { Group } from '../../../base/store/usage.js';
import { noUsage } from '../../../base/store/usage.js';
import { TextMap } from '../../../base/util/collections/text-map.js';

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
