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
  /** All voters answered, and no majority that counts has the same hash. */
  readonly undecided: boolean;
}

/** Returns the members' hashes at each index, from the highest index down. */
function byIndex(trails: Trails): [index: number, hashes: Map<bigint, number>][] {
  const all = new Map<number, Map<bigint, number>>();
  for (const [id, points] of trails) {
    for (const [index, hash] of points) all.set(index, (all.get(index) ?? new Map()).set(id, hash));
  }
  return [...all].sort((a, b) => b[0] - a[0]);
}

/** Groups those of `members` that have a hash by that hash. */
function sidesOf(hashes: ReadonlyMap<bigint, number>, members: readonly bigint[]): bigint[][] {
  const sides = new Map<number, bigint[]>();
  for (const [id, hash] of hashes) if (members.includes(id)) sides.set(hash, [...(sides.get(hash) ?? []), id]);
  return [...sides.values()];
}

/**
 * Finds diverged members. The hash that a majority of the voters has at an index is right; any other is wrong.
 * @param trails points of the members that answered
 * @param quarantined members whose hashes decide nothing, since they are known to have differed
 * @param copies members that count for no majority, since their state may only repeat that of another voter
 * @returns null if no difference was found, or if a voter that has not answered may still decide it
 */
export function judge(
  trails: Trails,
  voters: readonly bigint[],
  quarantined: readonly bigint[] = [],
  copies: readonly bigint[] = [],
): Verdict | null {
  const trusted = voters.filter((id) => !quarantined.includes(id));
  for (const [index, hashes] of byIndex(trails)) {
    if (new Set(hashes.values()).size < 2) continue;
    const sides = sidesOf(hashes, trusted);
    const right = sides.find((side) => side.filter((id) => !copies.includes(id)).length >= majority(voters.length));
    if (right !== undefined) {
      const diverged = [...hashes].filter(([, hash]) => hash !== hashes.get(right[0]!)).map(([id]) => id);
      return { index, diverged, undecided: false };
    }
    if (sides.length > 1 && voters.every((voter) => hashes.has(voter))) return { index, diverged: [], undecided: true };
  }
  return null;
}

/** Returns the groups of equal members at the highest index at which some of `members` differ, or nothing. */
export function differingSides(trails: Trails, members: readonly bigint[]): bigint[][] {
  const all = byIndex(trails).map(([, hashes]) => sidesOf(hashes, members));
  return all.find((sides) => sides.length > 1) ?? [];
}

/** Whether the voters have one hash at some index, and would decide for it without the member `own`, which has it too. */
export function isUncontested(
  own: bigint,
  trails: Trails,
  voters: readonly bigint[],
  quarantined: readonly bigint[],
): boolean {
  const others = voters.filter((id) => id !== own && !quarantined.includes(id));
  const needed = Math.min(others.length, majority(voters.length));
  return byIndex(trails).some(([, hashes]) => {
    const [side, ...rest] = sidesOf(hashes, [own, ...others]);
    return hashes.has(own) && rest.length === 0 && side!.length > needed;
  });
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
