import type { Group, Ranking } from '../../base/store/usage.js';
import { groupName } from '../../base/store/usage.js';
import { rowBytesBesideValue, valueBytesOfField } from '../../base/wire/key-value.js';
import type { KeyChange } from './keys/histories.js';
import type { Leaf } from './keys/leaf.js';
import type { Keyspace } from './keyspace.js';
import type { Slices } from './slices.js';

/** Keys and old revisions that one slice looks at. */
const SLICE_STEPS = 5000;

export interface UsageQuestion {
  readonly prefix: string;
  readonly depth: number;
  /** The parts of the prefix to count, in order. */
  readonly parts: readonly { readonly begin: string; readonly end: string | null }[];
}

/**
 * Counts keys and their history by prefix, from the index alone. The keys of a group are neighbours, so only one group is open at a time.
 * It counts the state at the revision at which it begins, or at a later one if that is compacted meanwhile.
 * @param current returns the store's content, which a snapshot may replace between two slices
 */
export function* countUsage(current: () => Keyspace, question: UsageQuestion, ranking: Ranking): Slices<number> {
  const count = new UsageCount(current(), question, ranking);
  for (const { begin, end } of question.parts) {
    // The key '' marks jumps of the revision.
    for (
      let key = count.slice(current(), begin || '\0', end);
      key !== undefined;
      key = count.slice(current(), key, end)
    )
      yield;
  }
  count.closeGroup();
  return count.revision;
}

class UsageCount {
  revision: number;
  readonly #question: UsageQuestion;
  readonly #ranking: Ranking;
  #group: Group | null = null;
  #steps = 0;
  /** The key in whose history the last slice has ended, and the revision from which to go on. */
  #paused: { readonly key: string; readonly main: number; readonly created: number; readonly version: number } | null =
    null;

  constructor(space: Keyspace, question: UsageQuestion, ranking: Ranking) {
    this.revision = space.currentRev;
    this.#question = question;
    this.#ranking = ranking;
  }

  /** @returns the key to continue from; undefined at the end */
  slice(space: Keyspace, from: string, end: string | null): string | undefined {
    if (this.revision < space.compactRev) this.revision = space.currentRev;
    const next = space.index.walkChanged(from, end ?? '', 0, SLICE_STEPS, (leaf, at) => this.#visit(space, leaf, at));
    if (next !== undefined) this.#steps = 0;
    return next;
  }

  closeGroup(): void {
    const group = this.#group;
    if (group !== null && group.keys + group.oldRevisions > 0) this.#ranking.add(group);
  }

  #visit(space: Keyspace, leaf: Leaf, at: number): boolean {
    if (this.#steps++ >= SLICE_STEPS) return false;
    const key = leaf.key(at);
    const name = groupName(key, this.#question.prefix.length, this.#question.depth);
    if (name !== this.#group?.name) {
      this.closeGroup();
      this.#group = { name, keys: 0, bytes: 0, oldRevisions: 0, oldBytes: 0 };
    }
    const group = this.#group;
    const lease = space.leases === null || space.leases.attachedCount === 0 ? 0n : space.leases.leaseOf(key);
    const main = leaf.main(at);
    let size = leaf.liveSize(at);
    let besideValue = rowBytesBesideValue(key.length, leaf.created(at), main, leaf.version(at), lease);
    if (leaf.history(at) !== 0 || size === 0 || main > this.revision) {
      const last = this.#countHistory(space, leaf, at, key, lease, group);
      if (last === null) return false;
      if (main > this.revision) ({ size, besideValue } = last);
    }
    if (size === 0) return true;
    group.keys++;
    group.bytes += key.length + valueBytesOfField(size - besideValue);
    return true;
  }

  /**
   * The index lacks the version, the create revision and the lease of an old row, so the length of its value can be off by a few bytes.
   * @returns the key's row at the count's revision, with a size of 0 if there is none; null if the slice has ended first
   */
  #countHistory(space: Keyspace, leaf: Leaf, at: number, key: string, lease: bigint, group: Group) {
    const paused = this.#paused?.key === key ? this.#paused : null;
    const from = Math.max(space.compactRev + 1, paused?.main ?? 0);
    const last = { size: 0, besideValue: 0 };
    let [lastMain, created, version] = [0, 0, 0];
    this.#paused = null;
    space.index.forEachChange(leaf, at, from, ({ main, size, isDelete }: KeyChange) => {
      if (main > this.revision) return false;
      if (this.#steps++ > SLICE_STEPS && main > Math.max(lastMain, from)) {
        this.#paused = { key, main, created, version };
        return false;
      }
      if (main >= from) {
        // A deletion is a revision of its own, which has the key and no value.
        const revisions = Number(last.size > 0) + Number(isDelete);
        group.oldRevisions += revisions;
        group.oldBytes += revisions * key.length + valueBytesOfField(last.size - last.besideValue);
      }
      // The first change is the last one that the slice before has seen.
      if (paused !== null && lastMain === 0) [created, version] = [paused.created, paused.version - 1];
      else if (last.size === 0) [created, version] = [Math.min(main, leaf.created(at) || main), 0];
      lastMain = main;
      last.size = isDelete ? 0 : size;
      last.besideValue = rowBytesBesideValue(key.length, created, main, ++version, lease);
      return true;
    });
    return this.#paused === null ? last : null;
  }
}
