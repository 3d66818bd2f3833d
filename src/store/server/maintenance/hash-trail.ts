import { majority } from '../../../base/util/majority.js';

/** Hash of the replicated state (storage/backend/state-hash.ts) after the entry at `index`. */
export type HashPoint = readonly [index: number, hash: number];

const PER_LEVEL = 64;
/** Spacing of a level's points, relative to the level below. */
const STEP = 64;
const LEVELS = 3;

/**
 * State hashes at past indexes. Every member picks the same indexes: dense for recent entries, and sparse for older entries. So a
 * member that lags still has some indexes in common with the others.
 */
export class HashTrail {
  readonly #every: number;
  #levels: HashPoint[][] = [];

  /** @param every entries between two points */
  constructor(every: number) {
    this.#every = every;
    this.clear();
  }

  wants(index: number): boolean {
    return index % this.#every === 0;
  }

  note(index: number, hash: number): void {
    let apart = this.#every;
    for (const points of this.#levels) {
      if (index % apart !== 0) return;
      points.push([index, hash]);
      if (points.length > PER_LEVEL) points.shift();
      apart *= STEP;
    }
  }

  /** All points, by ascending index. */
  points(): HashPoint[] {
    const all = new Map(this.#levels.flat());
    return [...all].sort((a, b) => a[0] - b[0]);
  }

  at(index: number): number | undefined {
    for (const points of this.#levels) for (const [at, hash] of points) if (at === index) return hash;
    return undefined;
  }

  /** Forgets all points, after the state was replaced by a snapshot. */
  clear(): void {
    this.#levels = Array.from({ length: LEVELS }, () => []);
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
export function judge(
  trails: ReadonlyMap<bigint, readonly HashPoint[]>,
  voters: readonly bigint[],
  quarantined: readonly bigint[] = [],
): Verdict | null {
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
 * Whether a majority of the voters has the hash of one of the points `own`, and that majority includes a member that is not in quarantine.
 * So a member never clears itself.
 */
export function isConfirmed(
  own: readonly HashPoint[],
  trails: ReadonlyMap<bigint, readonly HashPoint[]>,
  voters: readonly bigint[],
  quarantined: readonly bigint[],
): boolean {
  return own.some(([index, hash]) => {
    const agreeing = voters.filter((id) => trails.get(id)?.some((point) => point[0] === index && point[1] === hash));
    return agreeing.length >= majority(voters.length) && agreeing.some((id) => !quarantined.includes(id));
  });
}
