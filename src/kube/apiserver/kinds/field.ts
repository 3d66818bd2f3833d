/**
 * A value under validation. What is wrong with it is reported at its path, in the words of Kubernetes. Its fields and
 * items share its list of errors.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import { isNumeric } from '../../api/encoding/whole-json.js';
import type { FieldError } from '../../api/field-error.js';
import {
  duplicate,
  ERROR_CHARS_MAX,
  ERRORS_MAX,
  fieldNotFound,
  forbiddenField,
  invalid,
  notAmong,
  notSupported,
  required,
  tooLong,
  tooMany,
} from '../../api/field-error.js';
import { equalJson } from '../../api/json-value.js';

export const IMMUTABLE = 'field is immutable';
export const NOT_NEGATIVE = 'must be greater than or equal to 0';
const INT32_MAX = 2147483647;

/** Lists what is wrong with a text. */
export type TextCheck = (text: string) => readonly string[];
type Text = Field<string | null | undefined>;
/** Type of a field, which is absent where its holder is. */
type FieldValue<T, K extends keyof NonNullable<T>> =
  | NonNullable<T>[K]
  | (T extends null | undefined ? undefined : never);

interface Errors {
  length: number;
  push(error: FieldError): void;
}

/** Thrown to end a validation that has found enough. */
const ENOUGH = new Error('too many errors');

export class Field<T = unknown> {
  readonly value: T;
  readonly #errors: Errors;
  readonly #holder: Field | undefined;
  /** Name in the holder; `[0]` in a list, `[cpu]` in a map. */
  readonly #step: string;

  constructor(value: T, errors: Errors, holder?: Field, step = '') {
    this.value = value;
    this.#errors = errors;
    this.#holder = holder;
    this.#step = step;
  }

  /** `spec.containers[0].image` */
  get path(): string {
    const before = this.#holder?.path ?? '';
    return before === '' || this.#step.startsWith('[') ? before + this.#step : `${before}.${this.#step}`;
  }

  /** Number of errors so far, in the whole object. */
  get errorCount(): number {
    return this.#errors.length;
  }

  at<K extends keyof NonNullable<T> & string>(name: K): Field<FieldValue<T, K>> {
    return new Field(this.value?.[name] as FieldValue<T, K>, this.#errors, this, name);
  }

  items<I>(this: Field<readonly I[] | null | undefined>): Field<I>[] {
    return (this.value ?? []).map((item, i) => new Field(item, this.#errors, this, `[${i}]`));
  }

  /** Value in a map. */
  entry<V>(this: Field<Readonly<Record<string, V>> | null | undefined>, name: string): Field<V | undefined> {
    return new Field(getOwn(this.value, name), this.#errors, this, `[${name}]`);
  }

  entries<V>(this: Field<Readonly<Record<string, V>> | null | undefined>): [name: string, value: Field<V>][] {
    return Object.keys(this.value ?? {}).map((name) => [name, this.entry(name) as Field<V>]);
  }

  /** Another value at this path. */
  with<V>(value: V): Field<V> {
    return new Field(value, this.#errors, this.#holder, this.#step);
  }

  /** This value where Kubernetes reports it under another name. */
  named(name: string): Field<T> {
    return new Field(this.value, this.#errors, this.#holder, name);
  }

  /** A value where Kubernetes reports it below this one, under a name that the type lacks. */
  below<V>(name: string, value: V): Field<V> {
    return new Field(value, this.#errors, this, name);
  }

  /** This value where Kubernetes reports it under another path. */
  as(path: string): Field<T> {
    return new Field(this.value, this.#errors, undefined, path);
  }

  /** Runs a check that returns its errors. */
  run(check: (value: T, path: string) => readonly FieldError[]): void {
    for (const error of check(this.value, this.path)) this.#errors.push(error);
  }

  required(detail?: string): void {
    this.#errors.push(required(this.path, detail));
  }

  invalid(detail: string, value: unknown = this.value): void {
    this.#errors.push(invalid(this.path, value, detail));
  }

  /** Like `invalid`, where the value would not help. */
  invalidAsIs(detail: string): void {
    this.#errors.push({ type: 'FieldValueInvalid', field: this.path, message: `Invalid value: ${detail}` });
  }

  forbidden(detail: string): void {
    this.#errors.push(forbiddenField(this.path, detail));
  }

  notSupported(supported: readonly string[], value: unknown = this.value): void {
    this.#errors.push(notSupported(this.path, value, supported));
  }

  notFound(value: unknown = this.value, detail?: string): void {
    const error = fieldNotFound(this.path, value);
    this.#errors.push(detail === undefined ? error : { ...error, message: `${error.message}: ${detail}` });
  }

  duplicate(value: unknown = this.value, detail?: string): void {
    const error = duplicate(this.path, value);
    this.#errors.push(detail === undefined ? error : { ...error, message: `${error.message}: ${detail}` });
  }

  tooLong(bytesMax: number): void {
    this.#errors.push(tooLong(this.path, bytesMax));
  }

  /** Adds a warning, inside `warningsOf`. */
  warn(message: string): void {
    this.#errors.push({ type: 'FieldValueInvalid', field: this.path, message });
  }

  /** Requires an item in a list. */
  notEmpty(this: Field<readonly unknown[] | null | undefined>, detail?: string): void {
    if (!this.value?.length) this.required(detail);
  }

  /** Limits the length of a list. */
  atMost(this: Field<readonly unknown[] | null | undefined>, most: number): void {
    const { length } = this.value ?? [];
    if (length > most) this.#errors.push(tooMany(this.path, length, most));
  }

  /** Reports a value that `seen` has already, and adds it. */
  once(seen: Set<unknown>, value: unknown = this.value): void {
    if (seen.has(value)) this.duplicate(value);
    seen.add(value);
  }

  /** Checks a text, which may not be absent or empty. */
  mandatory(this: Text, check?: TextCheck, detail?: string): void {
    if (!this.value) this.required(detail);
    else if (check !== undefined) this.matches(check);
  }

  /** Checks a text unless it is absent or empty. */
  optional(this: Text, check: TextCheck): void {
    if (this.value) this.matches(check);
  }

  /** Checks a text, also an empty one. */
  matches(this: Text, check: TextCheck): void {
    const text = this.value ?? '';
    for (const why of check(text)) this.invalid(why, text);
  }

  /** An empty text counts as a value here. */
  oneOf(this: Text, values: readonly string[]): void {
    const { value } = this;
    if (value !== undefined && value !== null && !values.includes(value)) this.notSupported(values);
  }

  mandatoryOneOf(this: Text, values: readonly string[]): void {
    if (!this.value) this.required();
    else this.oneOf(values);
  }

  inRange(this: Field<number | undefined>, least: number, most = INT32_MAX): void {
    const { value } = this;
    if (value === undefined || (value >= least && value <= most)) return;
    this.invalid(`must be between ${least} and ${most}, inclusive`);
  }

  /** Refuses negative values of these fields. */
  notNegative(...names: (keyof NonNullable<T> & string)[]): void {
    for (const name of names) {
      const property = this.at(name);
      if (isNumeric(property.value) && property.value < 0) property.invalid(NOT_NEGATIVE);
    }
  }

  /** Refuses a change. */
  unchanged(old: T, detail = IMMUTABLE): void {
    if (!equalJson(this.value, old)) this.invalid(detail);
  }
}

/**
 * Returns what a validation reports of an object, up to the limits of errors.
 * @param old stored object, whose own errors are left out: it may be older than a rule, and must stay changeable
 */
export function errorsOf<T>(object: T, validate: (field: Field<T>) => void, old?: T): FieldError[] {
  const errors = collect(object, validate);
  return errors.length === 0 || old === undefined
    ? errors
    : collect(object, validate, notAmong(collect(old, validate)));
}

/** Returns the warnings about an object, each after its path, within the limits of errors. */
export function warningsOf<T>(object: T, warn: (field: Field<T>) => void): string[] {
  return collect(object, warn).map(({ field, message }) => (field === '' ? message : `${field}: ${message}`));
}

function collect<T>(object: T, validate: (field: Field<T>) => void, counts?: (error: FieldError) => boolean) {
  const errors: FieldError[] = [];
  let chars = 0;
  const bounded: Errors = {
    length: 0,
    push(error) {
      this.length++;
      if (counts?.(error) === false) return;
      errors.push(error);
      chars += error.field.length + error.message.length;
      if (errors.length >= ERRORS_MAX || chars > ERROR_CHARS_MAX) throw ENOUGH;
    },
  };
  try {
    validate(new Field(object, bounded));
  } catch (err) {
    if (err !== ENOUGH) throw err;
  }
  return errors;
}
