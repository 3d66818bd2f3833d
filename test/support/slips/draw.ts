/** Draws an operator's slip, and the state in which it meets a member. */
import fc from 'fast-check';

/** `store` is the directory of the current LevelDB, and `segment` is the log's open file. */
export type Target = 'data' | 'member' | 'keel' | 'store' | 'wal' | 'segment';

/** The operator puts the member's own files back at their path. */
export interface Undo {
  /** Time since the slip. Null waits until the member has noticed the slip. */
  readonly afterMs: number | null;
  /** The slip is repeated this long after the member has begun to reopen, and is then undone for good. Null does not repeat it. */
  readonly repeatAfterMs: number | null;
}

/** An old copy is written over the member's files, as by `cp -a old/. data/`. */
export interface Overwrite {
  /** Whether the copy was made of the running process, so that it has the same files. Otherwise it is from an earlier start. */
  readonly isOfSameStart: boolean;
  /** Whether the target is moved aside before the copying, and moved back after it. */
  readonly isAside: boolean;
}

export interface Slip {
  /** `restore` and `copy` move the target aside, and put a restored directory or an earlier copy in its place. */
  readonly action: 'delete' | 'empty' | 'move' | 'restore' | 'copy' | 'overwrite';
  /** Present if the action is `overwrite`. */
  readonly overwrite?: Overwrite;
  readonly target: Target;
  /** In a `snapshot`, a single member sends one to a client, and a member with peers receives the leader's. */
  readonly state: 'rest' | 'busy' | 'large' | 'snapshot' | 'defrag';
  readonly size: 1 | 3;
  readonly isLeader: boolean;
  /** Time from the beginning of the state until the slip. */
  readonly afterMs: number;
  readonly undo: Undo | null;
  /** Whether a client reaches the member through a load balancer, and must go on at another member. */
  readonly hasBalancer: boolean;
  /** `at-once` sends SIGTERM right after the slip or its undoing. The other endings wait until the member has stopped working, or serves again. */
  readonly ending: 'at-once' | 'SIGTERM' | 'SIGKILL';
}

const DIRECTORIES = ['data', 'member', 'keel', 'store', 'wal'] as const;

const anyTarget = fc.constantFrom(...DIRECTORIES, 'segment');
const never = fc.constant(null);
const sometimes = <T>(value: fc.Arbitrary<T>) => fc.oneof(never, value);

const repeatAfterMs = sometimes(fc.oneof(fc.nat(5), fc.nat(100)));
/** A member looks at its paths about once per second, and a busy member whenever it creates a file. */
const undoOfMove = fc.record({ afterMs: sometimes(fc.oneof(fc.nat(20), fc.nat(1200))), repeatAfterMs });
const undoOfCopy = fc.record({ afterMs: never, repeatAfterMs });
const undoOfRestore = fc.record({ afterMs: never, repeatAfterMs: never });

const actions = fc.oneof(
  fc.record({ action: fc.constantFrom('delete', 'move'), target: anyTarget, undo: never }),
  { weight: 2, arbitrary: fc.record({ action: fc.constant('move'), target: anyTarget, undo: undoOfMove }) },
  {
    weight: 2,
    arbitrary: fc.record({
      action: fc.constant('copy'),
      target: fc.constantFrom('data', ...DIRECTORIES, 'segment'),
      undo: sometimes(undoOfCopy),
    }),
  },
  fc.record({ action: fc.constant('empty'), target: fc.constantFrom(...DIRECTORIES), undo: never }),
  fc.record({ action: fc.constant('restore'), target: fc.constant('data'), undo: sometimes(undoOfRestore) }),
);

const overwrites = fc.record({
  action: fc.constant('overwrite'),
  target: fc.constantFrom('data', 'keel', 'wal'),
  overwrite: fc.record({ isOfSameStart: fc.boolean(), isAside: fc.constantFrom(true, false, false) }),
  undo: never,
});

const circumstances = fc.record({
  state: fc.constantFrom('rest', 'busy', 'large', 'snapshot', 'defrag'),
  size: fc.constantFrom(1, 1, 3),
  isLeader: fc.boolean(),
  afterMs: fc.nat(600),
  hasBalancer: fc.constantFrom(true, true, false),
  ending: fc.constantFrom('at-once', 'SIGTERM', 'SIGTERM', 'SIGKILL'),
});

export function drawSlip(seed: number): Slip {
  // fast-check's first values for neighbouring seeds are alike, so take a later one.
  const parts = fc.tuple(actions, circumstances, fc.oneof({ weight: 4, arbitrary: never }, overwrites));
  const [action, circumstance, overwrite] = fc.sample(parts, { seed, numRuns: 5, unbiased: true })[4]!;
  const slip = { ...(overwrite ?? action), ...circumstance };
  // A member that is waiting for a snapshot is not ready, so the load balancer would give it no client.
  const canBalance = slip.size === 3 && slip.state !== 'snapshot' && waitsForHalt(slip);
  return { ...slip, hasBalancer: slip.hasBalancer && canBalance };
}

/** Whether the operator does nothing more until the member has noticed the slip. */
export function waitsForHalt({ undo, ending }: Slip): boolean {
  return undo === null ? ending !== 'at-once' : undo.afterMs === null;
}

export function describeSlip({ action, overwrite, target, state, size, hasBalancer, undo, ending }: Slip): string {
  const members = size === 1 ? 'one member' : `three members${hasBalancer ? ' behind one address' : ''}`;
  const how = overwrite === undefined ? '' : describeOverwrite(overwrite);
  return [`${action} ${target}${how}`, state, members, ...(undo === null ? [] : describeUndo(undo)), ending].join(', ');
}

function describeOverwrite({ isOfSameStart, isAside }: Overwrite): string {
  return ` with a copy of ${isOfSameStart ? 'this' : 'an earlier'} start${isAside ? ' while it is aside' : ''}`;
}

function describeUndo({ afterMs, repeatAfterMs }: Undo): string[] {
  const undone = afterMs === null ? 'undone once noticed' : `undone after ${afterMs} ms`;
  return repeatAfterMs === null ? [undone] : [undone, `repeated ${repeatAfterMs} ms into the reopening`];
}
