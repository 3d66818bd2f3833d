/** Checks of single values, shared by the validation of many kinds. Error texts are those of Kubernetes. */
import type { Condition } from '../../api/api-types.js';
import { checkQualifiedName } from '../../api/names.js';
import type { Field, TextCheck } from './field.js';
import { NOT_NEGATIVE } from './field.js';

const PORT_NAME_LENGTH_MAX = 15;
export const PROTOCOLS = ['SCTP', 'TCP', 'UDP'];

export type Rule<V> = (field: Field<V>) => void;
/** Table of the rules of a struct, by field. */
export type Rules<T> = { readonly [K in keyof T]?: Rule<T[K]> };
type TextRule = Rule<string | undefined>;

/** Makes the rule of a struct, which may be absent. @param across relates several fields */
export function struct<T>(table: Rules<NoInfer<T>>, across?: Rule<NoInfer<T>>): Rule<T | undefined> {
  const rules = Object.entries(table) as [keyof NonNullable<T> & string, Rule<unknown>][];
  return (field) => {
    if (field.value === undefined) return;
    for (const [name, rule] of rules) rule(field.at(name));
    across?.(field as Field<T>);
  };
}

export function each<I>(rule: Rule<I>): Rule<readonly I[] | undefined> {
  return (list) => {
    for (const item of list.items()) rule(item);
  };
}

/**
 * Makes the rule of a struct that has exactly one of some fields. The first that is set, in the order of the table, is
 * validated, and the others are refused.
 * @param seconds rules in place of that refusal
 */
export function exactlyOne<T>(table: Rules<T>, what: string, seconds: Rules<NoInfer<T>> = {}): Rule<T> {
  const names = Object.keys(table) as (keyof NonNullable<T> & keyof T & string)[];
  return (holder) => {
    const given = names.filter((name) => holder.value[name]);
    if (given.length === 0) holder.required(`must specify a ${what}`);
    for (const [i, name] of given.entries()) {
      const rule = (i === 0 ? table : seconds)[name] as Rule<unknown> | undefined;
      if (rule) rule(holder.at(name));
      else holder.at(name).forbidden(`may not specify more than 1 ${what}`);
    }
  };
}

export function all<V>(...rules: readonly Rule<V>[]): Rule<V> {
  return (field) => {
    for (const rule of rules) rule(field);
  };
}

/** Applies a rule unless the value is absent. An empty text is a value. */
export function ifSet<V>(rule: Rule<V>): Rule<V | undefined> {
  return (field) => {
    if (field.value !== undefined) rule(field as Field<V>);
  };
}

export const mandatory =
  (check?: TextCheck, detail?: string): TextRule =>
  (text) =>
    text.mandatory(check, detail);
export const optional =
  (check: TextCheck): TextRule =>
  (text) =>
    text.optional(check);
export const matches =
  (check: TextCheck): TextRule =>
  (text) =>
    text.matches(check);
export const oneOf =
  (...values: readonly string[]): TextRule =>
  (text) =>
    text.oneOf(values);
export const mandatoryOneOf =
  (...values: readonly string[]): TextRule =>
  (text) =>
    text.mandatoryOneOf(values);
export const inRange =
  (least: number, most?: number): Rule<number | undefined> =>
  (number) =>
    number.inRange(least, most);

export const REQUIRED: TextRule = mandatory();
export const NOT_EMPTY: Rule<readonly unknown[] | undefined> = (list) => list.notEmpty();

/** Service names of RFC 6335, for ports of containers and Services. */
export function checkPortName(name: string): string[] {
  const errors: string[] = [];
  if (name.length > PORT_NAME_LENGTH_MAX) errors.push(`must be no more than ${PORT_NAME_LENGTH_MAX} characters`);
  if (!/^[-a-z0-9]+$/.test(name)) {
    errors.push('must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)');
  }
  if (!/[a-z]/.test(name)) errors.push('must contain at least one letter (a-z)');
  if (name.includes('--')) errors.push('must not contain consecutive hyphens');
  if (/^-|-$/.test(name)) errors.push('must not begin or end with a hyphen');
  return errors;
}

/** @param before put before the error */
export function validatePort(port: Field<number | undefined>, before = ''): void {
  const { value } = port;
  if (value !== undefined && (value < 1 || value > 65535))
    port.invalid(`${before}must be between 1 and 65535, inclusive`);
}

/** Validates the number or name of a port. */
export function validateIntOrName(port: Field<number | string | undefined>): void {
  const { value } = port;
  if (typeof value === 'string') port.with(value).matches(checkPortName);
  else validatePort(port.with(value));
}

const CONFIG_KEY = /^[-._a-zA-Z0-9]+$/;

/** Keys of ConfigMaps and Secrets. */
export function checkConfigKey(key: string): string[] {
  const errors: string[] = [];
  if (key.length > 253) errors.push('must be no more than 253 characters');
  if (!CONFIG_KEY.test(key)) {
    errors.push(
      "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')",
    );
  }
  if (key === '.' || key === '..') errors.push(`must not be '${key}'`);
  else if (key.startsWith('..')) errors.push("must not start with '..'");
  return errors;
}

type IntOrPercent = Field<number | string | undefined>;

/** Validates a number or percentage, as in maxSurge. */
export function validateIntOrPercent(amount: IntOrPercent): void {
  const { value } = amount;
  if (typeof value === 'number' && value < 0) amount.invalid(NOT_NEGATIVE);
  if (typeof value === 'string' && !/^[0-9]+%$/.test(value)) {
    amount.invalid(
      "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')",
    );
  }
}

/** Refuses percentages above 100. */
export function validateHundredAtMost(amount: IntOrPercent): void {
  const { value } = amount;
  if (typeof value === 'string' && /^[0-9]+%$/.test(value) && Number.parseInt(value, 10) > 100) {
    amount.invalid('must not be greater than 100%');
  }
}

/** Zero as a number or a percentage. A text that is no number counts as zero. */
export function isZero(value: number | string | undefined): boolean {
  return typeof value === 'string' ? !/^(\d+%|[-+]?\d+)$/.test(value) || Number.parseInt(value, 10) === 0 : !value;
}

const REASON_BYTES_MAX = 1024;
const MESSAGE_BYTES_MAX = 32 * 1024;

function checkReason(reason: string): string[] {
  if (/^[A-Za-z]([\w,:]*\w)?$/.test(reason)) return [];
  return ["must start with a letter, have only letters, digits and '_,:', and end with a letter, a digit or '_'"];
}

/** Validates conditions of the type that newer kinds share. */
export function validateConditions(conditions: Field<Condition[] | undefined>): void {
  const types = new Set();
  for (const condition of conditions.items()) {
    const { reason, message } = condition.value;
    condition.once(types, condition.value.type);
    condition.at('type').mandatory(checkQualifiedName);
    condition.at('status').mandatoryOneOf(['False', 'True', 'Unknown']);
    condition.notNegative('observedGeneration');
    condition.at('lastTransitionTime').mandatory();
    condition.at('reason').mandatory(checkReason);
    if (reason.length > REASON_BYTES_MAX) condition.at('reason').tooLong(REASON_BYTES_MAX);
    if (Buffer.byteLength(message) > MESSAGE_BYTES_MAX) condition.at('message').tooLong(MESSAGE_BYTES_MAX);
  }
}
