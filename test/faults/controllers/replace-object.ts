import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ApiClient } from '../../../src/kube/kit/api.js';
import { nameOf } from './objects.js';
import { create, resourceOf } from './world/client.js';

/**
 * The kinds whose objects can be created again from their own content. The selector of a Job and the reference of a
 * volume to its claim contain a uid.
 */
export const REPLACEABLE = [
  ...['Pod', 'ReplicaSet', 'Deployment', 'StatefulSet', 'DaemonSet', 'ControllerRevision'],
  ...['Endpoints', 'EndpointSlice', 'ConfigMap'],
];

/** Removes an object at once and creates it again, as a restore from a backup does. @returns the new object */
export async function replaceObject(user: ApiClient, object: KubeObject): Promise<KubeObject> {
  const { namespace = '', labels, annotations, ownerReferences, finalizers = [] } = object.metadata;
  const [client, name] = [resourceOf(user, object), nameOf(object)];
  if (finalizers.length > 0) await client.patch(namespace, name, 'merge', { metadata: { finalizers: null } });
  await client.delete(namespace, name, { gracePeriodSeconds: 0, propagationPolicy: 'Background' });
  const kept = finalizers.filter((finalizer) => finalizer.includes('/'));
  const metadata = { namespace, name, labels, annotations, ownerReferences, finalizers: kept };
  return create(user, { ...object, metadata, status: undefined } as KubeObject);
}
