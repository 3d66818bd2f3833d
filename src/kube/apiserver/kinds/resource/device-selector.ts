/** Expressions in CEL that select devices. They are compiled to be validated; nothing here evaluates them. */
import type { CELDeviceSelector, DeviceSelector } from '../../../api/api-types.js';
import type { CelType } from '../../../api/cel/index.js';
import { BOOL, CompileError, compile, DYN, formatType, mapOf, STRING, struct, typeOf } from '../../../api/cel/index.js';
import type { Field } from '../field.js';
import { ITEMS_MAX, list } from './device-rules.js';

const EXPRESSION_BYTES_MAX = 10 * 1024;

const COST_MAX = 1_000_000;

const text = (sizeMax: number): CelType => ({ ...STRING, sizeMax });
const map = (keyBytes: number, value: CelType): CelType => ({ ...mapOf(text(keyBytes), value), sizeMax: 32 });
/** Values by domain and name. */
const named = (value: CelType): CelType => map(63, map(32, value));
const DEVICE = struct('kubernetes.DRADevice', {
  driver: text(63),
  allowMultipleAllocations: BOOL,
  attributes: named({ ...DYN, sizeMax: 64 }),
  capacity: named(typeOf('kubernetes.Quantity')),
});

function validateExpression(expression: Field<CELDeviceSelector['expression']>): void {
  if (Buffer.byteLength(expression.value) > EXPRESSION_BYTES_MAX) return expression.tooLong(EXPRESSION_BYTES_MAX);
  try {
    const { type, estimate } = compile(expression.value, new Map([['device', DEVICE]]), {
      bounds: DEVICE,
      isForDevice: true,
    });
    if (type.kind !== 'bool' && type.kind !== 'dyn') {
      expression.invalid(`must evaluate to bool or the unknown type, not ${formatType(type, {})}`);
    } else if (estimate > COST_MAX) expression.forbidden('too complex, exceeds cost limit');
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    expression.invalid(error.message);
  }
}

export const SELECTORS = list<DeviceSelector>(ITEMS_MAX, (selector) => {
  const { cel } = selector.value;
  if (cel === undefined) selector.at('cel').required();
  else validateExpression(selector.at('cel').at('expression').with(cel.expression));
});
