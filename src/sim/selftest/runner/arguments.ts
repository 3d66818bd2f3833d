import { flagsHelp, parseFlags } from '../../../cli/common/keel-flags.js';
import { SIM_FLAGS } from '../../../cli/common/sim-flags.js';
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

export const USAGE = `keel sim [flags]\n\n${flagsHelp(SIM_FLAGS)}\n`;

/** @throws Error with a message for the user */
export function parseArguments(argv: readonly string[]): SimArguments {
  const { flags } = parseFlags(SIM_FLAGS, argv.map(withoutIgnoredValue), 0);
  const seed = flags.optional('seed');
  if (flags.changed('report') && (seed === undefined || flags.bool('speed') || flags.bool('hashes'))) {
    throw new Error('--report draws one run: use it with --seed S, and without --speed or --hashes');
  }
  const from = seed ?? flags.optional('from');
  const faults = flags.optional('faults');
  const mutant = flags.optional('mutant');
  return {
    seeds: seed === undefined ? count('--seeds', flags.optional('seeds') ?? '20') : 1,
    from: from === undefined ? null : count('--seed', from),
    trace: flags.bool('trace') || flags.bool('debug'),
    report: flags.optional('report') ?? null,
    debug: flags.bool('debug'),
    mutants: mutant === undefined ? [] : mutant.split(',').map((name) => mutantNamed(name).name),
    faults: faults === undefined ? null : faults === 'none' ? [] : faults.split(',').map((id) => count('--faults', id)),
    steps: flags.optional('steps')?.split(',').map(parseStep) ?? null,
    overrides: parseOverrides(flags.optional('set')),
    ledger: flags.optional('ledger') ?? 'sim-ledger.jsonl',
    noShrink: flags.bool('no-shrink'),
    keepGoing: flags.bool('keep-going'),
    speed: flags.bool('speed'),
    hashes: flags.bool('hashes'),
  };
}

/** The simulator has always taken `--trace=yes`, or any other value, for `--trace`. Only `false` and `0` turn a boolean off. */
function withoutIgnoredValue(arg: string): string {
  const spec = SIM_FLAGS.find(({ name, type }) => type === 'bool' && arg.startsWith(`--${name}=`));
  return spec === undefined || /=(false|0)$/.test(arg) ? arg : `--${spec.name}`;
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
