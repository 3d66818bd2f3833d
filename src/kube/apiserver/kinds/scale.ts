/** The subresource /scale: an object of its own that stands for a part of its parent. Source: autoscaling/v1 Scale. */

import { getOwn } from '../../../base/util/objects/own.js';
import { badRequest } from '../../api/api-error.js';
import { setOwn } from '../../api/json-value.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import type { Kind } from './kind.js';

export function scaleOf(kind: Kind, parent: KubeObject): KubeObject {
  const { scale } = kind;
  if (scale === undefined) throw badRequest(`${kind.plural} have no scale`);
  const { name, namespace, uid, resourceVersion, creationTimestamp } = parent.metadata;
  const selector = scale.selector?.(parent);
  const desired = at(parent, scale.specReplicas);
  return {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    metadata: {
      ...(name === undefined ? {} : { name }),
      ...(namespace === undefined ? {} : { namespace }),
      ...(uid === undefined ? {} : { uid }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
      ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
    },
    spec: { ...(typeof desired === 'number' && desired !== 0 ? { replicas: desired } : {}) },
    status: {
      replicas: Number(at(parent, scale.statusReplicas) ?? 0),
      ...(selector === undefined || selector === '' ? {} : { selector }),
    },
  };
}

function at(object: KubeObject, path: string): unknown {
  let value: unknown = object;
  for (const part of path.split('.')) value = getOwn(value as JsonObject | undefined | null, part);
  return value;
}

export function setReplicas({ scale }: Kind, parent: KubeObject, replicas: number): void {
  const parts = scale!.specReplicas.split('.');
  const last = parts.pop() as string;
  let inside: JsonObject = parent;
  for (const part of parts) {
    const next = (getOwn(inside, part) ?? {}) as JsonObject;
    setOwn(inside, part, next);
    inside = next;
  }
  setOwn(inside, last, replicas);
}
