import { majority } from '../../../base/util/majority.js';

/** Hash of the replicated state after the entry at `index`. */
export type HashPoint = readonly [index: number, hash: number];

/** The points of each member that has responded. */
export type Trails = ReadonlyMap<bigint, readonly HashPoint[]>;

const PER_LEVEL = 64;
/** Spacing of a level's points, relative to the level below. */
const STEP = 64;
const LEVELS = 3;

/** The last points at the multiples of one spacing. It allocates nothing, since each applied entry adds a point. */
class Level {
  readonly #apart: number;
  /** 0 marks a free slot. */
  readonly #indexes = new Float64Array(PER_LEVEL);
  readonly #hashes = new Uint32Array(PER_LEVEL);

  constructor(apart: number) {
    this.#apart = apart;
  }

  /** @returns whether the index belongs to this level */
  note(index: number, hash: number): boolean {
    if (index % this.#apart !== 0) return false;
    const slot = (index / this.#apart) % PER_LEVEL;
    this.#indexes[slot] = index;
    this.#hashes[slot] = hash;
    return true;
  }

  points(): HashPoint[] {
    const points: HashPoint[] = [];
    for (let slot = 0; slot < PER_LEVEL; slot++) {
      const index = this.#indexes[slot]!;
      if (index > 0) points.push([index, this.#hashes[slot]!]);
    }
    return points;
  }

  clear(): void {
    this.#indexes.fill(0);
  }
}

/**
 * Hashes at past indexes: at each of the most recent entries, and at spaced indexes, which are ever sparser for older entries. Every member
 * picks the same indexes, so a member that lags still has some in common with the others.
 */
export class HashTrail {
  readonly #recent = new Level(1);
  readonly #spaced: readonly Level[];

  /** @param every entries between the two newest spaced points */
  constructor(every: number) {
    this.#spaced = Array.from({ length: LEVELS }, (_, level) => new Level(every * STEP ** level));
  }

  note(index: number, hash: number): void {
    this.#recent.note(index, hash);
    for (const level of this.#spaced) if (!level.note(index, hash)) return;
  }

  /** Returns the points by ascending index. */
  points({ withRecent }: { readonly withRecent: boolean }): HashPoint[] {
    const levels = withRecent ? [this.#recent, ...this.#spaced] : this.#spaced;
    return [...new Map(levels.flatMap((level) => level.points()))].sort((a, b) => a[0] - b[0]);
  }

  /** Forgets all points, after the state was replaced by a snapshot. */
  clear(): void {
    for (const level of [this.#recent, ...this.#spaced]) level.clear();
  }
}

export interface Verdict {
  /** Highest index at which the hashes allow a verdict. */
  readonly index: number;
  /** Members whose hash differs from the majority's. */
  readonly diverged: readonly bigint[];
  /** All voters answered, and no majority has the same hash. */
  readonly undecided: boolean;
}

/**
 * Finds diverged members. The hash that a majority of the voters has at an index is right; any other is wrong.
 * @param trails points of the members that answered
 * @param quarantined members whose hashes decide nothing, since they are known to have differed
 * @returns null if no difference was found
 */
export function judge(trails: Trails, voters: readonly bigint[], quarantined: readonly bigint[] = []): Verdict | null {
  const quorum = majority(voters.length);
  const byIndex = new Map<number, Map<bigint, number>>();
  for (const [id, points] of trails) {
    for (const [index, hash] of points) {
      let hashes = byIndex.get(index);
      if (hashes === undefined) byIndex.set(index, (hashes = new Map()));
      hashes.set(id, hash);
    }
  }
  const indexes = [...byIndex.keys()].sort((a, b) => b - a);
  for (const index of indexes) {
    const hashes = byIndex.get(index) as Map<bigint, number>;
    if (new Set(hashes.values()).size < 2) continue;
    const votes = new Map<number, number>();
    for (const voter of voters) {
      const hash = hashes.get(voter);
      if (hash !== undefined && !quarantined.includes(voter)) votes.set(hash, (votes.get(hash) ?? 0) + 1);
    }
    for (const [hash, count] of votes) {
      if (count < quorum) continue;
      const diverged = [...hashes].filter(([, other]) => other !== hash).map(([id]) => id);
      return { index, diverged, undecided: false };
    }
    if (votes.size > 1 && voters.every((voter) => hashes.has(voter))) return { index, diverged: [], undecided: true };
  }
  return null;
}

/**
 * Returns the highest index at which a majority of the voters has the hash of the points `own`, or -1. That majority must include a
 * member that is not in quarantine, so a member never clears itself.
 */
export function confirmedIndex(
  own: readonly HashPoint[],
  trails: Trails,
  voters: readonly bigint[],
  quarantined: readonly bigint[],
): number {
  const confirmed = own.findLast(([index, hash]) => {
    const agreeing = voters.filter((id) => trails.get(id)?.some((point) => point[0] === index && point[1] === hash));
    return agreeing.length >= majority(voters.length) && agreeing.some((id) => !quarantined.includes(id));
  });
  return confirmed?.[0] ?? -1;
}
