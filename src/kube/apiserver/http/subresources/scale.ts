/** /scale: desired and actual replicas of any kind that has them. Source: autoscaling/v1 Scale. */

import { ageSince } from '../../../api/age.js';
import { badRequest, conflict } from '../../../api/api-error.js';
import { invalid, invalidObject } from '../../../api/field-error.js';
import type { JsonObject, JsonValue, KubeObject } from '../../../api/object.js';
import { apiVersionOf } from '../../../api/object.js';
import { applyJsonPatch } from '../../../api/patch/json-patch.js';
import { applyMergePatch } from '../../../api/patch/merge-patch.js';
import type { Column, Kind } from '../../kinds/kind.js';
import { scaleOf, setReplicas } from '../../kinds/scale.js';
import type { Patch } from '../../rest/resource.js';
import { namespaceOf } from '../list-query.js';
import type { ServerParts } from '../parts.js';
import { readDocument, readPatch } from '../read-object.js';
import { respondObject, viewOptions } from '../respond-object.js';
import { writeContext } from '../write-query.js';
import type { SubresourceHandler } from './subresource.js';

const COLUMNS: readonly Column[] = [
  { name: 'Name', type: 'string', format: 'name' },
  { name: 'Desired', type: 'integer' },
  { name: 'Available', type: 'integer' },
  { name: 'Age', type: 'string' },
];

export function scaleHandler(parts: ServerParts): SubresourceHandler {
  return async (exchange, kind) => {
    const { info } = exchange;
    const shown = scaleKind(kind);
    const view = viewOptions(exchange, parts.now(), shown);
    const resource = parts.resources.of(kind);
    const namespace = namespaceOf(info, kind);
    if (info.verb === 'get') {
      const version = info.query.get('resourceVersion') ?? '';
      const parent = await resource.get(namespace, info.name, version === '' ? undefined : version);
      return respondObject(exchange, 200, shown, scaleOf(kind, parent), view);
    }
    const isPatch = info.verb === 'patch';
    const context = writeContext(exchange, isPatch ? 'PatchOptions' : 'UpdateOptions');
    const patch = isPatch ? await readPatch(exchange, shown) : undefined;
    if (patch?.type === 'apply') {
      const config = appliedScale(kind, info.name, checked(patch.body as JsonObject, info.name));
      const { object } = await resource.patch(context, namespace, info.name, { ...patch, body: config }, 'scale');
      return respondObject(exchange, 200, shown, scaleOf(kind, object), view);
    }
    const change = patch === undefined ? replaced(await readDocument(exchange)) : patched(patch);
    const { object } = await resource.modify(context, namespace, info.name, 'scale', (parent) => {
      const wanted = change(scaleOf(kind, parent));
      const replicas = checked(wanted, info.name);
      const version = (wanted.metadata as JsonObject | undefined)?.resourceVersion ?? '';
      // Without a resourceVersion the write is unconditional.
      if (version !== '' && version !== parent.metadata.resourceVersion) throw conflict(kind, info.name);
      setReplicas(kind, parent, replicas);
    });
    await respondObject(exchange, 200, shown, scaleOf(kind, object), view);
  };
}

/** Scale as a kind, for views and error messages. */
function scaleKind(kind: Kind): Kind {
  return {
    ...kind,
    group: 'autoscaling',
    version: 'v1',
    kind: 'Scale',
    columns: COLUMNS,
    cells: (scale, now) => [
      scale.metadata.name ?? '',
      scale.spec?.replicas ?? 0,
      scale.status?.replicas ?? 0,
      ageSince(scale.metadata.creationTimestamp, now),
    ],
  };
}

function replaced(body: JsonObject): (before: KubeObject) => JsonObject {
  return () => body;
}

function patched(patch: Patch): (before: KubeObject) => JsonObject {
  return (before) => {
    const current = structuredClone(before) as unknown as JsonObject;
    if (patch.type === 'json') return applyJsonPatch(current, patch.body as unknown as JsonValue[]);
    // Scale has no lists, so a strategic merge patch equals a merge patch.
    return applyMergePatch(current, patch.body as JsonObject);
  };
}

/** Translates an applied Scale to its parent's configuration, so that conflicts over the field are detected. */
function appliedScale(kind: Kind, name: string, replicas: number): JsonObject {
  const config: KubeObject = { apiVersion: apiVersionOf(kind), kind: kind.kind, metadata: { name } };
  setReplicas(kind, config, replicas);
  return config as JsonObject;
}

/** @throws ApiError 400, 422 */
function checked(wanted: JsonObject, name: string): number {
  const metadata = wanted.metadata as JsonObject | undefined;
  if (metadata?.name !== undefined && metadata.name !== name) {
    throw badRequest(`the name of the object (${String(metadata.name)}) does not match the name on the URL (${name})`);
  }
  const replicas = (wanted.spec as JsonObject | undefined)?.replicas ?? 0;
  if (typeof replicas !== 'number' || !Number.isInteger(replicas)) {
    throw badRequest(`Scale in version "v1" cannot be handled as a Scale: spec.replicas is an integer`);
  }
  if (replicas < 0) {
    const error = invalid('spec.replicas', replicas, 'must be greater than or equal to 0');
    throw invalidObject('autoscaling', 'Scale', name, [error]);
  }
  return replicas;
}
