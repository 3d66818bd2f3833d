/** Writes statuses through the status subresource, if they have changed. */

import type { KubeObject } from '../api/object.js';
import type { ResourceClient } from '../kit/index.js';
import { isConflict } from '../kit/index.js';
import { sameStatus } from './semantic-equality.js';

/**
 * Writes a status that others write too, or that follows from the object's spec. A conflict ends the sync.
 * @returns the object as stored
 */
export async function updateStatus<T extends KubeObject>(
  client: ResourceClient<T>,
  object: T,
  status: T['status'],
): Promise<T> {
  if (sameStatus(object.status, status)) return object;
  return client.update(object.metadata.namespace ?? '', { ...object, status }, 'status');
}

/**
 * Writes a status that only this controller owns. After a conflict it is written into the changed object.
 * @returns the object as stored
 */
export async function writeStatus<T extends KubeObject>(
  client: ResourceClient<T>,
  object: T,
  status: T['status'],
): Promise<T> {
  if (sameStatus(object.status, status)) return object;
  const { namespace = '', name = '', uid } = object.metadata;
  try {
    return await client.update(namespace, { ...object, status }, 'status');
  } catch (err) {
    if (!isConflict(err)) throw err;
    const fresh = await client.get(namespace, name);
    if (fresh.metadata.uid !== uid) throw err;
    return await client.update(namespace, { ...fresh, status }, 'status');
  }
}
