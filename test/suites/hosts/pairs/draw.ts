import { randomFrom } from '../../../support/chaos/random.js';

/** A member is named by its role before the first fault. */
export const ROLES = ['the leader', 'follower 1', 'follower 2'] as const;
export type Role = (typeof ROLES)[number];

export type LastingFault = { readonly victim: Role } & (
  | { readonly kind: 'down' | 'paused' | 'stopped' | 'full-disk' | 'lost-directory' }
  | { readonly kind: 'cut'; readonly from: readonly Role[] }
  | { readonly kind: 'slow-link'; readonly delayMs: number }
  | { readonly kind: 'slow-disk'; readonly syncMs: number | 'hang' }
);

export interface Pair {
  readonly faults: readonly [LastingFault, LastingFault];
  /** The time between the two faults. */
  readonly gapMs: number;
  /** The member that the balancer tries first. Without a balancer, the clients have all endpoints. */
  readonly balancerPrefers: Role | undefined;
}

type Kind = LastingFault['kind'];
type Random = (below: number) => number;

/** Slow disks have the widest range of effects, so they are drawn three times as often. */
const KINDS: readonly Kind[] = [
  ...(['down', 'paused', 'stopped', 'full-disk', 'lost-directory', 'cut', 'slow-link'] as const),
  ...(['slow-disk', 'slow-disk', 'slow-disk'] as const),
];
/** A member that has one of these faults can suffer another one. */
const SURVIVABLE: readonly Kind[] = ['cut', 'slow-link', 'slow-disk'];
const SYNC_MS = [100, 300, 600, 1200, 1600, 2200, 3000, 4500, 7000, 'hang', 'hang'] as const;
const DELAY_MS = [10, 50, 100, 200];
const GAP_MS = [0, 300, 1500, 4000];

const pick = <T>(random: Random, choices: readonly T[]): T => choices[random(choices.length)]!;
const without = <T>(choices: readonly T[], excluded: T): T[] => choices.filter((choice) => choice !== excluded);

function drawFault(random: Random, kind: Kind, victim: Role): LastingFault {
  switch (kind) {
    case 'cut': {
      const peers = without(ROLES, victim);
      return { kind, victim, from: random(2) === 0 ? peers : [pick(random, peers)] };
    }
    case 'slow-link':
      return { kind, victim, delayMs: pick(random, DELAY_MS) };
    case 'slow-disk':
      return { kind, victim, syncMs: pick(random, SYNC_MS) };
    default:
      return { kind, victim };
  }
}

export function drawPair(seed: number): Pair {
  const random = randomFrom(seed);
  const first = drawFault(random, pick(random, KINDS), pick(random, ROLES));
  // No store keeps its writes when two of three directories are lost.
  const kind = pick(random, first.kind === 'lost-directory' ? without(KINDS, first.kind) : KINDS);
  const canShareVictim = SURVIVABLE.includes(first.kind) && kind !== first.kind;
  const second = drawFault(random, kind, pick(random, canShareVictim ? ROLES : without(ROLES, first.victim)));
  return {
    faults: [first, second],
    gapMs: pick(random, GAP_MS),
    balancerPrefers: random(2) === 0 ? pick(random, ROLES) : undefined,
  };
}

function describeFault(fault: LastingFault): string {
  switch (fault.kind) {
    case 'down':
      return 'is killed';
    case 'paused':
      return 'is paused';
    case 'stopped':
      return 'is stopped gracefully';
    case 'full-disk':
      return 'has a full disk';
    case 'lost-directory':
      return 'loses its data directory';
    case 'cut':
      return `is cut off from ${fault.from.join(' and ')}`;
    case 'slow-link':
      return `has a link with a delay of ${fault.delayMs} ms`;
    case 'slow-disk':
      return fault.syncMs === 'hang' ? 'has syncs that never return' : `has syncs of ${fault.syncMs} ms`;
  }
}

export function describePair({ faults, gapMs, balancerPrefers }: Pair): string {
  const [first, second] = faults.map((fault) => `${fault.victim} ${describeFault(fault)}`);
  const clients = balancerPrefers ? `a balancer that prefers ${balancerPrefers}` : 'all endpoints';
  return `${first}, and ${gapMs} ms later ${second}; the clients have ${clients}`;
}
