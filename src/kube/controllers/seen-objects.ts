/**
 * Deletes and patches the object that a controller has seen, and never another that has taken its name since. An update
 * needs no such help, since it sends the object's uid and resourceVersion.
 */
import type { KubeObject } from '../api/object.js';
import type { DeleteQuery, ResourceClient } from '../kit/index.js';
import { ApiStatusError, isConflict, isNotFound } from '../kit/index.js';

type Seen = Pick<KubeObject, 'metadata'>;

interface Condition {
  /** The write fails with a conflict if the object has changed at all. For decisions that rest on its content. */
  readonly ifUnchanged?: boolean;
}

function preconditionsOf({ metadata: { uid = '', resourceVersion = '' } }: Seen, ifUnchanged: boolean | undefined) {
  return ifUnchanged ? { uid, resourceVersion } : { uid };
}

/** @returns false if the object was gone already */
export async function deleteSeen(
  client: ResourceClient,
  seen: Seen,
  { ifUnchanged, ...query }: Condition & Omit<DeleteQuery, 'preconditions'> = {},
): Promise<boolean> {
  const { namespace = '', name = '' } = seen.metadata;
  try {
    await client.delete(namespace, name, { ...query, preconditions: preconditionsOf(seen, ifUnchanged) });
    return true;
  } catch (err) {
    if (isNotFound(err) || (isConflict(err) && !ifUnchanged)) return false;
    throw err;
  }
}

/** @returns null if the object is gone */
export async function patchSeen<T extends KubeObject>(
  client: ResourceClient<T>,
  seen: Seen,
  kind: 'merge' | 'strategic',
  patch: { readonly metadata?: object; readonly spec?: object; readonly status?: object },
  { ifUnchanged, ...query }: Condition & { readonly subresource?: string } = {},
): Promise<T | null> {
  const { namespace = '', name = '' } = seen.metadata;
  const metadata = { ...patch.metadata, ...preconditionsOf(seen, ifUnchanged) };
  try {
    return await client.patch(namespace, name, kind, { ...patch, metadata }, query);
  } catch (err) {
    if (isNotFound(err) || hasOtherUid(err)) return null;
    throw err;
  }
}

/** To the server, a patch for an object that was replaced tries to change the uid. */
function hasOtherUid(err: unknown): boolean {
  return err instanceof ApiStatusError && (err.details?.causes ?? []).some(({ field }) => field === 'metadata.uid');
}
