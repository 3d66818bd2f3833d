/** Draws an operator's slip, and the state in which it meets a member. */
import fc from 'fast-check';

/** `store` is the directory of the current LevelDB, and `segment` is the log's open file. */
export type Target = 'data' | 'member' | 'keel' | 'store' | 'wal' | 'segment';

export interface Slip {
  /** `restore` and `copy` move the target aside, and put a restored directory or an earlier copy in its place. */
  readonly action: 'delete' | 'empty' | 'move' | 'restore' | 'copy';
  readonly target: Target;
  /** In a `snapshot`, a single member sends one to a client, and a member with peers receives the leader's. */
  readonly state: 'rest' | 'busy' | 'large' | 'snapshot' | 'defrag';
  readonly size: 1 | 3;
  readonly isLeader: boolean;
  /** Time from the beginning of the state until the slip. */
  readonly afterMs: number;
  /** `at-once` sends SIGTERM right after the slip. The other endings wait until the member has noticed. */
  readonly ending: 'at-once' | 'SIGTERM' | 'SIGKILL';
}

const DIRECTORIES = ['data', 'member', 'keel', 'store', 'wal'] as const;

const actions = fc.oneof(
  fc.record({ action: fc.constantFrom('delete', 'move'), target: fc.constantFrom(...DIRECTORIES, 'segment') }),
  fc.record({ action: fc.constant('copy'), target: fc.constantFrom('data', ...DIRECTORIES, 'segment') }),
  fc.record({ action: fc.constant('empty'), target: fc.constantFrom(...DIRECTORIES) }),
  fc.record({ action: fc.constant('restore'), target: fc.constant('data') }),
);

const circumstances = fc.record({
  state: fc.constantFrom('rest', 'busy', 'large', 'snapshot', 'defrag'),
  size: fc.constantFrom(1, 1, 3),
  isLeader: fc.boolean(),
  afterMs: fc.nat(600),
  ending: fc.constantFrom('at-once', 'SIGTERM', 'SIGTERM', 'SIGKILL'),
});

export function drawSlip(seed: number): Slip {
  // fast-check's first values for neighbouring seeds are alike, so take a later one.
  const [action, circumstance] = fc.sample(fc.tuple(actions, circumstances), { seed, numRuns: 5, unbiased: true })[4]!;
  return { ...action, ...circumstance };
}

export function describeSlip({ action, target, state, size, ending }: Slip): string {
  return `${action} ${target}, ${state}, ${size === 1 ? 'one member' : 'three members'}, ${ending}`;
}
