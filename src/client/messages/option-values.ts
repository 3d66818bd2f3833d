/**
 * Reads the values of options as programs pass them: text from the environment, NaN for an unset variable, -1 for no limit.
 * A value without a clear meaning causes a warning. It is refused only where a guess could change the result of a call.
 */
import { wrongType } from './encode.js';

export interface Rule {
  /** What the value should be, for messages. */
  readonly wanted: string;
  /** Returns the clear meaning of a value, or undefined if it has none. */
  read(value: unknown): unknown;
  /** Returns what counts in place of any other value: undefined for the default, or REFUSED. */
  guess(value: unknown): unknown;
}

export type Rules = Readonly<Record<string, Rule>>;

const REFUSED = Symbol('refused');
const refuse = () => REFUSED;
const useDefault = () => undefined;

/** Returns NaN for anything but a number and the text of one. */
function numberOf(value: unknown): number {
  if (typeof value === 'number') return value;
  return typeof value === 'string' && value.trim() !== '' ? Number(value) : Number.NaN;
}

function numberIf(isPossible: (number: number) => boolean): Rule['read'] {
  return (value) => {
    const number = numberOf(value);
    return isPossible(number) ? number : undefined;
  };
}

function switchOf(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const text = `${value}`.trim();
  if (/^(1|t|true|y|yes|on)$/i.test(text)) return true;
  return /^(|0|f|false|n|no|off)$/i.test(text) ? false : undefined;
}

const DURATION: Rule = {
  wanted: 'a number that is not negative',
  read: numberIf((number) => number >= 0),
  guess: useDefault,
};

/** A duration for which 0 has a meaning of its own, such as no timeout. A negative number means the same. */
const DURATION_OR_NONE: Rule = { ...DURATION, guess: (value) => (numberOf(value) < 0 ? 0 : undefined) };

const SIZE: Rule = {
  wanted: 'a number above 0, or -1 for no limit',
  read: (value) => (numberOf(value) === -1 ? Number.POSITIVE_INFINITY : numberIf((size) => size > 0)(value)),
  guess: () => Number.POSITIVE_INFINITY,
};

export const COUNT: Rule = {
  wanted: 'a whole number above 0',
  read: numberIf((number) => Number.isSafeInteger(number) && number > 0),
  guess: useDefault,
};

/** A limit that may come from a query string, where an empty field means the default. Its sender should learn of a mistake. */
export function countOr(byDefault: number): Rule {
  return { ...COUNT, read: (value) => (value === '' ? byDefault : COUNT.read(value)), guess: refuse };
}

const SWITCH: Rule = { wanted: 'true or false', read: switchOf, guess: Boolean };

/** `get('', { prefix: 'app/' })` must not read all keys. */
const RANGE_SWITCH: Rule = {
  ...SWITCH,
  guess: (value) => (typeof value === 'number' || !Number.isNaN(numberOf(value)) ? Boolean(value) : REFUSED),
};

const CLEAR_SWITCH: Rule = { ...SWITCH, guess: (value) => (value ? REFUSED : false) };

/** A call that deletes a range, or grants rights to it, extends its key only for a clear yes. */
export const CLEAR_RANGE: Rules = { prefix: CLEAR_SWITCH, fromKey: CLEAR_SWITCH };

/** The `ttl` of `put` and `update`. By default, a key that was meant to expire would stay for ever. */
export const KEY_TTL: Rule = { ...COUNT, wanted: 'a whole number of seconds above 0', guess: refuse };

/** An option has the same meaning wherever the client takes it. The encoder checks the other fields of requests. */
const RULES: Rules = {
  prefix: RANGE_SWITCH,
  fromKey: RANGE_SWITCH,
  prevKv: SWITCH,
  ignoreValue: SWITCH,
  ignoreLease: SWITCH,
  serializable: SWITCH,
  keysOnly: SWITCH,
  countOnly: SWITCH,
  idempotent: SWITCH,
  rerunAfterCrash: CLEAR_SWITCH,
  requireLeader: SWITCH,
  timeoutMs: DURATION_OR_NONE,
  requestTimeoutMs: DURATION_OR_NONE,
  keepaliveTimeMs: DURATION_OR_NONE,
  watchProgressIntervalMs: DURATION_OR_NONE,
  // The store raises a TTL of 0 to the shortest one that it grants.
  ttl: DURATION_OR_NONE,
  dialTimeoutMs: DURATION,
  keepaliveTimeoutMs: DURATION,
  // A negative waitMs is rejected because it is ambiguous: it could mean "wait for ever" or "the deadline has passed".
  waitMs: { ...DURATION, guess: refuse },
  maxRequestBytes: SIZE,
  maxReceiveBytes: SIZE,
  shareRequests: SWITCH,
  pageSize: COUNT,
  reverse: CLEAR_SWITCH,
  onInvalid: {
    wanted: 'a function',
    read: (value) => (typeof value === 'function' ? value : undefined),
    guess: refuse,
  },
  balance: {
    wanted: 'round-robin or pinned',
    read: (value) => (value === 'round-robin' || value === 'pinned' ? value : undefined),
    guess: useDefault,
  },
  // Only `true` itself turns the check of certificates off.
  insecureSkipVerify: {
    ...SWITCH,
    read: (value) => (typeof value === 'boolean' ? value : undefined),
    guess: useDefault,
  },
  servername: {
    wanted: 'a host name',
    read: (value) => (typeof value === 'string' && /^[\w.:-]+$/.test(value) ? value : undefined),
    guess: useDefault,
  },
  signal: {
    wanted: 'an AbortSignal',
    read: (value) => (typeof (value as AbortSignal).addEventListener === 'function' ? value : undefined),
    guess: (value) => (value ? REFUSED : undefined),
  },
};

/** Returns the rules for the options that a call takes. @param own rules that hold for this call alone */
export function rulesFor(names: object, own: Rules = {}): ReadonlyMap<string, Rule> {
  return new Map(Object.entries({ ...RULES, ...own }).filter(([name]) => Object.hasOwn(names, name)));
}

/**
 * Returns the options with values of their declared types. It copies them only if a value changes. Null counts as absent.
 * @throws KeelError ERR_INVALID_ARGUMENT
 */
export function readValues<T extends object>(options: T, rules: ReadonlyMap<string, Rule>): T {
  let copy: Record<string, unknown> | undefined;
  for (const name in options) {
    const rule = rules.get(name);
    const value = options[name];
    if (rule === undefined || value === undefined) continue;
    const meant = value === null ? undefined : (rule.read(value) ?? guessed(name, rule, value));
    if (meant === value) continue;
    copy ??= copyOf(options);
    copy[name] = meant;
  }
  return (copy as T | undefined) ?? options;
}

/** Unlike a spread, this keeps the options that an object inherits. */
function copyOf(options: object): Record<string, unknown> {
  const copy: Record<string, unknown> = {};
  for (const name in options) copy[name] = (options as typeof copy)[name];
  return copy;
}

/** The options about whose values this process has been warned. */
const warned = new Set<string>();

function guessed(name: string, rule: Rule, value: unknown): unknown {
  const meant = rule.guess(value);
  if (meant === REFUSED) throw wrongType(name, rule.wanted, value);
  if (warned.has(name)) return meant;
  warned.add(name);
  const outcome = meant === undefined ? 'the default applies' : `it counts as ${meant}`;
  process.emitWarning(`${wrongType(name, rule.wanted, value).message}; ${outcome}`, { code: 'WARN_INVALID_OPTION' });
  return meant;
}
