import type { OptionNames, OptionRules } from '../base/util/option-check.js';
import { optionCheck } from '../base/util/option-check.js';
import { wrongType } from './encode.js';
import { KeelError } from './errors.js';
import { checkValues } from './option-values.js';

export const CALL_NAMES = { timeoutMs: true, signal: true, requireLeader: true } as const;
/** A call that takes no guard must refuse one, since it would write without it. */
export const GUARD_ALIAS = { guard: 'txn({ compare, success })' };
export const CALL_ALIASES = { timeout: 'timeoutMs', deadline: 'timeoutMs', abortSignal: 'signal', ...GUARD_ALIAS };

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

/**
 * Makes the check of a call's options. It throws ERR_INVALID_ARGUMENT for one that is plainly meant as another,
 * and for an impossible value.
 */
export function optionsOf<T>(
  subject: string,
  names: OptionNames<T>,
  aliases: NonNullable<OptionRules['aliases']> = {},
): (options: T | undefined) => void {
  const check = optionCheck<T>(subject, names, { aliases, error: InvalidOption });
  return (options) => {
    if (options === undefined || options === null) return;
    if (typeof options !== 'object') throw wrongType(`${subject}: the options`, 'an object', options);
    if (options instanceof AbortSignal) throw new InvalidOption(`${subject}: pass the signal as { signal }`);
    check(options);
    checkValues(options, names);
  };
}

/** Makes the check for a call that takes these options besides CallOptions. */
export function callOptions(
  subject: string,
  names: Readonly<Record<string, true>>,
  aliases: NonNullable<OptionRules['aliases']> = {},
): (options: object | undefined) => void {
  return optionsOf<object>(subject, { ...CALL_NAMES, ...names }, { ...CALL_ALIASES, ...aliases });
}

/** Returns only the CallOptions among a call's options. */
export function callPart<T extends object>(options: T): Pick<T, keyof T & keyof typeof CALL_NAMES> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => Object.hasOwn(CALL_NAMES, name))) as T;
}

/** Makes the check for a call whose only option is `signal`. */
export function signalOnly(subject: string): (options: { readonly signal?: AbortSignal } | undefined) => void {
  const timeout = 'signal: AbortSignal.timeout(ms)';
  return optionsOf<object>(subject, { signal: true }, { abortSignal: 'signal', timeout, timeoutMs: timeout });
}
