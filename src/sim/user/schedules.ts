import fc from 'fast-check';
import { optionCheck } from '../../base/util/objects/option-check.js';
import { Rng } from '../../base/util/rng.js';
import { RPCS } from '../../base/wire/index.js';
import type { Fault, FaultKind, Schedule } from './api.js';

/** How often each kind is drawn with its default duration, and with a short one. */
const WEIGHTS: Readonly<Record<FaultKind, { readonly usual: number; readonly short: number }>> = {
  pause: { usual: 5, short: 2 },
  crash: { usual: 2, short: 1 },
  cut: { usual: 1, short: 1 },
  disconnect: { usual: 2, short: 0 },
  'member-crash': { usual: 0, short: 2 },
  'leader-cut': { usual: 1, short: 2 },
  'quorum-loss': { usual: 1, short: 1 },
  compact: { usual: 4, short: 0 },
};
export const FAULT_KINDS = Object.keys(WEIGHTS) as FaultKind[];

const WRITES = ['Put', 'DeleteRange', 'Txn'];
/** About a third of the faults are the three that hurt a write most: it is late, its outcome is unknown, or nothing follows it. */
const AT_WRITES = [
  { kind: 'pause', at: 'before-request', weight: 3 },
  { kind: 'disconnect', at: 'before-answer', weight: 1 },
  { kind: 'crash', at: 'before-answer', weight: 1 },
] as const;

/** The faults at a program's own waits, where it may be talking to another system. */
const AT_WAITS = [
  { kind: 'pause', weight: 3 },
  { kind: 'crash', weight: 2 },
] as const;
/** A lease may be a time in a value, whose length no request tells. These pauses outlast the usual ones. */
const LONG_PAUSES_MS = [35_000, 35_000, 65_000, 120_000];
/** Long pauses cost CPU time, so a program that takes its leases from the store gets fewer. */
const LONG_PAUSE_PERCENT = { withLeases: 6, without: 75 };

const MOMENTS = ['before-request', 'before-answer', 'after-answer'] as const;
const FAULTS_MAX = 4;
/** The kinds during which a process misses revisions. */
const ABSENCES: readonly FaultKind[] = ['cut', 'pause', 'crash'];

/** Calls that a program is known to make. */
export interface Target extends Pick<Fault, 'process' | 'method'> {
  readonly calls: number;
}

export type Counter = 'wait' | 'step';

/** Waits of a similar length that a program is known to make. */
export interface Waits extends Pick<Fault, 'process'> {
  readonly group: string;
  readonly counter: Counter;
  readonly numbers: number[];
}

const checkOptions = optionCheck<Parameters<typeof schedules>[0] & {}>('schedules', { kinds: true, calls: true });

/** The arbitrary of schedules, for your own properties with `simulate`. Faults strike among the first `calls` requests and waits, 30 by default. */
export function schedules(
  options: { readonly kinds?: readonly FaultKind[] | undefined; readonly calls?: number | undefined } = {},
): fc.Arbitrary<Schedule> {
  checkOptions(options);
  const { kinds, calls = 30 } = options;
  mustBeWhole('calls', calls, 1);
  const numbers = Array.from({ length: Math.min(calls, 10_000) }, (_, i) => i + 1);
  return schedulesFor(checkedKinds(kinds), [{ calls }], [{ group: '', counter: 'wait', numbers }], 5000);
}

/** @param durationMs the time in which the faults strike that aim at no call */
export function schedulesFor(
  kinds: readonly FaultKind[],
  targets: readonly Target[],
  waits: readonly Waits[],
  durationMs: number,
): fc.Arbitrary<Schedule> {
  const atCall = fc.tuple(callAmong(targets), fc.constantFrom(...MOMENTS)).map(([call, at]) => ({ ...call, at }));
  const atTime = fc.record({
    process: fc.constantFrom(...targets.map(({ process }) => process)),
    afterMs: fc.nat(durationMs),
  });
  const drawn = fc.record({
    what: fc.oneof(...kinds.flatMap(weighted)),
    when: fc.oneof({ weight: 9, arbitrary: atCall }, atTime),
    absence: fc.constantFrom(undefined, ...ABSENCES.filter((kind) => kinds.includes(kind))),
  });
  const anywhere = drawn.map(({ what, when, absence }): Fault[] => {
    if (what.kind !== 'compact' || absence === undefined || !('call' in when)) return [{ ...what, ...when }];
    return compactionDuring(absence, when);
  });
  const writes = targets.filter(({ method = '' }) => WRITES.includes(method));
  const atWrites = AT_WRITES.filter(({ kind }) => writes.length > 0 && kinds.includes(kind)).map(
    ({ weight, ...fault }) => ({
      weight,
      arbitrary: callAmong(writes).map((call): Fault[] => [{ ...fault, ...call }]),
    }),
  );
  const watches = targets.filter(
    ({ method }) => method === 'Watch' && kinds.includes('cut') && kinds.includes('compact'),
  );
  const atWatches =
    watches.length === 0
      ? []
      : [
          {
            weight: 2,
            arbitrary: callAmong(watches).map((call) => compactionDuring('cut', { ...call, at: 'after-answer' })),
          },
        ];
  const faults = fc.oneof({ weight: 10, arbitrary: anywhere }, ...atWrites, ...atWatches);
  const hasLeases = targets.some(({ method }) => method === 'LeaseGrant');
  return fc
    .tuple(
      fc.noShrink(fc.nat(999_999)),
      fc.array(fc.noShrink(fc.noBias(faults)), { minLength: 1, maxLength: FAULTS_MAX }),
      faultsAtWaits(
        kinds,
        waits.filter(({ counter }) => counter === 'wait'),
      ),
      faultsAtWaits(
        kinds,
        waits.filter(({ counter }) => counter === 'step'),
      ),
    )
    .map(([seed, groups, atWaits, atSteps]) => ({
      seed,
      faults: withLongPauses([...groups.flat(), ...atWaits, ...atSteps], seed, hasLeases),
    }));
}

/** These faults come on top of the others, so that a program with many waits gets no fewer faults at its requests. */
function faultsAtWaits(kinds: readonly FaultKind[], waits: readonly Waits[]): fc.Arbitrary<Fault[]> {
  const allowed = AT_WAITS.filter(({ kind }) => kinds.includes(kind));
  if (allowed.length === 0 || waits.length === 0) return fc.constant([]);
  const kind = fc.oneof(...allowed.map(({ kind, weight }) => ({ weight, arbitrary: fc.constant(kind) })));
  const fault = fc
    .tuple(kind, fc.constantFrom(...waits))
    .chain(([kind, { process, counter, numbers }]) =>
      fc.nat(numbers.length - 1).map((i): Fault => ({ kind, process, [counter]: numbers[i] })),
    );
  return fc.array(fc.noShrink(fc.noBias(fault)), { maxLength: 2 });
}

function withLongPauses(faults: readonly Fault[], seed: number, hasLeases: boolean): Fault[] {
  const rng = new Rng(seed);
  const percent = hasLeases ? LONG_PAUSE_PERCENT.withLeases : LONG_PAUSE_PERCENT.without;
  return faults.map((fault) => {
    const isLong = fault.kind === 'pause' && fault.forMs === undefined && rng.chance(percent, 100);
    return isLong ? { ...fault, forMs: rng.pick(LONG_PAUSES_MS) } : fault;
  });
}

/** A compaction harms only a process that has fallen behind. After 9 s, a cut has also ended its connections. */
function compactionDuring(absence: FaultKind, when: Omit<Fault, 'kind'>): Fault[] {
  const forMs = absence === 'cut' ? 10_000 : 3000;
  return [
    { kind: absence, ...when, forMs },
    { kind: 'compact', ...when, afterMs: forMs - 500 },
  ];
}

/** Draws a target before its call, so that a program's few writes are not lost among its polls and renewals. */
function callAmong(targets: readonly Target[]): fc.Arbitrary<Pick<Fault, 'process' | 'method' | 'call'>> {
  return fc
    .constantFrom(...targets)
    .chain(({ calls, ...target }) => fc.integer({ min: 1, max: calls }).map((call) => ({ ...target, call })));
}

function weighted(kind: FaultKind): fc.WeightedArbitrary<Fault>[] {
  return [
    { weight: WEIGHTS[kind].usual, arbitrary: fc.constant({ kind }) },
    { weight: WEIGHTS[kind].short, arbitrary: fc.constantFrom(200, 3000, 3000).map((forMs) => ({ kind, forMs })) },
  ];
}

export function checkedKinds(kinds: readonly FaultKind[] = FAULT_KINDS): readonly FaultKind[] {
  if (!Array.isArray(kinds) || kinds.length === 0)
    throw new TypeError(`kinds must list some of ${FAULT_KINDS.join(', ')}`);
  for (const kind of kinds) mustBeOneOf('the kind of a fault', kind, FAULT_KINDS);
  return kinds;
}

const checkFault = optionCheck<Fault>(
  'a fault',
  { kind: true, process: true, method: true, call: true, wait: true, step: true, at: true, afterMs: true, forMs: true },
  { aliases: { atMs: 'afterMs', durationMs: 'forMs', ms: 'forMs' } },
);

/** @throws TypeError for a mistake in a schedule that was written by hand */
export function checkSchedule(schedule: Schedule): void {
  if (!Array.isArray(schedule?.faults))
    throw new TypeError("a schedule looks like { faults: [{ kind: 'pause', call: 2 }] }");
  mustBeWhole('seed', schedule.seed ?? 0, 0);
  for (const fault of schedule.faults) {
    checkFault(fault);
    const { kind, at = 'before-request', call = 1, wait = 1, step = 1, afterMs = 0, forMs = 0 } = fault;
    checkedKinds([kind]);
    if (fault.method !== undefined && !RPCS.some(({ name }) => name === fault.method)) {
      throw new TypeError(
        `"${fault.method}" is no rpc of etcd; use a name such as Range, Put, DeleteRange, Txn, Watch or LeaseGrant`,
      );
    }
    mustBeOneOf('at', at, MOMENTS);
    mustBeWhole('call', call, 1);
    mustBeWhole('wait', wait, 1);
    mustBeWhole('step', step, 1);
    if ([fault.call, fault.wait, fault.step].filter(Boolean).length > 1)
      throw new TypeError('a fault strikes at a "call", a "wait" or a "step", so keep only one of them');
    mustBeWhole('afterMs', afterMs, 0);
    mustBeWhole('forMs', forMs, 0);
    if (fault.call === undefined && (fault.at ?? fault.method) !== undefined)
      throw new TypeError('a fault with "at" or "method" needs the number of its "call"');
  }
}

export function mustBeWhole(name: string, value: number, min: number): void {
  if (!Number.isSafeInteger(value) || value < min)
    throw new TypeError(`${name} must be a whole number from ${min}, not ${value}`);
}

function mustBeOneOf(name: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value))
    throw new TypeError(`${name} must be one of ${choices.join(', ')}, not ${JSON.stringify(value)}`);
}
