/** Reads and writes the scale subresource of an autoscaler's target, whatever its kind. */

import type { KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { discoverKind } from '../../kit/discovery.js';
import type { ApiClient, ResourceClient } from '../../kit/index.js';
import { isConflict } from '../../kit/index.js';

const ATTEMPTS_MAX = 5;

export interface Scale {
  /** Client for the target's resource. */
  readonly resource: ResourceClient;
  readonly object: KubeObject;
}

/** @throws Error worded as in Kubernetes */
export async function readScale(
  client: ApiClient,
  namespace: string,
  ref: { readonly apiVersion?: string; readonly kind: string; readonly name: string },
): Promise<Scale> {
  const { group } = parseApiVersion(ref.apiVersion ?? 'v1');
  const found = await discoverKind(client, group, ref.kind);
  if (found === undefined) throw new Error(`no matches for kind "${ref.kind}" in group "${group}"`);
  if (!found.subresources.includes('scale')) throw new Error('the server could not find the requested resource');
  const resource = client.resource(found.gvr);
  return { resource, object: await resource.get(namespace, ref.name, 'scale') };
}

/**
 * Each change of the target's status causes a conflict, so the write is tried again at once. It is not if the target was
 * replaced or scaled meanwhile, since `replicas` was computed from the former size.
 */
export async function writeScale({ resource, object }: Scale, replicas: number): Promise<void> {
  const { namespace = '', name = '', uid } = object.metadata;
  for (let attempt = 1, latest = object; ; attempt++) {
    try {
      await resource.update(namespace, { ...latest, spec: { ...latest.spec, replicas } }, 'scale');
      return;
    } catch (err) {
      if (!isConflict(err) || attempt === ATTEMPTS_MAX) throw err;
      latest = await resource.get(namespace, name, 'scale');
      if (latest.metadata.uid !== uid || latest.spec?.replicas !== object.spec?.replicas) throw err;
    }
  }
}
