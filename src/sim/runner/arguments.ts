import type { FaultEvent } from '../faults/kinds.js';
import { faultOf } from '../faults/registry.js';
import { mutantNamed } from '../mutants/index.js';
import type { Overrides } from '../options.js';

export interface SimArguments {
  readonly seeds: number;
  /** First seed; null for new ones. */
  readonly from: number | null;
  readonly trace: boolean;
  readonly debug: boolean;
  /** File for the picture of the run; null to draw only failures, into temporary files. */
  readonly report: string | null;
  /** Names of the known bugs to put back. */
  readonly mutants: readonly string[];
  /** Ids of the faults to apply; null for all that the seed draws. */
  readonly faults: readonly number[] | null;
  /** Faults to apply in place of the drawn ones. */
  readonly steps: readonly FaultEvent[] | null;
  readonly overrides: Overrides;
  readonly ledger: string;
  /** Whether to skip shrinking of a failing seed. */
  readonly noShrink: boolean;
  /** Whether to continue after a failing seed. */
  readonly keepGoing: boolean;
  /** Whether to only measure the simulator's speed. */
  readonly speed: boolean;
  /** Whether to only print the trace hash of each seed. */
  readonly hashes: boolean;
}

export const CHECKOUT_COMMAND = 'npm run sim --';

export const USAGE = `keel sim [flags]

  --seeds N         run N new seeds (default 20)
  --from S          first seed, instead of a new one
  --seed S          run one seed
  --trace           print the members' logs, the faults and the clients' calls; --debug adds raft's decisions
  --report FILE     with --seed: draw the run as an HTML page. A failure is always drawn, by default in a temporary file
  --set K=V[,K=V]   change drawn options: clients=1,watchers=0,faultKinds=crash+rot,others=none
  --faults 1,4,7    apply only these of the drawn faults; --faults none
  --steps A,B       apply these faults instead, each AT_MS:KIND:WHO:FOR_MS:VARIANT, as 1200:pause:leader+m2:3000:0
  --mutant NAME     put a known bug back; two: A,B
  --keep-going      do not stop at the first failing seed
  --no-shrink       report a failing seed as it is
  --speed           print how much simulated time runs per second; --seeds N of each kind (default 20)
  --hashes          print only the trace hash of each seed, for comparison with another machine or Node
  --ledger FILE     append a line for each run to FILE (default sim-ledger.jsonl)
`;

/** @throws Error with a message for the user */
export function parseArguments(argv: readonly string[]): SimArguments {
  const found = new Map<string, string>();
  const flags = new Set(['--trace', '--debug', '--no-shrink', '--keep-going', '--speed', '--hashes']);
  const valued = new Set([
    '--seeds',
    '--seed',
    '--from',
    '--set',
    '--faults',
    '--steps',
    '--mutant',
    '--ledger',
    '--report',
  ]);
  for (let i = 0; i < argv.length; i++) {
    const [name, inline] = (argv[i] as string).split(/=(.*)/s) as [string, string | undefined];
    if (flags.has(name)) found.set(name, '');
    else if (valued.has(name)) {
      const value = inline ?? argv[++i];
      if (value === undefined) throw new Error(`${name} needs a value`);
      found.set(name, value);
    } else throw new Error(`unknown flag ${name}\n\n${USAGE}`);
  }
  const seed = found.get('--seed');
  if (found.has('--report') && (seed === undefined || found.has('--speed') || found.has('--hashes'))) {
    throw new Error('--report draws one run: use it with --seed S, and without --speed or --hashes');
  }
  const from = seed ?? found.get('--from');
  const faults = found.get('--faults');
  const mutant = found.get('--mutant');
  return {
    seeds: seed === undefined ? count('--seeds', found.get('--seeds') ?? '20') : 1,
    from: from === undefined ? null : count('--seed', from),
    trace: found.has('--trace') || found.has('--debug'),
    report: found.get('--report') ?? null,
    debug: found.has('--debug'),
    mutants: mutant === undefined ? [] : mutant.split(',').map((name) => mutantNamed(name).name),
    faults: faults === undefined ? null : faults === 'none' ? [] : faults.split(',').map((id) => count('--faults', id)),
    steps: found.get('--steps')?.split(',').map(parseStep) ?? null,
    overrides: parseOverrides(found.get('--set')),
    ledger: found.get('--ledger') ?? 'sim-ledger.jsonl',
    noShrink: found.has('--no-shrink'),
    keepGoing: found.has('--keep-going'),
    speed: found.has('--speed'),
    hashes: found.has('--hashes'),
  };
}

/** @throws Error with a message for the user */
export function count(name: string, text: string): number {
  const n = Number(text);
  if (!Number.isSafeInteger(n) || n < 0) throw new Error(`${name}: ${text} is no number`);
  return n;
}

/** Parses a fault of `--steps`. Its variant is its id too, so that its random numbers do not depend on other steps. */
function parseStep(text: string): FaultEvent {
  const match = /^(\d+):([^:]+):((?:(?:leader|m[1-9])\+?)+):(\d+):(\d+)$/.exec(text);
  if (match === null) throw new Error(`--steps: ${text} is not AT_MS:KIND:WHO:FOR_MS:VARIANT`);
  const [at, kind, victims, forMs, n] = match.slice(1) as [string, string, string, string, string];
  const who = (victims.match(/leader|\d/g) ?? []).map((name) => (name === 'leader' ? -1 : Number(name) - 1));
  return { id: Number(n), at: Number(at), kind: faultOf(kind).name, who, forMs: Number(forMs), n: Number(n) };
}

function stepText({ at, kind, who, forMs, n }: FaultEvent): string {
  return [at, kind, who.map((i) => (i === -1 ? 'leader' : `m${i + 1}`)).join('+'), forMs, n].join(':');
}

function parseOverrides(text: string | undefined): Overrides {
  const entries = (text ?? '').split(',').filter((part) => part !== '');
  return Object.fromEntries(
    entries.map((part) => {
      const [key, value] = part.split('=') as [string, string | undefined];
      if (value === undefined) throw new Error(`--set: ${part} has no value`);
      if (key === 'faultKinds') return [key, value.split('+').filter((kind) => kind !== '')];
      if (key === 'others') return [key, parseOthers(value)];
      const plain = value === 'true' ? true : value === 'false' ? false : Number(value);
      return [key, typeof plain === 'number' && Number.isNaN(plain) ? value : plain];
    }),
  ) as Overrides;
}

/** Parses client kinds such as `maintainers:2+auth:1`, or `none`. */
function parseOthers(text: string): Record<string, number> {
  const parts = text.split('+').filter((part) => part !== '' && part !== 'none');
  return Object.fromEntries(
    parts.map((part) => {
      const [name, number] = part.split(':') as [string, string | undefined];
      return [name, count(`--set others=${name}`, number ?? '1')];
    }),
  );
}

function settingText(value: unknown): string {
  if (Array.isArray(value)) return value.join('+');
  if (typeof value !== 'object' || value === null) return String(value);
  const parts = Object.entries(value).map(([name, number]) => `${name}:${number}`);
  return parts.join('+') || 'none';
}

/** Returns the command that reproduces a failure. */
export function reproduceLine(
  seed: number,
  what: {
    overrides: Overrides;
    faults: readonly number[] | null;
    mutants: readonly string[];
    steps?: readonly FaultEvent[] | null;
  },
  command = CHECKOUT_COMMAND,
): string {
  const set = Object.entries(what.overrides).map(([key, value]) => `${key}=${settingText(value)}`);
  return [
    `${command} --seed ${seed}`,
    ...(set.length > 0 ? [`--set ${set.join(',')}`] : []),
    ...(what.faults === null ? [] : [`--faults ${what.faults.join(',') || 'none'}`]),
    ...(what.steps?.length ? [`--steps ${what.steps.map(stepText).join(',')}`] : []),
    ...(what.mutants.length > 0 ? [`--mutant ${what.mutants.join(',')}`] : []),
  ].join(' ');
}
