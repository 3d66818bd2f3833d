import type { OptionNames, OptionRules } from '../../base/util/objects/option-check.js';
import { optionCheck } from '../../base/util/objects/option-check.js';
import { KeelError } from '../errors.js';
import { wrongType } from './encode.js';
import type { Rules } from './option-values.js';
import { readValues, rulesFor } from './option-values.js';

export const CALL_NAMES = { timeoutMs: true, signal: true, requireLeader: true } as const;
/** A call that takes no guard must refuse one, since it would write without it. */
export const GUARD_ALIAS = { guard: 'a call that takes a guard: put, delete, update or stm' };
export const CALL_ALIASES = { timeout: 'timeoutMs', deadline: 'timeoutMs', abortSignal: 'signal', ...GUARD_ALIAS };
/** For a call that takes a signal, but no timeout. */
export const TIMEOUT_AS_SIGNAL = {
  abortSignal: 'signal',
  timeout: 'signal: AbortSignal.timeout(ms)',
  timeoutMs: 'signal: AbortSignal.timeout(ms)',
};

export const RANGE_NAMES = { rangeEnd: true, prefix: true, fromKey: true } as const;
/** As etcdctl, Go's client, jetcd and etcd v2 spell them. */
export const RANGE_ALIASES = {
  withPrefix: 'prefix',
  isPrefix: 'prefix',
  recursive: 'prefix',
  withFromKey: 'fromKey',
  withRange: 'rangeEnd',
  range: 'rangeEnd',
  end: 'rangeEnd',
  endKey: 'rangeEnd',
};

class InvalidOption extends KeelError {
  constructor(message: string) {
    super('ERR_INVALID_ARGUMENT', message);
  }
}

/** Returns a call's options with values of their declared types. @throws KeelError ERR_INVALID_ARGUMENT */
export type OptionReader<T> = <Given extends T>(options: Given | undefined) => Given;

/**
 * Makes the reader of a call's options. It refuses an option that is plainly meant as another.
 * @param ownRules for the values that this call reads more strictly than other calls
 */
export function optionsOf<T>(
  subject: string,
  names: OptionNames<T>,
  aliases: NonNullable<OptionRules['aliases']> = {},
  ownRules?: Rules,
): OptionReader<T> {
  const check = optionCheck<T>(subject, names, { aliases, error: InvalidOption });
  const rules = rulesFor(names, ownRules);
  return <Given extends T>(options: Given | undefined): Given => {
    // `condition && { ... }` gives any falsy value.
    if (!options) return {} as Given;
    if (typeof options !== 'object') throw wrongType(`${subject}: the options`, 'an object', options);
    if (options instanceof AbortSignal) throw new InvalidOption(`${subject}: pass the signal as { signal }`);
    const meant = isKeyValue(options) ? withoutKeyValue(subject, options, names) : options;
    check(meant);
    return readValues(meant, rules);
  };
}

const KEY_VALUE_FIELDS = ['createRevision', 'modRevision', 'version', 'lease', 'key', 'value'];
/** The calls for which this process has been warned about a key-value. */
const warned = new Set<string>();

/** Programs pass the key-value that they have read as the options, to keep its lease. Its `version` is then not meant as a condition. */
function isKeyValue(options: object): boolean {
  return 'createRevision' in options && 'modRevision' in options && 'version' in options;
}

function withoutKeyValue<T extends object>(subject: string, options: T, names: object): T {
  const ignored = KEY_VALUE_FIELDS.filter((name) => !Object.hasOwn(names, name));
  const message = `${subject}: the options are a key-value, whose fields ${ignored.join(', ')} have no effect, and are no condition`;
  if (!warned.has(subject)) process.emitWarning(message, { code: 'WARN_UNKNOWN_OPTION' });
  warned.add(subject);
  return Object.fromEntries(Object.entries(options).filter(([name]) => !ignored.includes(name))) as T;
}

/** Makes the reader for a call that takes these options besides CallOptions. */
export function callOptions(
  subject: string,
  names: Readonly<Record<string, true>>,
  aliases: NonNullable<OptionRules['aliases']> = {},
  ownRules?: Rules,
): OptionReader<object> {
  return optionsOf<object>(subject, { ...CALL_NAMES, ...names }, { ...CALL_ALIASES, ...aliases }, ownRules);
}

/** Returns only the CallOptions among a call's options. */
export function callPart<T extends object>(options: T): Pick<T, keyof T & keyof typeof CALL_NAMES> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => Object.hasOwn(CALL_NAMES, name))) as T;
}

/** Makes the reader for a call whose only option is `signal`. */
export function signalOnly(subject: string): OptionReader<object> {
  return optionsOf<object>(subject, { signal: true }, TIMEOUT_AS_SIGNAL);
}
