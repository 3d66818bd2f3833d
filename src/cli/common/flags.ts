import { parseDurationMs } from '../../base/go/duration.js';
import { quote } from '../../base/go/quote.js';
import { parseBool, parseInteger } from '../../base/go/strconv.js';
import { didYouMean } from '../../base/util/text/did-you-mean.js';
import { isUtf8 } from '../../tools/terminal/raw-text.js';

/** Both kinds of list grow when their flag is repeated. Only `strings` splits a value at its commas. */
export type FlagType = 'bool' | 'string' | 'int' | 'uint' | 'duration' | 'strings' | 'stringArray';

/** A flag as a command declares it. */
export interface FlagSpec {
  readonly name: string;
  readonly short?: string;
  readonly type: FlagType;
  /** Default, as written on a command line; `strings` are separated by commas. */
  readonly value: string;
  readonly usage: string;
  /** What help calls the value, such as FILE. By default, help shows the type. */
  readonly valueName?: string;
  /** Values that a shell offers. */
  readonly choices?: readonly string[];
  /** Whether the value may be any bytes. Other values must be UTF-8. */
  readonly isKey?: boolean;
}

export function flag(name: string, type: FlagType, value: string, usage: string, short?: string): FlagSpec {
  return short === undefined ? { name, type, value, usage } : { name, short, type, value, usage };
}

/** A flag whose value is a key or a prefix. */
export function keyFlag(name: string, value: string, usage: string): FlagSpec {
  return { ...flag(name, 'string', value, usage), isKey: true };
}

export const WRITE_OUT: FlagSpec = {
  ...flag('write-out', 'string', 'simple', 'set the output format (fields, json, protobuf, simple, table)', 'w'),
  choices: ['fields', 'json', 'protobuf', 'simple', 'table'],
};

const JSON_FLAG = flag('json', 'bool', 'false', 'the same as -w json');

/** Adds --json wherever --write-out is. It is only another spelling, with no value or environment variable of its own. */
export function withJson(specs: readonly FlagSpec[]): FlagSpec[] {
  return specs.flatMap((spec) => (spec.name === WRITE_OUT.name ? [spec, JSON_FLAG] : spec));
}

/** Invalid command line. Texts are those of pflag, etcdctl's flag library. */
export class FlagError extends Error {
  /** A line to go below the message, or ''. */
  readonly suggestion: string;

  constructor(message: string, suggestion = '') {
    super(message);
    this.suggestion = suggestion;
  }
}

/** Thrown for --help and -h. */
export class HelpRequested extends Error {}

type Value = boolean | string | number | string[];

/** Flags of a command line, with their values. */
export class Flags {
  readonly specs: readonly FlagSpec[];
  readonly #values = new Map<string, Value>();
  readonly #changed = new Set<string>();
  /** --help was given. Errors in the rest of the line take precedence. */
  #help = false;

  constructor(specs: readonly FlagSpec[]) {
    this.specs = withJson(specs);
    for (const spec of specs)
      this.#values.set(spec.name, spec.type === 'stringArray' ? [] : (convert(spec, spec.value) as Value));
  }

  /** Whether a flag was set on the command line or by the environment. */
  changed(name: string): boolean {
    return this.#changed.has(name);
  }

  bool(name: string): boolean {
    return this.#values.get(name) as boolean;
  }

  string(name: string): string {
    return this.#values.get(name) as string;
  }

  /** @returns undefined if the flag was not given */
  optional(name: string): string | undefined {
    return this.changed(name) ? this.string(name) : undefined;
  }

  /** @returns the value, limited to the safe integers, which suffice for revisions and limits */
  int(name: string): number {
    return this.#values.get(name) as number;
  }

  /** @returns milliseconds */
  duration(name: string): number {
    return this.#values.get(name) as number;
  }

  strings(name: string): string[] {
    return this.#values.get(name) as string[];
  }

  /** @returns Go's error text, or undefined */
  set(spec: FlagSpec, text: string): string | undefined {
    const value = convert(spec, text);
    if (value instanceof FlagError) return value.message;
    if (spec === JSON_FLAG) return this.set(WRITE_OUT, value ? 'json' : 'simple');
    // A repeated list flag appends. The first one replaces the default.
    const before = Array.isArray(value) && this.#changed.has(spec.name) ? this.strings(spec.name) : [];
    this.#values.set(spec.name, Array.isArray(value) ? [...before, ...value] : value);
    this.#changed.add(spec.name);
    return undefined;
  }

  /**
   * Parses flags as pflag does: anywhere among the arguments, as `--f=v`, `--f v`, `-f v`, `-fv`, `-f=v`, or without a value
   * for booleans. Everything after `--` is an argument.
   * @param programAt the index of the argument that names a program to run
   * @returns the arguments, and the number of them before `--` (or -1)
   * @throws FlagError, HelpRequested
   */
  parse(args: readonly string[], programAt = Infinity): { args: string[]; dash: number } {
    const parsed = this.#parse(args, args.includes('--') ? Infinity : programAt);
    if (this.#help) throw new HelpRequested();
    return parsed;
  }

  #parse(args: readonly string[], programAt: number): { args: string[]; dash: number } {
    const rest: string[] = [];
    for (let i = 0; i < args.length; i++) {
      const arg = args[i]!;
      if (arg === '--') return { args: [...rest, ...args.slice(i + 1)], dash: rest.length };
      // etcdctl rejects --json here. Accepting it would run the program without that flag.
      if (rest.length > programAt && cut(arg)[0] === '--json')
        throw new FlagError('unknown flag: --json', 'To give a command its own flags, put -- before it.');
      if (arg.startsWith('--')) i = this.#long(args, i);
      else if (arg.startsWith('-') && arg !== '-') i = this.#shorts(args, i);
      else rest.push(arg);
    }
    return { args: rest, dash: -1 };
  }

  #long(args: readonly string[], i: number): number {
    const arg = args[i]!;
    const [name, given] = cut(arg.slice(2));
    if (name === '' || name.startsWith('-') || arg[2] === '=') throw new FlagError(`bad flag syntax: ${arg}`);
    const spec = this.specs.find((s) => s.name === name);
    if (spec === undefined) {
      if (name === 'help') {
        this.#help = given === undefined || parseBool(given) === true;
        return i;
      }
      const names = [...this.specs.map((s) => `--${s.name}`), '--help'];
      throw new FlagError(`unknown flag: --${name}`, didYouMean(`--${name}`, names));
    }
    if (given !== undefined) this.#set(spec, given, `--${name}`);
    else if (spec.type === 'bool') this.#set(spec, 'true', `--${name}`);
    else if (i + 1 < args.length) {
      this.#set(spec, args[i + 1]!, `--${name}`);
      return i + 1;
    } else throw new FlagError(`flag needs an argument: --${name}`);
    return i;
  }

  #shorts(args: readonly string[], i: number): number {
    const cluster = args[i]!.slice(1);
    for (let at = 0; at < cluster.length; at++) {
      const letter = cluster[at]!;
      const spec = this.specs.find((s) => s.short === letter);
      if (spec === undefined) {
        if (letter === 'h') {
          this.#help = true;
          continue;
        }
        throw new FlagError(`unknown shorthand flag: ${quoteRune(letter)} in -${cluster.slice(at)}`);
      }
      const label = `-${letter}, --${spec.name}`;
      const rest = cluster.slice(at + 1);
      if (rest.startsWith('=')) {
        this.#set(spec, rest.slice(1), label);
        return i;
      }
      if (spec.type === 'bool') {
        this.#set(spec, 'true', label);
        continue;
      }
      if (rest !== '') {
        this.#set(spec, rest, label);
        return i;
      }
      if (i + 1 >= args.length) throw new FlagError(`flag needs an argument: ${quoteRune(letter)} in -${cluster}`);
      this.#set(spec, args[i + 1]!, label);
      return i + 1;
    }
    return i;
  }

  #set(spec: FlagSpec, text: string, label: string): void {
    const complaint = this.set(spec, text);
    if (complaint === undefined) return;
    throw new FlagError(`invalid argument ${quote(text)} for ${quote(label)} flag: ${complaint}`);
  }
}

export function wantsHelp(args: readonly string[]): boolean {
  return args.includes('--help') || args.includes('-h');
}

/** @returns whether the next word is the value of this flag. True for unknown flags */
export function takesNext(specs: readonly FlagSpec[], word: string): boolean {
  if (word.includes('=')) return false;
  if (word.startsWith('--')) {
    if (word === '--help') return false;
    return withJson(specs).find((s) => s.name === word.slice(2))?.type !== 'bool';
  }
  if (word.length !== 2 || word === '-h') return false;
  return specs.find((s) => s.short === word[1])?.type !== 'bool';
}

function cut(text: string): [string, string | undefined] {
  const at = text.indexOf('=');
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

function quoteRune(letter: string): string {
  return `'${letter}'`;
}

function convert(spec: FlagSpec, text: string): Value | FlagError {
  if (!spec.isKey && !isUtf8(text)) return new FlagError('the value is not UTF-8');
  switch (spec.type) {
    case 'string':
      return text;
    case 'strings':
      return text === '' ? [] : text.split(',');
    case 'stringArray':
      return [text];
    case 'bool': {
      const value = parseBool(text);
      return typeof value === 'string' ? new FlagError(value) : value;
    }
    case 'int': {
      const value = parseInteger(text, 0, 'ParseInt');
      return typeof value === 'string' ? new FlagError(value) : saturate(value);
    }
    case 'uint': {
      const value = parseInteger(text, 0, 'ParseUint');
      return typeof value === 'string' ? new FlagError(value) : saturate(value);
    }
    case 'duration': {
      const value = parseDurationMs(text);
      return typeof value === 'string' ? new FlagError(value) : value;
    }
  }
}

/** Limits a value to the safe integers. */
export function saturate(value: bigint): number {
  const max = BigInt(Number.MAX_SAFE_INTEGER);
  if (value > max) return Number.MAX_SAFE_INTEGER;
  return value < -max ? Number.MIN_SAFE_INTEGER : Number(value);
}
