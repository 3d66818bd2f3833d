import { Rng } from '../../../src/base/util/rng.js';

const ROUTES = ['direct', 'gateway', 'nginx', 'nginx-keepalive', 'grpc-proxy'] as const;
const WORK = ['quiet', 'busy', 'locks'] as const;

/** One program on etcd's Go client, and its way to the members. */
export interface Layout {
  readonly route: (typeof ROUTES)[number];
  /** The endpoints of the program, or of its proxy. Nothing listens at `dead`. */
  readonly endpoints: readonly string[];
  /** A quiet program makes two calls during the fault. A busy one makes more, and short watches. The third kind also takes turns at a lock. */
  readonly work: (typeof WORK)[number];
}

/** One fault, and the programs that meet it together. */
export interface Round {
  /** These members lose all their peers. With two of them, the quorum is lost. */
  readonly cut: readonly string[];
  readonly password: boolean;
  readonly layouts: readonly Layout[];
}

/** Any four seeds in a row have each fault with and without a password. */
export function drawRound(seed: number, layouts: number): Round {
  const rng = new Rng(seed);
  return {
    cut: seed % 2 === 0 ? ['m1'] : ['m1', 'm2'],
    password: seed % 4 < 2,
    layouts: Array.from({ length: layouts }, () => drawLayout(rng)),
  };
}

function drawLayout(rng: Rng): Layout {
  // A program that knows only members with a leader meets no failover, so each knows m1.
  const endpoints = ['m1', ...rng.shuffle(['m2', 'm3', 'dead']).slice(0, rng.below(3))];
  rng.shuffle(endpoints);
  return { route: rng.chance(1, 3) ? 'direct' : rng.pick(ROUTES), endpoints, work: rng.pick(WORK) };
}
