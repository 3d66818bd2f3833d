/** Schemas of custom resources. An input is JSON: a version of a definition, and an object of it. */

import { acceptObject } from '../../../../src/kube/api/encoding/accept.js';
import { parseJsonText, TextError } from '../../../../src/kube/api/encoding/json-text.js';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import type { JsonObject, Loose } from '../../../../src/kube/api/object.js';
import { applyServerSide } from '../../../../src/kube/api/patch/apply/server-side-apply.js';
import { customKinds } from '../../../../src/kube/apiserver/crd/custom-kind.js';
import type { Definition } from '../../../../src/kube/apiserver/crd/definition.js';
import { definitionKind } from '../../../../src/kube/apiserver/crd/definition-kind.js';
import { runSync } from '../../../../src/kube/util/turn.js';
import type { FuzzTarget } from '../target.js';
import { create, JSON_WORDS, NOW } from './bodies.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';

/** A schema, and a value that mostly fits it. */
function described(draw: Draw, depth: number): [schema: Loose, value: Loose] {
  const inner = () => described(draw, depth - 1);
  const leaves: (() => [Loose, Loose])[] = [
    () => [{ type: 'string', format: draw.pick(['byte', 'duration', 'date', draw.name()]) }, draw.text()],
    () => [{ type: draw.pick(['integer', 'number']) }, draw.integer(64)],
    () => [{ 'x-kubernetes-int-or-string': true }, draw.pick([1, 'a'])],
    () => [{ 'x-kubernetes-preserve-unknown-fields': true }, draw.json()],
  ];
  const list = (): [Loose, Loose] => {
    const [items, item] = inner();
    const keys = Object.keys(items.properties ?? {}).slice(0, 1);
    const map = { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': keys };
    const how = draw.pick([
      {},
      {},
      { 'x-kubernetes-list-type': 'set' },
      { ...map, items: { ...items, required: keys } },
    ]);
    const value = draw.oneIn(3) ? {} : item;
    return [{ type: 'array', items, ...how }, new Array(draw.times(300_000 / jsonText(value).length)).fill(value)];
  };
  const struct = (): [Loose, Loose] => {
    const fields = draw.some(3, () => [draw.name(), ...inner()]);
    const part = (i: number) => Object.fromEntries(fields.map((field) => [field[0], field[i]]));
    return [{ type: 'object', properties: part(1) }, part(2)];
  };
  const map = (): [Loose, Loose] => {
    const [additionalProperties, value] = inner();
    return [{ type: 'object', additionalProperties }, { [draw.name()]: value }];
  };
  // Each level doubles the default of the one above.
  const doubling = (): [Loose, Loose] => {
    let schema: Loose = { type: 'object' };
    for (let left = draw.times(45); left > 0; left--) {
      schema = { type: 'object', properties: { a: { type: 'array', items: schema, default: [{}, {}] } } };
    }
    return [schema, {}];
  };
  const [schema, value] = draw.either(...(depth > 0 ? [list, list, struct, struct, map, doubling, ...leaves] : leaves));
  const rule = () => draw.pick(['self == self', 'self == oldSelf', 'size(dyn(self)) < 2', 'string(dyn(self)) != ""']);
  const more = draw.some(2, () =>
    draw.either<object>(
      () => ({ default: value }),
      () => ({ nullable: true }),
      () => ({ enum: Array.from({ length: draw.times(20_000) }, (_, i) => i).concat([value]) }),
      () => ({ required: Array.from({ length: draw.times(20_000) }, (_, i) => `r${i}`) }),
      () => ({ pattern: draw.pick(['^a*$', '(', '.']) }),
      () => ({ [draw.pick(['maximum', 'minimum', 'multipleOf', 'maxLength', 'minItems'])]: draw.integer(64) }),
      () => ({ [draw.pick(['allOf', 'anyOf', 'oneOf'])]: [{ minimum: 1 }, { not: { required: ['a'] } }] }),
      () => ({ 'x-kubernetes-embedded-resource': true }),
      () => ({ 'x-kubernetes-validations': [{ rule: rule() }] }),
    ),
  );
  return [Object.assign(schema, ...more), draw.oneIn(20) ? draw.json() : value];
}

export function versionAndSpec(draw: Draw): [version: Loose, spec: Loose] {
  const [spec, value] = described(draw, 3);
  const jsonPath = draw.pick(['.spec', '.spec[*]', '.spec.*', '.spec[?(@.a>1)]', '.spec.constructor']);
  const additionalPrinterColumns = [{ name: 'a', type: draw.pick(['string', 'integer', 'date']), jsonPath }];
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  return [{ name: 'v1', served: true, storage: true, schema, additionalPrinterColumns }, value];
}

export function definitionOf(version: Loose): JsonObject {
  const spec = {
    group: 'a.example',
    scope: 'Cluster',
    names: { plural: 'things', kind: 'Thing' },
    versions: [version],
  };
  return { metadata: { name: 'things.a.example' }, spec };
}

export function thingOf(spec: Loose): JsonObject {
  return { apiVersion: 'a.example/v1', kind: 'Thing', metadata: { name: 'a' }, spec };
}

export const definitions: FuzzTarget = {
  name: 'kube-crd',
  inputs: drawn((draw) => jsonText(versionAndSpec(draw))),
  words: [...JSON_WORDS, '"default":{},', '"type":"object",', '"items":[],', '"additionalProperties":true,'],
  // Defaults and rules have limits of their own, whatever the size of the object.
  costFactor: 12,
  quickInputs: 100,
  async run(input) {
    try {
      const { value } = parseJsonText(String(input));
      const [version = null, spec = null]: Loose[] = Array.isArray(value) ? value : [];
      const definition = acceptObject(
        { value: definitionOf(version), duplicates: [] },
        definitionKind,
        'Warn',
        () => {},
      );
      await create(definitionKind, definition);
      for (const kind of customKinds(definition as Definition)) {
        const live = acceptObject({ value: thingOf(spec), duplicates: [] }, kind, 'Warn', () => {});
        await create(kind, live);
        const write = { manager: 'b', force: true, subresource: '', apiVersion: 'a.example/v1', now: NOW };
        const { object } = runSync(applyServerSide({ schema: kind.schema, live, config: thingOf(spec), ...write }));
        await kind.checkRules?.(object, live, [], () => {});
      }
      return true;
    } catch (err) {
      return declared(err, TextError);
    }
  },
};
