import { didYouMean, nearest } from '../../../base/util/text/did-you-mean.js';
import { redactedVariable, withoutCredentials } from '../../../base/util/text/redact.js';
import type { Flag, FlagKind, FlagValue } from './flag-value.js';
import { parseValue } from './flag-value.js';

export type { Flag, FlagKind } from './flag-value.js';

/** Wrong usage: message and usage go to stderr, and the exit status is 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Invalid value; the exit status is 1. */
export class FlagValueError extends Error {
  override readonly name: string = 'FlagValueError';
}

/** An environment variable and a flag set the same option. */
export class ShadowedError extends FlagValueError {
  override readonly name = 'ShadowedError';
  /** The environment variable, as NAME=value. */
  readonly variable: string;

  constructor(variable: string) {
    super(SHADOWED);
    this.variable = variable;
  }
}

/** Values of all flags, and which of them were given. */
export interface Parsed {
  readonly values: ReadonlyMap<string, FlagValue>;
  /** Names given on the command line, by a variable or in the file. */
  readonly given: ReadonlySet<string>;
  /** Messages to log once there is a logger. */
  readonly notes: readonly Note[];
  /** Settings that were written, but do not count. */
  readonly ignored: readonly Ignored[];
  /** Configuration file, if the values come from one. */
  readonly file?: string;
}

export interface Ignored {
  /** The flag that was meant. */
  readonly name: string;
  /** As it was written, if the flag does not take it. */
  readonly value: FlagValue;
  /** Names the setting as it was written, and says why it does not count. */
  readonly reason: string;
  /** Says how to make it count. */
  readonly remedy: string;
}

export interface Note {
  readonly level: 'info' | 'warn';
  readonly msg: string;
  readonly fields: Readonly<Record<string, string>>;
}

const SHADOWED =
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))';

/**
 * Parses flags as Go's flag package does: `-f v`, `--f v`, `--f=v`; a boolean takes a value only after `=`.
 * @throws UsageError, FlagValueError
 */
export function parseLine(flags: readonly Flag[], args: readonly string[]): Parsed {
  const byName = new Map(flags.map((flag) => [flag.name, flag]));
  const values = defaults(flags);
  const given = new Set<string>();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string;
    if (!arg.startsWith('-') || arg === '-') throw misplacedWord(arg, args[i - 1], byName);
    if (arg === '--') {
      if (i + 1 < args.length) throw new FlagValueError(`"${args[i + 1]}" is not a valid flag`);
      break;
    }
    const text = arg.slice(arg.startsWith('--') ? 2 : 1);
    const eq = text.indexOf('=');
    const name = eq < 0 ? text : text.slice(0, eq);
    if (name === '' || name.startsWith('-')) throw new UsageError(`bad flag syntax: ${arg}`);
    const flag = byName.get(name);
    if (flag === undefined) {
      const meant = didYouMean(`--${name}`, dashed(flags));
      throw new UsageError(`flag provided but not defined: -${name}${meant}`);
    }
    let value: string;
    if (eq >= 0) value = text.slice(eq + 1);
    else if (flag.kind === 'bool') value = 'true';
    else {
      i++;
      if (i >= args.length) throw new UsageError(`flag needs an argument: -${name}`);
      value = args[i] as string;
    }
    if (flag.repeats && given.has(name)) value = `${values.get(name)},${value}`;
    try {
      values.set(name, parseValue(flag, value));
    } catch (err) {
      const what = flag.kind === 'bool' ? 'boolean value' : 'value';
      const where = flag.kind === 'bool' ? `-${name}` : `flag -${name}`;
      const others = flags.filter((other) => other !== flag && takes(other, value));
      const hint = didYouMean(`--${name}`, dashed(others)) || wanted(flag);
      throw new UsageError(`invalid ${what} "${value}" for ${where}: ${(err as Error).message}${hint}`);
    }
    given.add(name);
  }
  return { values, given, notes: [], ignored: [] };
}

/** Builds the error for a word in place of a flag: usually the value of a boolean, or a flag without dashes. */
function misplacedWord(word: string, before: string | undefined, flags: ReadonlyMap<string, Flag>): FlagValueError {
  const isValue = flags.get(before?.replace(/^--?/, '') ?? '')?.kind === 'bool' && /^(true|false)$/i.test(word);
  const meant = isValue ? `${before}=${word}` : flags.has(word) ? `--${word}` : '';
  return new FlagValueError(`"${word}" is not a valid flag${meant === '' ? '' : `; did you mean ${meant}?`}`);
}

const WANTED: Readonly<Record<FlagKind, string>> = {
  string: '',
  urls: 'URLs as http://127.0.0.1:2379, with commas between them',
  bool: 'true or false',
  int: 'a whole number',
  uint: 'a whole number from 0 on',
  milliseconds: 'a whole number of milliseconds, without a unit',
  size: 'a size with its unit, as 256MiB or 1GiB',
  duration: 'a duration with its unit, as 500ms, 10s or 1h30m',
};

function wanted({ name, kind, choices }: Flag): string {
  const text = choices?.filter(Boolean).join(' or ') ?? WANTED[kind];
  return text === '' ? '' : `\n--${name} takes ${text}.`;
}

function dashed(flags: readonly Flag[]): string[] {
  return flags.filter(({ help }) => help !== '').map(({ name }) => `--${name}`);
}

function takes(flag: Flag, value: string): boolean {
  try {
    parseValue(flag, value);
    return flag.kind !== 'string';
  } catch {
    return false;
  }
}

/** Returns the default of every flag. */
export function defaults(flags: readonly Flag[]): Map<string, FlagValue> {
  return new Map(flags.map((flag) => [flag.name, parseValue(flag, flag.initial)]));
}

/**
 * Adds values from environment variables for flags that are not on the command line. A variable is named
 * `<PREFIX>_<FLAG>`, in upper case with `_` for `-`; the last prefix wins.
 * @throws ShadowedError, FlagValueError
 */
export function withVariables(
  flags: readonly Flag[],
  line: Parsed,
  env: Readonly<Record<string, string | undefined>>,
  prefixes: readonly string[],
): Parsed {
  const values = new Map(line.values);
  const given = new Set(line.given);
  const notes: Note[] = [...line.notes];
  const ignored = [...line.ignored];
  const byVariable = new Map<string, Flag>();
  // Container images set ETCD_VERSION, which must not print the version.
  const sorted = flags.filter(({ name }) => name !== 'version').sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const prefix of prefixes) {
    for (const flag of sorted) {
      const name = variable(prefix, flag.name);
      byVariable.set(name, flag);
      const value = env[name];
      if (value === undefined || value === '' || line.given.has(flag.name)) continue;
      try {
        values.set(flag.name, parseValue(flag, value));
      } catch (err) {
        throw new FlagValueError(`invalid value "${value}" for ${name}: ${(err as Error).message}`);
      }
      given.add(flag.name);
      const shown = flag.name.endsWith('password') ? '***' : withoutCredentials(value);
      notes.push({
        level: 'info',
        msg: 'recognized and used environment variable',
        fields: { 'variable-name': name, 'variable-value': shown },
      });
    }
  }
  for (const [name, value] of Object.entries(env)) {
    const prefix = prefixes.find((one) => name.startsWith(`${one}_`));
    if (value === undefined || value === '' || prefix === undefined) continue;
    const flag = byVariable.get(name);
    if (flag !== undefined && line.given.has(flag.name)) throw new ShadowedError(name);
    if (flag !== undefined || NOT_FLAGS.test(name)) continue;
    const typed = name.slice(prefix.length + 1).replaceAll('_', '-');
    const near = nearest(typed, new Set(sorted.map((one) => one.name)));
    const meant = near.map((one) => variable(prefix, one)).join(', ');
    notes.push({
      level: 'warn',
      msg: 'unrecognized environment variable',
      fields: {
        'environment-variable': redactedVariable(name, value),
        ...(meant === '' ? {} : { 'did-you-mean': meant }),
      },
    });
    for (const flag of misspelled(typed, sorted)) {
      const remedy = `name it ${variable(prefix, flag.name)}`;
      ignored.push({ name: flag.name, value: valueOrText(flag, value), reason: `${name} is unknown`, remedy });
    }
  }
  return { values, given, notes, ignored };
}

/** Returns the flags of which a word is a misspelling. The mere beginning of a name is none, unless it gives a password in place of its file. */
export function misspelled(word: string, flags: readonly Flag[]): Flag[] {
  if (/-password$/i.test(word)) return flags.filter(({ name }) => name === `${word.toLowerCase()}-file`);
  const alike = flags.filter(({ name }) => name.length <= word.length + 2);
  const near = nearest(
    word,
    alike.map(({ name }) => name),
  );
  return alike.filter(({ name }) => near.includes(name));
}

export function valueOrText(flag: Flag, text: string): FlagValue {
  try {
    return parseValue(flag, text);
  } catch {
    return text;
  }
}

/**
 * Variables with our prefixes that are not flags: container images, Kubernetes Services, watches, tests and `keel
 * cluster` set them.
 */
const NOT_FLAGS =
  /^(ETCD_(LOCK_(KEY|REV)|WATCH_(KEY|VALUE|REVISION|EVENT_TYPE)|VERSION)|KEEL_(VERSION|SUPERVISED|TRICKS_OFF|TRANSPORT|CONTAINER|CARRIED|POD|DNS|HOSTS|LOWEST_PORT|TEST|E2E|FC|SIM|BENCH|REPAIR|ATTACK))(_|$)/;

export function variable(prefix: string, flag: string): string {
  return `${prefix}_${flag.toUpperCase().replaceAll('-', '_')}`;
}
