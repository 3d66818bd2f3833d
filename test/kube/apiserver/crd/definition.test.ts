import { describe, expect, it } from 'vitest';
import { copyJson } from '../../../../src/kube/api/json-value.js';
import type { Definition } from '../../../../src/kube/apiserver/crd/definition.js';
import { definitionKind } from '../../../../src/kube/apiserver/crd/definition-kind.js';
import { decideNames, namesTakenByOthers } from '../../../../src/kube/apiserver/crd/definition-names.js';
import {
  validateDefinition,
  validateDefinitionUpdate,
} from '../../../../src/kube/apiserver/crd/definition-validation.js';
import { errorsOf } from '../../../../src/kube/apiserver/kinds/field.js';
import { definition } from './sample.js';

const lines = (errors: readonly { field: string; message: string }[]): string[] =>
  errors.map((e) => `${e.field}: ${e.message}`);
async function structural(openAPIV3Schema: any): Promise<string[]> {
  const errors = await definitionKind.checkRules!(
    definition({ schema: { openAPIV3Schema } }),
    null,
    [],
    () => undefined,
  );
  return lines(errors).map((line) => line.replace('spec.validation.openAPIV3Schema', 's'));
}
/** Errors of a new definition, without those of its schema. */
function refused(...args: Parameters<typeof definition>): string[] {
  const object = definition(...args);
  definitionKind.prepareForCreate!(object);
  return lines([...definitionKind.validate!(object), ...definitionKind.validateCreate!(object)]);
}
const under = (property: any) => structural({ type: 'object', properties: { a: property } });

describe('structural schemas', () => {
  it('must follow the structural rules', async () => {
    const rows: [Promise<string[]>, string[]][] = [
      [structural({ type: 'object' }), []],
      [structural({}), ['s.type: Required value: must not be empty at the root']],
      [
        structural({ type: 'array', items: { type: 'string' } }),
        ['s.type: Invalid value: "array": must be object at the root'],
      ],
      [under({}), ['s.properties[a].type: Required value: must not be empty for specified object fields']],
      [under({ 'x-kubernetes-preserve-unknown-fields': true }), []],
      [under({ 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'integer' }, { type: 'string' }] }), []],
      [
        under({ type: 'array', items: {} }),
        ['s.properties[a].items.type: Required value: must not be empty for specified array items'],
      ],
      [under({ type: 'array' }), ['s.properties[a].items: Required value: must be specified']],
      [
        under({ type: 'what' }),
        [
          's.properties[a].type: Unsupported value: "what": supported values: "array", "boolean", "integer", "number", "object", "string"',
        ],
      ],
      [
        under({ type: 'object', properties: { b: { type: 'string' } }, additionalProperties: false }),
        ['s.properties[a].additionalProperties: Forbidden: additionalProperties and properties are mutual exclusive'],
      ],
      [
        under({ 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'string' }, { type: 'integer' }] }),
        [0, 1].map((i) => `s.properties[a].anyOf[${i}].type: Forbidden: must be empty to be structural`),
      ],
      [
        under({ type: 'object', default: { b: 1 } }),
        ['s.properties[a].default: Invalid value: {"b":1}: must not have unknown fields'],
      ],
      [
        under({ type: 'array', items: { type: 'object' }, 'x-kubernetes-list-type': 'set' }),
        [
          's.properties[a].items.x-kubernetes-map-type: Invalid value: null: must be atomic as item of a list with x-kubernetes-list-type=set',
        ],
      ],
      [
        under({ type: 'object', properties: { b: { type: 'string' } }, additionalProperties: { type: 'string' } }),
        ['s.properties[a].additionalProperties: Forbidden: additionalProperties and properties are mutual exclusive'],
      ],
      [under({ type: 'object', $ref: '#/x' }), ['s.properties[a].$ref: Forbidden: $ref is not supported']],
      [
        under({ type: 'array', items: { type: 'string' }, uniqueItems: true }),
        [
          's.properties[a].uniqueItems: Forbidden: uniqueItems cannot be set to true since the runtime complexity becomes quadratic',
        ],
      ],
      [
        under({ type: 'integer', allOf: [{ minimum: 1, type: 'integer' }] }),
        ['s.properties[a].allOf[0].type: Forbidden: must be empty to be structural'],
      ],
      [
        under({ type: 'object', not: { properties: { b: { description: 'x' } } } }),
        ['s.properties[a].not.properties[b].description: Forbidden: must be empty to be structural'],
      ],
      [
        under({ type: 'string', pattern: '(' }),
        [
          's.properties[a].pattern: Invalid value: "(": must be a valid regular expression, but isn\'t: error parsing regexp: missing closing ): `(`',
        ],
      ],
      [
        under({ type: 'string', default: 5 }),
        ['s.properties[a].default: Invalid value: "integer":  in body must be of type string: "integer"'],
      ],
      [under({ type: 'string', default: 'x' }), []],
      [
        under({ type: 'array', items: { type: 'object' }, 'x-kubernetes-list-type': 'map' }),
        [
          's.properties[a].x-kubernetes-list-map-keys: Required value: must not be empty if x-kubernetes-list-type is map',
        ],
      ],
      [
        structural({
          type: 'object',
          properties: { metadata: { type: 'object', properties: { name: { type: 'string', maxLength: 5 } } } },
        }),
        [],
      ],
      [
        structural({
          type: 'object',
          properties: { metadata: { type: 'object', properties: { labels: { type: 'object' } } } },
        }),
        [
          's.properties[metadata]: Forbidden: must not specify anything other than name and generateName, but metadata is implicitly specified',
        ],
      ],
    ];
    for (const [found, expected] of rows) expect(await found).toEqual(expected);
  });

  it('are refused early if nested too deeply', async () => {
    let schema: any = { type: 'string' };
    for (let i = 0; i < 2000; i++) schema = { type: 'array', items: schema };
    expect((await under(schema)).join()).toMatch('nested deeper than 100 levels');
  });
});

describe('CustomResourceDefinitions', () => {
  it('are valid with all required fields', () => {
    expect(refused()).toEqual([]);
    const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
    expect(refused({ subresources: { status: {}, scale } })).toEqual([]);
  });

  it("are refused with Kubernetes' error messages", () => {
    expect(refused({}, {}, { name: 'x' })).toEqual([
      'metadata.name: Invalid value: "x": must be spec.names.plural+"."+spec.group',
    ]);
    expect(refused({}, { scope: 'World' })).toEqual([
      'spec.scope: Unsupported value: "World": supported values: "Cluster", "Namespaced"',
    ]);
    expect(refused({ storage: false })).toEqual([
      'spec.versions: Invalid value: ["v1"]: must have exactly one version marked as storage version',
      'status.storedVersions: Invalid value: []: must have at least one stored version',
    ]);
    expect(refused([{}, {}])).toEqual(['spec.versions: Invalid value: ["v1","v1"]: must contain unique version names']);
    expect(refused({ schema: {} })).toEqual(['spec.versions[0].schema.openAPIV3Schema: Required value']);
    expect(refused({}, { conversion: { strategy: 'Webhook' } })).toEqual([
      'spec.conversion.webhookClientConfig: Required value: required when strategy is set to Webhook',
      'spec.conversion.conversionReviewVersions: Required value',
    ]);
    const webhook = { clientConfig: { url: 'https://a' }, conversionReviewVersions: ['v1'] };
    expect(refused({}, { conversion: { strategy: 'Webhook', webhook } })).toEqual([]);
    expect(refused({}, { names: { listKind: 'Network' } })).toEqual([
      'spec.names.listKind: Invalid value: "Network": kind and listKind may not be the same',
    ]);
    expect(refused({}, { names: { kind: 'Net_work' } })[0]).toMatch(/^spec.names.singular: /);
    expect(refused({ subresources: { scale: { specReplicasPath: '.status.x', statusReplicasPath: '' } } })).toEqual([
      'spec.subresources.scale.specReplicasPath: Invalid value: ".status.x": should be a json path under .spec',
      'spec.subresources.scale.statusReplicasPath: Required value',
    ]);
    expect(
      refused({ additionalPrinterColumns: [{ name: 'A', type: 'what', jsonPath: 'x' }] }).map((l) => l.split(':')[0]),
    ).toEqual(['spec.additionalPrinterColumns[0].type', 'spec.additionalPrinterColumns[0].JSONPath']);
    expect(refused({ selectableFields: [{ jsonPath: '.spec.a[0]' }] })[0]).toMatch('is an invalid path');
    const columns = [{ name: 'A', type: 'what', jsonPath: '.x' }];
    expect(refused([{}, { name: 'v2', storage: false, additionalPrinterColumns: columns }])[0]).toMatch(
      /^spec\.versions\[1\]\.additionalPrinterColumns\[0\]\.type: /,
    );
    expect(refused({ selectableFields: [{ jsonPath: '.spec.labels.team' }] })).toEqual([]);
    expect(refused({ selectableFields: [{ jsonPath: '.spec.nothing' }] })).toEqual([
      'spec.selectableFields[0].jsonPath: Invalid value: ".spec.nothing": is an invalid path: does not refer to a valid field',
    ]);
    const protectedGroup = { metadata: { name: 'networks.samplecrd.k8s.io' }, spec: { group: 'samplecrd.k8s.io' } };
    const needs = refused({}, protectedGroup.spec, protectedGroup.metadata);
    expect(needs).toEqual([
      'metadata.annotations[api-approved.kubernetes.io]: Required value: protected groups must have approval annotation "api-approved.kubernetes.io", see https://github.com/kubernetes/enhancements/pull/1111',
    ]);
    const annotations = { 'api-approved.kubernetes.io': 'unapproved, experimental-only' };
    expect(refused({}, protectedGroup.spec, { ...protectedGroup.metadata, annotations })).toEqual([]);
  });

  it('cannot change their group, scope or kind', () => {
    const old = definition();
    old.status.conditions = [{ type: 'Established', status: 'True' }];
    const next = copyJson(old);
    next.spec.scope = 'Cluster';
    next.spec.names.kind = 'Other';
    const changed = (to: Definition) => lines(errorsOf(to, (field) => validateDefinitionUpdate(field, old)));
    expect(changed(next)).toEqual([
      'spec.scope: Invalid value: "Cluster": field is immutable',
      'spec.names.kind: Invalid value: "Other": field is immutable',
    ]);
    expect(changed(old)).toEqual([]);
    old.status.storedVersions = ['v0', 'v1'];
    expect(lines(errorsOf(old, validateDefinition))).toEqual([
      expect.stringContaining('status.storedVersions[0]: Invalid value: "v0": missing from spec.versions; v0 was'),
    ]);
  });

  it('are given only names without conflicts', () => {
    const first = definition();
    first.status.acceptedNames = first.spec.names;
    const second = definition({}, { names: { plural: 'nets', singular: 'net', kind: 'Net', shortNames: [] } });
    const taken = namesTakenByOthers(second, [], [first, second]);
    expect(decideNames(second, taken)).toEqual({
      acceptedNames: { plural: '', kind: '' },
      conditions: [
        { type: 'NamesAccepted', status: 'False', reason: 'SingularConflict', message: '"net" is already in use' },
        { type: 'Established', status: 'False', reason: 'NotAccepted', message: 'not all names are accepted' },
      ],
    });
    expect(decideNames(first, namesTakenByOthers(first, [], [first, second])).conditions.map((c) => c.status)).toEqual([
      'True',
      'True',
    ]);
  });
});
