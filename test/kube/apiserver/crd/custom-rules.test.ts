import { describe, expect, test } from 'vitest';
import type { FieldError } from '../../../../src/kube/api/field-error.js';
import { typeInvalid } from '../../../../src/kube/api/field-error.js';
import { checkRules, compileRules } from '../../../../src/kube/apiserver/crd/custom-rules.js';
import { schemaFrom } from '../../../../src/kube/apiserver/crd/custom-schema.js';
import { validateCustom } from '../../../../src/kube/apiserver/crd/custom-validation.js';
import type { Definition } from '../../../../src/kube/apiserver/crd/definition.js';
import { definitionKind } from '../../../../src/kube/apiserver/crd/definition-kind.js';
import { runSync } from '../../../../src/kube/util/turn.js';
import { definition } from './sample.js';

const I = { type: 'integer' };
const S = { type: 'string' };
const struct = (properties: object, ...rules: (string | object)[]): any => ({
  type: 'object',
  properties,
  'x-kubernetes-validations': rules.map((rule) => (typeof rule === 'string' ? { rule } : rule)),
});
const ruled = (type: object, ...rules: (string | object)[]): any => ({
  ...struct({}, ...rules),
  properties: undefined,
  ...type,
});
const keyed = { type: 'array', 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['n'] };
const widget = (spec: object, more: object = {}): any => ({ kind: 'Widget', metadata: { name: 'a' }, spec, ...more });

/** Errors of an object, as kube-apiserver 1.37 words them; warnings begin with `warning:`. */
async function judged(schema: any, spec: object, old?: object, root: string[] = []): Promise<string[]> {
  const rules = runSync(compileRules(schemaFrom(struct({ spec: schema }, ...root)), true))!;
  const warnings: string[] = [];
  const before = old === undefined ? null : widget(old, { status: 'other' });
  const found = await checkRules(rules, widget(spec), before, [], (text) => void warnings.push(`warning: ${text}`));
  return [...found.map(({ field, message }) => `${field}: ${message}`), ...warnings];
}

describe('a violated CEL rule', () => {
  const pair = (more: object) => struct({ a: I, b: I }, { rule: 'self.a <= self.b', ...more });
  test.each([
    [{ message: ' a above b ' }, 'spec: Invalid value: "object": a above b'],
    [{}, 'spec: Invalid value: "object": failed rule: self.a <= self.b'],
    [{ fieldPath: '.a', reason: 'FieldValueForbidden' }, 'spec.a: Forbidden: failed rule: self.a <= self.b'],
    [{ fieldPath: '.a', reason: 'FieldValueRequired' }, 'spec.a: Required value: failed rule: self.a <= self.b'],
    [{ fieldPath: '.a', reason: 'FieldValueDuplicate' }, 'spec.a: Duplicate value: "object"'],
    [{ messageExpression: '"a is " + string(self.a)' }, 'spec: Invalid value: "object": a is 2'],
    [{ messageExpression: 'string(self.a / 0)', message: 'plain' }, 'spec: Invalid value: "object": plain'],
    [{ messageExpression: '" "' }, 'spec: Invalid value: "object": failed rule: self.a <= self.b'],
    [{ messageExpression: '"a\\nb"', message: 'plain' }, 'spec: Invalid value: "object": plain'],
  ])('is reported as %j specifies', async (more, expected) => {
    expect(await judged(pair(more), { a: 2, b: 1 })).toEqual([expected]);
  });

  test('is reported at the root of the object too', async () => {
    const root = ['self.metadata.name.size() > 3', 'self.kind == "Widget"'];
    expect(await judged(struct({}), {}, undefined, root)).toEqual([
      '<nil>: Invalid value: "object": failed rule: self.metadata.name.size() > 3',
    ]);
  });

  test('names the list item or field', async () => {
    const short = ruled(S, 'self.size() < 3');
    const schema = struct({ l: { type: 'array', items: short }, m: { type: 'object', additionalProperties: short } });
    expect(await judged(schema, { l: ['a', 'long'], m: { 'a.b': 'long' } })).toEqual([
      'spec.l[1]: Invalid value: "string": failed rule: self.size() < 3',
      'spec.m[a.b]: Invalid value: "string": failed rule: self.size() < 3',
    ]);
  });
});

test('a CEL rule that cannot be evaluated gives the reason', async () => {
  const schema = struct(
    { a: I, p: ruled({ type: undefined, 'x-kubernetes-int-or-string': true }, 'self > 5') },
    'self.a > 1',
  );
  expect(await judged(schema, { p: 'http' })).toEqual([
    'spec: Invalid value: "object": no such key: a evaluating rule: self.a > 1',
    `spec.p: Invalid value: "": 'no such overload': call arguments did not match a supported operator, function or macro signature for rule: self > 5`,
  ]);
});

describe('oldSelf', () => {
  const fixed = { rule: 'self.a == oldSelf.a', message: 'fixed' };
  test('rules are skipped without an old value', async () => {
    expect(await judged(struct({ a: I }, fixed), { a: 2 })).toEqual([]);
    expect(await judged(struct({ a: I }, fixed), { a: 2 }, { a: 3 })).toEqual(['spec: Invalid value: "object": fixed']);
  });

  test('is optional if the rule says so', async () => {
    const rule = '!oldSelf.hasValue() || oldSelf.value().a == self.a';
    const schema = struct({ a: I }, { ...fixed, rule, optionalOldSelf: true });
    expect(await judged(schema, { a: 2 })).toEqual([]);
    expect(await judged(schema, { a: 2 }, { a: 3 })).toEqual(['spec: Invalid value: "object": fixed']);
  });

  test('is the old list item with the same keys', async () => {
    const items = { ...struct({ n: S, v: I }, { rule: 'self.v >= oldSelf.v', message: 'less' }), required: ['n'] };
    const now = [
      { n: 'x', v: 1 },
      { n: 'y', v: 2 },
      { n: 'z', v: 0 },
    ];
    const before = [
      { n: 'y', v: 9 },
      { n: 'x', v: 1 },
    ];
    expect(await judged(struct({ l: { ...keyed, items } }), { l: now }, { l: before })).toEqual([
      'spec.l[1]: Invalid value: "object": less',
    ]);
  });
});

test('a value that has not changed may break new rules, with a warning', async () => {
  const schema = struct({ a: ruled(I, 'self > 5'), b: I }, 'self.b > 1');
  expect(await judged(schema, { a: 2, b: 1 }, { a: 2, b: 0 })).toEqual([
    'spec: Invalid value: "object": failed rule: self.b > 1',
    'warning: spec.a: Invalid value: "integer": failed rule: self > 5',
  ]);
  expect(await judged(schema, { a: 2, b: 1 }, { a: 2, b: 1 })).toEqual([
    'warning: spec: Invalid value: "object": failed rule: self.b > 1',
    'warning: spec.a: Invalid value: "integer": failed rule: self > 5',
  ]);
});

test('CEL rules are skipped for an object with type errors', async () => {
  const rules = runSync(compileRules(schemaFrom(struct({}, 'false')), true))!;
  const found = await checkRules(rules, widget({}), null, [typeInvalid('spec', 1, 'wrong')], () => undefined);
  expect(found).toMatchObject([
    { field: '<nil>', message: expect.stringContaining('some validation rules were not checked') },
  ]);
});

test('the CEL rules of an object share one cost budget', async () => {
  const numbers = Array.from({ length: 300 }, (_, i) => i);
  const list = { type: 'array', items: I };
  const [alone] = await judged(struct({ l: list }, 'self.l.all(x, self.l.all(y, self.l.all(z, true)))', 'false'), {
    l: numbers,
  });
  expect(alone).toContain("'operation cancelled: actual cost limit exceeded': no further validation rules will be run");
  const costly = 'self.l.all(x, self.l.all(y, x + y >= 0))';
  const found = await judged(struct({ l: list }, ...Array(20).fill(costly)), { l: numbers.slice(0, 280) });
  expect(found).toEqual([expect.stringContaining('validation failed due to running out of cost budget')]);
});

async function errorsOf(...schemas: any[]): Promise<readonly FieldError[]> {
  const object = definition(schemas.map((schema, i) => ({ name: `v${i + 1}`, storage: i === 0, schema })));
  definitionKind.prepareForCreate!(object);
  const errors = definitionKind.validate!(object);
  return [...errors, ...(await definitionKind.checkRules!(object, null, errors, () => undefined))];
}

describe('a definition with invalid CEL rules is refused', () => {
  const at = 'spec.validation.openAPIV3Schema.properties[spec].x-kubernetes-validations[0]';
  const print = (rule: string) =>
    `Invalid value: {"Rule":${JSON.stringify(rule)},"Message":"","MessageExpression":"","Reason":null,"FieldPath":"","OptionalOldSelf":null}`;
  test.each<[string, any, string]>([
    [
      'a syntax error',
      { rule: 'self.a <=' },
      `${at}.rule: ${print('self.a <=')}: compilation failed: ERROR: <input>:1:10: `,
    ],
    ['no rule', { rule: ' ' }, `${at}.rule: Required value: rule is not specified`],
    ['another type', { rule: 'self.a' }, `${at}.rule: ${print('self.a')}: cel expression must evaluate to a bool`],
    [
      'an unknown field',
      { rule: 'self.b > 1' },
      `${at}.rule: ${print('self.b > 1')}: compilation failed: ERROR: <input>:1:5: undefined field 'b'`,
    ],
    [
      'an empty message',
      { rule: 'true', message: ' ' },
      `${at}.message: Invalid value: " ": must be non-empty if specified`,
    ],
    [
      'lines without a message',
      { rule: '1 ==\n1' },
      `${at}.message: Required value: message must be specified if rule contains line breaks`,
    ],
    [
      'an unknown reason',
      { rule: 'true', reason: 'No' },
      `${at}.reason: Unsupported value: "No": supported values: "FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired"`,
    ],
    [
      'an unknown path',
      { rule: 'true', fieldPath: '.b' },
      `${at}.fieldPath: Invalid value: ".b": must be a valid path`,
    ],
    [
      'an unused oldSelf',
      { rule: 'true', optionalOldSelf: true },
      `${at}.optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in rule`,
    ],
  ])('for %s', async (_, rule, expected) => {
    const openAPIV3Schema = { type: 'object', properties: { spec: struct({ a: I }, rule) } };
    const errors = await errorsOf({ openAPIV3Schema });
    expect(errors.map(({ field, message }) => `${field}: ${message}`)).toEqual([expect.stringContaining(expected)]);
  });

  test('for oldSelf on list items that cannot be correlated', async () => {
    const l = { type: 'array', items: ruled(I, 'self > oldSelf') };
    const openAPIV3Schema = { type: 'object', properties: { l } };
    const [error] = await errorsOf({ openAPIV3Schema });
    expect(error?.message).toContain(
      'oldSelf cannot be used on the uncorrelatable portion of the schema within spec.validation.openAPIV3Schema.properties[l]',
    );
  });

  test('for the rules of each version', async () => {
    const schema = (rule: string) => ({ openAPIV3Schema: struct({ spec: struct({ a: I }) }, rule) });
    const [error, ...others] = await errorsOf(schema('true'), schema('self.b'));
    expect(error?.field).toBe('spec.versions[1].schema.openAPIV3Schema.x-kubernetes-validations[0].rule');
    expect(others).toEqual([]);
    expect(await errorsOf(schema('self.b'), schema('self.b'))).toHaveLength(1);
    const wrong = { openAPIV3Schema: { ...schema('self.b').openAPIV3Schema, uniqueItems: true } };
    expect((await errorsOf(wrong)).map(({ field }) => field)).toEqual(['spec.validation.openAPIV3Schema.uniqueItems']);
  });
});

test('a stored definition with a costly rule can be changed, but gets no further costly rule', async () => {
  const costly = 'self.all(a, self.exists_one(b, a == b))';
  const withRules = (more: object, ...rules: string[]) =>
    definition({ schema: { openAPIV3Schema: struct({ l: ruled({ type: 'array', items: S }, ...rules), ...more }) } });
  const fields = async (object: Definition, old: Definition | null) =>
    (await definitionKind.checkRules!(object, old, [], () => undefined)).map(({ field }) => field);
  const old = withRules({}, costly);
  const rule = (i: number) => `spec.validation.openAPIV3Schema.properties[l].x-kubernetes-validations[${i}].rule`;
  expect(await fields(old, null)).toContain(rule(0));
  expect(await fields(withRules({}, costly), old)).toEqual([]);
  expect(await fields(withRules({ more: I }, costly), old)).toEqual([]);
  expect(await fields(withRules({}, costly, costly), old)).toContain(rule(1));
  expect(await fields(withRules({}, costly, 'self.b'), old)).toEqual([rule(1)]);
});

test('a stored rule that would be refused today still runs', async () => {
  expect(await judged(struct({ a: I }, '[self.a, dyn(2)].size() == self.a'), { a: 1 })).toHaveLength(1);
  expect(await judged(struct({ a: I }, '[self.a, dyn(2)].size() == self.a'), { a: 2 })).toEqual([]);
});

describe('validation ratcheting after a schema is tightened', () => {
  const source: any = {
    type: 'object',
    required: ['name'],
    properties: {
      size: { type: 'string', enum: ['small', 'large'] },
      color: { type: 'string' },
      list: { type: 'array', items: { type: 'string', maxLength: 3 } },
      ports: { ...keyed, items: { type: 'object', properties: { n: S, v: { type: 'integer', maximum: 9 } } } },
    },
  };
  const errorsOf = (object: object, old: object) => validateCustom(source, object, old).map(({ field }) => field);
  test.each<[string, object, object, string[]]>([
    ['may stay', { size: 'huge', color: 'red' }, { size: 'huge' }, ['name']],
    ['may not change to another wrong one', { size: 'vast', name: 1 }, { size: 'huge', name: 1 }, ['size']],
    ['may stay in an unchanged list', { name: 1, color: 'b', list: ['long'] }, { name: 1, list: ['long'] }, []],
    ['may not stay in a changed list', { name: 1, list: ['long', 'a'] }, { name: 1, list: ['long'] }, ['list[0]']],
    [
      'may stay in an item with the same keys',
      {
        name: 1,
        ports: [
          { n: 'b', v: 10 },
          { n: 'a', v: 11 },
        ],
      },
      {
        name: 1,
        ports: [
          { n: 'a', v: 11 },
          { n: 'b', v: 1 },
        ],
      },
      ['ports[0].v'],
    ],
  ])('%s', (_, object, old, expected) => {
    expect(errorsOf(object, old)).toEqual(expected);
  });
});
