/** Reads the scale subresource of an autoscaler's target, whatever its kind. */

import type { KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { discoverKind } from '../../kit/discovery.js';
import type { ApiClient, ResourceClient } from '../../kit/index.js';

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
