/** Expressions: parsed, checked, estimated and evaluated up to the limit of their cost. */
import { functions } from '../../../../src/kube/api/cel/functions/index.js';
import type { CelType } from '../../../../src/kube/api/cel/index.js';
import {
  CompileError,
  CostExceeded,
  compile,
  DYN,
  evaluate,
  fromJson,
  listOf,
} from '../../../../src/kube/api/cel/index.js';
import type { FuzzTarget } from '../target.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';

const OVERLOADS = [...functions.values()].flat();
const MACROS = ['all', 'exists', 'exists_one', 'filter', 'map'];

const many = Array.from({ length: 20_000 }, (_, i) => i);
const VALUES = new Map(
  Object.entries({
    self: fromJson({ a: null, constructor: [1, 'a', { b: 2n ** 63n - 1n }], odd: '\ud800', toString: 1.5 }),
    text: 'a'.repeat(300_000),
    wide: '\u{1f600}'.repeat(100_000),
    digits: '1'.repeat(300_000),
    query: `/?${many.map((i) => `k${i}`).join('&')}`,
    numbers: fromJson(many),
    words: fromJson(many.map(String)),
    keyed: fromJson(many, { ...listOf(DYN), listKeys: [] }),
    table: fromJson(Object.fromEntries(many.map((i) => [i, i]))),
  }),
);
const VARIABLES = new Map([...VALUES.keys()].map((name) => [name, DYN]));

const BOUNDS = { ...listOf(DYN), sizeMax: 100 };

const LITERALS: Readonly<Record<string, readonly string[]>> = {
  bool: ['true', 'false'],
  int: ['0', '1', '-1', '9223372036854775807', '-9223372036854775808', '0x10'],
  uint: ['0u', '18446744073709551615u'],
  double: ['0.0', '1.5', '1e308', '(0.0/0.0)'],
  bytes: ['b""', "b'\\xff\\000'"],
  string: ['text', 'wide', 'digits', 'query', '"/" + self.odd', "r'''\\'''", '"\\U0001f600"'].concat(
    ['', 'a', '1', '1h', '1Gi', '1.2.3-a.1', '::1', '10.0.0.0/8', 'https://a:1/b?c=d', '2026-01-01T00:00:00Z']
      .concat(['Asia/Tokyo', '+01:00', '%s%d%.3f%e%x', '(a|b)*c', 'a*b|a', 'a{1000}b', 'uuid', 'constructor'])
      .map((text) => `'${text}'`),
  ),
  list: ['[]', 'numbers', 'words', 'keyed', 'self.constructor', '[null]'],
  map: ['{}', 'self', 'table'],
};

/** An expression that mostly has this type. @param bound whether the variable `x` exists */
function expression(draw: Draw, { kind, params }: CelType, depth: number, bound: boolean): string {
  const any = kind === 'dyn' || kind.length === 1;
  const inner = (type = DYN, isBound = bound) => expression(draw, type, depth - 1, isBound);
  const of = (name: string, isBound = bound) => inner({ kind: name, params: [] }, isBound);
  if (bound && draw.oneIn(5)) return 'dyn(x)';
  const literals = any ? draw.pick(Object.values(LITERALS)) : LITERALS[kind];
  if (literals !== undefined && (depth <= 0 || draw.oneIn(4))) return draw.pick(literals);
  if (depth < -2) return 'self.a';
  if (depth > 0 && draw.oneIn(3)) {
    const made = draw.either(
      () => `[${draw.long(`${inner(params[0])}, `, 50_000)}]`,
      () => `{${of('string')}: ${inner()}}`,
      () => `${of('list')}.${draw.pick(MACROS)}(x, ${of('bool', true)})`,
      () => `${of('list')}.map(x, ${inner(DYN, true)})`,
      () => `${of('map')}.transform${draw.pick(['List', 'Map', 'MapEntry'])}(k, x, ${inner(DYN, true)})`,
      () =>
        `(${draw.long(`${of('bool')} ${draw.pick(['&&', '||'])} `, 50_000)}has(self.a) ? ${inner()} : dyn(${inner()}))`,
      () => `self.?constructor.optMap(x, ${inner(DYN, true)})`,
      // Each step doubles a value or its type.
      () => `[${inner()}]${`.map(x, ${draw.pick(['[x, x]', '{x: x}', 'dyn(x) + dyn(x)'])})`.repeat(draw.times(60))}`,
    );
    return `dyn(${made})`;
  }
  const fitting = OVERLOADS.filter(({ result }) => any || result.kind === kind || result.kind.length === 1);
  const { name, isMethod, params: wanted } = draw.pick(fitting);
  const [first, ...rest] = wanted.map((type) => (type.kind.length === 1 ? `dyn(${inner()})` : inner(type)));
  if (isMethod) return `(${first}).${name}(${rest})`;
  if (name.startsWith('_[')) return `(${first})${name.slice(1, -2)}${rest}]`;
  if (/^[_@]/.test(name)) return `(${first} ${name.replace(/[_@]/g, '')} ${rest})`;
  return `${name.replace(/_$/, '')}(${[first ?? [], ...rest].flat()})`;
}

export const cel: FuzzTarget = {
  name: 'kube-cel',
  inputs: drawn((draw) => {
    const text = expression(draw, DYN, 3, false);
    // A loop shows steps that cost less than they take.
    return draw.oneIn(6) ? `numbers.all(y, dyn(${text}) != 0 || true)` : draw.long(text, 50_000);
  }),
  words: [...functions.keys(), ...VALUES.keys(), ...MACROS.map((name) => `.${name}(x,`), '"""', '?', '//', '`a`', '\\'],
  // An evaluation may cost 1,000,000 whatever the length of its text.
  costFactor: 20,
  quickInputs: 100,
  async run(input) {
    try {
      await evaluate(compile(String(input), VARIABLES, { bounds: BOUNDS }), (name) => VALUES.get(name));
      return true;
    } catch (err) {
      return declared(err, CompileError, CostExceeded);
    }
  },
};
