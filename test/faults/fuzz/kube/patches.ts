/** Patches of all four types. An input is JSON: the object, then each patch with its type. */

import { acceptObject } from '../../../../src/kube/api/encoding/accept.js';
import { parseJsonText, TextError } from '../../../../src/kube/api/encoding/json-text.js';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import { isJsonObject } from '../../../../src/kube/api/json-value.js';
import type { KubeObject, Loose } from '../../../../src/kube/api/object.js';
import { applyServerSide, LAST_APPLIED } from '../../../../src/kube/api/patch/apply/server-side-apply.js';
import type { Kind } from '../../../../src/kube/apiserver/kinds/kind.js';
import { canonicalConfig, checkConfig, patched } from '../../../../src/kube/apiserver/rest/patcher.js';
import type { Patch, WriteContext } from '../../../../src/kube/apiserver/rest/resource.js';
import { runSync } from '../../../../src/kube/util/turn.js';
import type { FuzzTarget } from '../target.js';
import { create, JSON_WORDS, mustRoundTrip, NOW } from './bodies.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';
import { changed, kindFor, kindNamedBy, objectFor } from './objects.js';

const DIRECTIVES = ['$patch', '$retainKeys', '$setElementOrder/', '$deleteFromPrimitiveList/'];

function pointerInto(draw: Draw, value: Loose): string {
  const names = typeof value === 'object' && value !== null ? Object.keys(value) : [];
  if (names.length === 0 || draw.oneIn(8)) return draw.pick(['', '', '/-', '/-1', '/__proto__', `/${draw.name()}`]);
  const name = draw.pick(names);
  return `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}${pointerInto(draw, value[name])}`;
}

export function jsonPatch(draw: Draw, object: Loose): Loose[] {
  const operations = draw.some(3, () => ({
    op: draw.pick(['add', 'add', 'replace', 'remove', 'move', 'copy', 'test']),
    path: pointerInto(draw, object),
    from: pointerInto(draw, object),
    value: draw.json(),
  }));
  // Each round makes /x deeper by one, or twice as large.
  const round = draw.pick([
    [
      { op: 'add', path: '/y', value: {} },
      { op: 'move', from: '/x', path: '/y/x' },
      { op: 'move', from: '/y', path: '/x' },
    ],
    [{ op: 'copy', from: '/x', path: '/x/x' }],
  ]);
  const rounds = new Array(draw.times(3300) - 1).fill(round).flat();
  const last = { op: 'copy', from: '/x', path: pointerInto(draw, object) };
  return rounds.length === 0 ? operations : [{ op: 'add', path: '/x', value: {} }, ...rounds, last];
}

/** Puts nulls and directives into a patch. */
function withDirectives(draw: Draw, value: Loose): Loose {
  if (Array.isArray(value)) return value.length > 9 ? value : value.map((item) => withDirectives(draw, item));
  if (!isJsonObject(value)) return draw.oneIn(30) ? null : value;
  const fields = Object.entries(value).flatMap(([name, field]): [string, unknown][] => {
    const own: [string, unknown] = [name, withDirectives(draw, field)];
    return Array.isArray(field) && draw.oneIn(3) ? [own, [draw.pick(DIRECTIVES.slice(2)) + name, field]] : [own];
  });
  if (draw.oneIn(20)) fields.push(['$patch', draw.pick(['replace', 'delete', 'merge', {}])]);
  if (draw.oneIn(20)) fields.push(['$retainKeys', Object.keys(value)]);
  return Object.fromEntries(fields);
}

export function patchFor(draw: Draw, kind: Kind, object: Loose, type: string): Loose {
  if (type === 'json') return jsonPatch(draw, object);
  const other = changed(draw, kind.schema, draw.oneIn(2) ? object : objectFor(draw, kind), !draw.oneIn(4));
  return type === 'apply' ? { ...other, metadata: { ...other.metadata, name: '' } } : withDirectives(draw, other);
}

function story(draw: Draw, types: readonly string[]): string {
  const kind = kindFor(draw);
  const object = objectFor(draw, kind, true);
  if (draw.oneIn(5)) {
    object.metadata.annotations = { [LAST_APPLIED]: jsonText(draw.oneIn(2) ? draw.json() : objectFor(draw, kind)) };
  }
  const set = (depth: number): Loose => {
    const element = () => draw.pick(['.', 'f:spec', 'f:metadata', 'f:labels', 'k:{"name":"c"}', 'v:1', 'i:0', 'k:1']);
    return Object.fromEntries(draw.some(depth, () => [element(), set(depth - 1)]));
  };
  const entry = () => ({ manager: draw.name(), operation: draw.pick(['Apply', 'Update']), fieldsV1: set(4) });
  if (draw.oneIn(3)) {
    const entries = draw.some(14, entry);
    object.metadata.managedFields = new Array(draw.times(100)).fill(entries).flat();
  }
  const steps = [0, ...draw.some(2, () => 0)].map(() => draw.pick(types));
  const manager = () => draw.pick(['kubectl', 'a', 'b!']);
  return jsonText([object, ...steps.map((type) => [type, patchFor(draw, kind, object, type), manager()])]);
}

/** @param manager forces an apply if it ends in `!` */
function applied(kind: Kind, live: KubeObject, type: Patch['type'], body: Loose, manager: string): KubeObject {
  if (type !== 'apply') {
    const context = { fieldValidation: 'Warn', warn() {} } as unknown as WriteContext;
    return runSync(patched(kind, live, { type, body, force: false } as Patch, context));
  }
  const config = canonicalConfig(kind, checkConfig(kind, body, 'default', live.metadata.name ?? ''));
  const write = { manager, force: manager.endsWith('!'), subresource: '', apiVersion: 'v1', now: NOW };
  return runSync(applyServerSide({ schema: kind.schema, live, config, ...write })).object;
}

function patchTarget(name: string, types: readonly Patch['type'][]): FuzzTarget {
  return {
    name,
    inputs: drawn((draw) => story(draw, types)),
    words: [...JSON_WORDS, ...DIRECTIVES, '"$patch":"delete",', '/__proto__', '~1'],
    quickInputs: 100,
    async run(input) {
      try {
        const { value } = parseJsonText(String(input));
        const [first, ...steps]: Loose[] = Array.isArray(value) ? value : [value];
        const kind = kindNamedBy(first);
        let object = acceptObject({ value: first ?? null, duplicates: [] }, kind, 'Ignore', () => {});
        await create(kind, object);
        for (const [type, body, manager] of steps.filter(Array.isArray)) {
          if (!types.includes(type) || !(type === 'json' ? Array.isArray(body) : isJsonObject(body))) return false;
          const next = applied(kind, object, type, body, typeof manager === 'string' ? manager : 'a');
          mustRoundTrip({ ...next, metadata: { ...next.metadata, managedFields: [] } });
          kind.setDefaults?.(next);
          kind.validateUpdate?.(next, object);
          object = next;
        }
        return true;
      } catch (err) {
        return declared(err, TextError);
      }
    },
  };
}

export const patchTargets: readonly FuzzTarget[] = [
  patchTarget('kube-patch', ['json', 'merge', 'strategic']),
  patchTarget('kube-apply', ['apply']),
];
