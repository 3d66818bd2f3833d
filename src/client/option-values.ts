import { wrongType } from './encode.js';

export const DURATION = 'a number that is not negative';

export function isDuration(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

/** What a value must be, and the test for it. */
type Rule = readonly [wanted: string, isPossible: (value: unknown) => boolean];

const DURATIONS: Rule = [DURATION, isDuration];
const COUNTS: Rule = ['a whole number above 0', (value) => Number.isSafeInteger(value) && (value as number) > 0];
const SIZES: Rule = ['a number above 0', (value) => typeof value === 'number' && value > 0];
/** 0 and 1 mean what they seem to. Text does not: `{ prefix: 'app/' }` and `{ prefix: 'false' }` would both count as true. */
const SWITCHES: Rule = ['true or false', (value) => typeof value === 'boolean' || value === 0 || value === 1];

const SWITCH_NAMES = [
  ...['prefix', 'fromKey', 'prevKv', 'ignoreValue', 'ignoreLease', 'serializable', 'keysOnly', 'countOnly'],
  ...['idempotent', 'requireLeader', 'insecureSkipVerify'],
];
const DURATION_NAMES = [
  ...['timeoutMs', 'waitMs', 'dialTimeoutMs', 'requestTimeoutMs', 'keepaliveTimeMs', 'keepaliveTimeoutMs'],
  'watchProgressIntervalMs',
];

/** An option has the same meaning wherever the client takes it. The encoder checks the other fields of requests. */
const RULES = new Map<string, Rule>([
  ...SWITCH_NAMES.map((name) => [name, SWITCHES] as const),
  ...DURATION_NAMES.map((name) => [name, DURATIONS] as const),
  ['maxRequestBytes', SIZES],
  ['maxReceiveBytes', SIZES],
  ['ttl', ['a whole number of seconds above 0', COUNTS[1]]],
  ['pageSize', COUNTS],
  ['balance', ['round-robin or pinned', (value) => value === 'round-robin' || value === 'pinned']],
  ['servername', ['a host name', (value) => typeof value === 'string' && /^[\w.:-]+$/.test(value)]],
  ['signal', ['an AbortSignal', (value) => typeof (value as AbortSignal).addEventListener === 'function']],
]);

/**
 * Refuses the impossible values of options. Null and undefined count as absent.
 * @param names the options that the caller takes; default: all
 * @throws KeelError ERR_INVALID_ARGUMENT
 */
export function checkValues(options: object, names: object = options): void {
  for (const name in options) {
    const value = (options as Record<string, unknown>)[name];
    const rule = RULES.get(name);
    if (rule === undefined || value === undefined || value === null || rule[1](value)) continue;
    if (Object.hasOwn(names, name)) throw wrongType(name, rule[0], value);
  }
}
