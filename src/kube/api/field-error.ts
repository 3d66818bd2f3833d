/** Validation errors of single fields, which together make one Invalid Status. */
import { ApiError } from './api-error.js';
import { jsonText } from './encoding/whole-json.js';

export type FieldErrorType =
  | 'FieldValueRequired'
  | 'FieldValueInvalid'
  | 'FieldValueNotSupported'
  | 'FieldValueDuplicate'
  | 'FieldValueForbidden'
  | 'FieldValueNotFound'
  | 'FieldValueTooLong'
  | 'FieldValueTooMany'
  | 'FieldValueTypeInvalid'
  | 'InternalError';

export interface FieldError {
  readonly type: FieldErrorType;
  /** `spec.template.spec.containers[0].image`, `metadata.labels`. */
  readonly field: string;
  /** Text without the field's path: `Required value: name or generateName is required`. */
  readonly message: string;
}

/** Errors, and characters in them, at which a validation stops: each error may repeat a large part of the object. */
export const ERRORS_MAX = 1000;
export const ERROR_CHARS_MAX = 1024 * 1024;

/** Prints strings quoted and all else as JSON, like %#v and %q in Go. */
export function quoted(value: unknown): string {
  return value === undefined ? 'null' : jsonText(value);
}

function withDetail(head: string, detail: string | undefined): string {
  return detail === undefined || detail === '' ? head : `${head}: ${detail}`;
}

export function required(field: string, detail?: string): FieldError {
  return { type: 'FieldValueRequired', field, message: withDetail('Required value', detail) };
}
export function invalid(field: string, value: unknown, detail?: string): FieldError {
  return { type: 'FieldValueInvalid', field, message: withDetail(`Invalid value: ${quoted(value)}`, detail) };
}
export function notSupported(field: string, value: unknown, supported: readonly string[]): FieldError {
  const list = supported.map((s) => jsonText(s)).join(', ');
  const message = `Unsupported value: ${quoted(value)}: supported values: ${list}`;
  return { type: 'FieldValueNotSupported', field, message };
}
export function duplicate(field: string, value: unknown): FieldError {
  return { type: 'FieldValueDuplicate', field, message: `Duplicate value: ${quoted(value)}` };
}
export function forbiddenField(field: string, detail: string): FieldError {
  return { type: 'FieldValueForbidden', field, message: `Forbidden: ${detail}` };
}
export function fieldNotFound(field: string, value: unknown): FieldError {
  return { type: 'FieldValueNotFound', field, message: `Not found: ${quoted(value)}` };
}
/** @param bytes maximum length */
export function tooLong(field: string, bytes: number): FieldError {
  return { type: 'FieldValueTooLong', field, message: `Too long: may not be more than ${bytes} bytes` };
}
export function tooMany(field: string, actual: number, most: number): FieldError {
  return { type: 'FieldValueTooMany', field, message: `Too many: ${actual}: must have at most ${most} items` };
}
export function typeInvalid(field: string, value: unknown, detail: string): FieldError {
  return { type: 'FieldValueTypeInvalid', field, message: `Invalid value: ${quoted(value)}: ${detail}` };
}

/**
 * Makes a test for errors that are not among those of the stored object. Each of these excuses one error, at any index
 * of its list, since an update may move the item.
 */
export function notAmong(stored: readonly FieldError[]): (error: FieldError) => boolean {
  const keyOf = ({ field, message }: FieldError) => `${field.replace(/\[\d+\]/g, '[]')}: ${message}`;
  const counts = new Map<string, number>();
  for (const key of stored.map(keyOf)) counts.set(key, (counts.get(key) ?? 0) + 1);
  return (error) => {
    const key = keyOf(error);
    const left = counts.get(key) ?? 0;
    counts.set(key, left - 1);
    return left <= 0;
  };
}

/** 422 for an object of this group and kind, with one cause per error. The list must not be empty. */
export function invalidObject(group: string, kind: string, name: string, all: readonly FieldError[]): ApiError {
  const errors = all.slice(0, ERRORS_MAX);
  const subject = `${group === '' ? kind : `${kind}.${group}`} "${name}"`;
  const texts = [...new Set(errors.map((e) => `${e.field}: ${e.message}`))];
  const list = texts.length === 1 ? texts[0] : `[${texts.join(', ')}]`;
  return new ApiError(422, 'Invalid', `${subject} is invalid: ${list}`, {
    ...(name === '' ? {} : { name }),
    ...(group === '' ? {} : { group }),
    kind,
    causes: errors.map((e) => ({ reason: e.type, message: e.message, field: e.field })),
  });
}
