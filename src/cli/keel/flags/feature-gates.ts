import type { Flag } from './flag-set.js';
import { FlagValueError, UsageError } from './flag-set.js';
import type { FlagValue } from './flag-value.js';

/** Feature gates of etcd 3.7 and their defaults. Those that are on are beta, the others alpha. */
const GATES: ReadonlyMap<string, boolean> = new Map([
  ['InitialCorruptCheck', false],
  ['CompactHashCheck', false],
  ['LeaseCheckpoint', false],
  ['LeaseCheckpointPersist', false],
  ['FastLeaseKeepAlive', true],
  ['PriorityRequest', false],
  ['StopGRPCServiceOnDefrag', false],
  ['TxnModeWriteWithSharedBuffer', true],
  ['SetMemberLocalAddr', false],
]);

/** Gates that are accepted without effect, each with the reason. */
const INERT_GATES: ReadonlyMap<string, string> = new Map([
  ['LeaseCheckpointPersist', 'lease checkpoints are stored if the cluster version is 3.6 or newer'],
  ['StopGRPCServiceOnDefrag', 'a member keeps serving during a defragmentation'],
  ['TxnModeWriteWithSharedBuffer', 'transactions copy no read buffer'],
]);

/** Gates that set all others of one stage, unless those are given by name. */
const STAGES = ['AllAlpha', 'AllBeta'];

export const GATE_NAMES: readonly string[] = [...STAGES, ...GATES.keys()];

/** Flags of etcd 3.5 for the same features. */
const OLD_GATES: readonly (readonly [flag: string, gate: string])[] = [
  ['experimental-initial-corrupt-check', 'InitialCorruptCheck'],
  ['experimental-compact-hash-check-enabled', 'CompactHashCheck'],
  ['experimental-enable-lease-checkpoint', 'LeaseCheckpoint'],
  ['experimental-enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'],
  ['experimental-txn-mode-write-with-shared-buffer', 'TxnModeWriteWithSharedBuffer'],
  ['experimental-stop-grpc-service-on-defrag', 'StopGRPCServiceOnDefrag'],
];

/** Flags whose older name begins with `experimental-`. */
const RENAMED = [
  'corrupt-check-time',
  'compact-hash-check-time',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'watch-progress-notify-interval',
  'warning-apply-duration',
  'warning-unary-request-duration',
  'bootstrap-defrag-threshold-megabytes',
  'memory-mlock',
  'snapshot-catchup-entries',
  'max-learners',
  'downgrade-check-time',
  'peer-skip-client-san-verification',
  'enable-distributed-tracing',
  'distributed-tracing-address',
  'distributed-tracing-service-name',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
];

/** Declares the older flag names, with kinds and defaults of the current ones. */
export function olderFlags(flags: readonly Flag[], group: string): Flag[] {
  const renamed = RENAMED.map((name): Flag => {
    const flag = flags.find((known) => known.name === name);
    if (flag === undefined) throw new Error(`no flag ${name}`);
    return { ...flag, group, name: `experimental-${name}`, help: `Deprecated: use --${name}.` };
  });
  const gates = OLD_GATES.map(
    ([name, gate]): Flag => ({
      name,
      kind: 'bool',
      initial: String(GATES.get(gate)),
      group,
      help: `Deprecated: use --feature-gates=${gate}=true.`,
      ...(INERT_GATES.has(gate) && { inert: INERT_GATES.get(gate)! }),
    }),
  );
  return [
    ...renamed,
    ...gates,
    {
      name: 'experimental-enable-v2v3',
      kind: 'string',
      initial: '',
      group,
      help: 'Serve v2 requests from a prefix of the v3 store. Gone in 3.6.',
      unbuilt: 'there is no v2 store',
    },
  ];
}

interface Given {
  readonly values: ReadonlyMap<string, FlagValue>;
  readonly given: ReadonlySet<string>;
}

/** @throws FlagValueError for a flag that is given by both of its names */
export function mustUseOneName({ given }: Given): void {
  for (const name of RENAMED) {
    const older = `experimental-${name}`;
    if (!given.has(name) || !given.has(older)) continue;
    throw new FlagValueError(`cannot set --${older} and --${name} at the same time, please use --${name} only`);
  }
}

/** Returns a flag's value, whether it was given by its current or its older name. */
export function byEitherName({ values, given }: Given, name: string): FlagValue {
  const older = `experimental-${name}`;
  return values.get(given.has(older) ? older : name) as FlagValue;
}

/** Returns the current name of a flag that may be named by its older one. */
export function currentName(name: string): string {
  return RENAMED.find((one) => name === `experimental-${one}`) ?? name;
}

/** Returns a warning for each gate without effect that --feature-gates names. */
export function inertGateWarnings({ values }: Given): string[] {
  const named = parseGates(values.get('feature-gates') as string);
  return [...INERT_GATES]
    .filter(([gate]) => named.has(gate))
    .map(([gate, reason]) => `--feature-gates=${gate} has no effect here: ${reason}`);
}

/** @throws UsageError for an unknown gate, or a value that is no boolean */
function parseGates(text: string): Map<string, boolean> {
  const on = new Map<string, boolean>();
  const bad = (text: string, why: string): Error =>
    new UsageError(`invalid value "${text}" for flag -feature-gates: ${why}`);
  for (const part of text.split(',')) {
    if (part.trim() === '') continue;
    const [name = '', value] = part.split('=').map((word) => word.trim());
    if (!GATE_NAMES.includes(name)) throw bad(text, `unrecognized feature gate: ${name}`);
    if (value === undefined) throw bad(text, `missing bool value for feature gate ${name}`);
    if (!/^(1|t|T|true|TRUE|True|0|f|F|false|FALSE|False)$/.test(value)) {
      throw bad(text, `invalid value of ${name}=${value}, err: strconv.ParseBool: parsing "${value}": invalid syntax`);
    }
    on.set(name, /^[1tT]/.test(value));
  }
  return on;
}

/** @throws UsageError for an unknown gate, FlagValueError for an invalid combination */
export function featureGates({ values, given }: Given): (gate: string) => boolean {
  const text = values.get('feature-gates') as string;
  const on = parseGates(text);
  for (const [flag, gate] of OLD_GATES) {
    if (!given.has(flag)) continue;
    if (text.includes(`${gate}=`)) {
      throw new FlagValueError(
        `cannot specify both flags: --${flag} and --feature-gates=${gate}=true/false at the same time`,
      );
    }
    on.set(gate, values.get(flag) === true);
  }
  const isOn = (gate: string): boolean => {
    const initial = GATES.get(gate) === true;
    return on.get(gate) ?? on.get(initial ? 'AllBeta' : 'AllAlpha') ?? initial;
  };
  if (isOn('LeaseCheckpointPersist') && !isOn('LeaseCheckpoint')) {
    throw new FlagValueError(
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    );
  }
  return isOn;
}
