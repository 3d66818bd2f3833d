import { textOf } from '../../../../src/kube/api/cel/functions/operators.js';
import type { Value } from '../../../../src/kube/api/cel/index.js';
import { Optional } from '../../../../src/kube/api/cel/index.js';

/** Text of a value, to compare it with an expected one. */
export function shown(value: Value): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Optional) return value.value === undefined ? 'none' : `some(${shown(value.value)})`;
  return Array.isArray(value) ? `[${value.map(shown).join()}]` : textOf(value);
}
