/** Expressions in CEL that select devices. They are compiled to be validated; nothing here evaluates them. */
import type { CELDeviceSelector, DeviceSelector } from '../../../api/api-types.js';
import { BOOL, CompileError, compile, DYN, formatType, mapOf, STRING, struct, typeOf } from '../../../api/cel/index.js';
import type { Field } from '../field.js';
import { ITEMS_MAX, list } from './device-rules.js';

const EXPRESSION_BYTES_MAX = 10 * 1024;

const DEVICE = struct('kubernetes.DRADevice', {
  driver: STRING,
  attributes: mapOf(STRING, mapOf(STRING, DYN)),
  capacity: mapOf(STRING, mapOf(STRING, typeOf('kubernetes.Quantity'))),
});

function validateExpression(expression: Field<CELDeviceSelector['expression']>): void {
  if (Buffer.byteLength(expression.value) > EXPRESSION_BYTES_MAX) return expression.tooLong(EXPRESSION_BYTES_MAX);
  try {
    const { type } = compile(expression.value, new Map([['device', DEVICE]]));
    if (type === BOOL || type === DYN) return;
    expression.invalid(`must evaluate to bool or the unknown type, not ${formatType(type, {})}`);
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    expression.invalid(`compilation failed: ${error.message}`);
  }
}

export const SELECTORS = list<DeviceSelector>(ITEMS_MAX, (selector) => {
  const { cel } = selector.value;
  if (cel === undefined) selector.at('cel').required();
  else validateExpression(selector.at('cel').at('expression').with(cel.expression));
});
