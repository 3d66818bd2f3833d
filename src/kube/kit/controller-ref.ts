/** Returns the owner reference that is marked as the controller. */
import type { KubeObject, OwnerReference } from '../api/object.js';
import type { ResourceClient } from './api.js';
import { ApiStatusError, isNotFound } from './api-status-error.js';

export function controllerOf(object: KubeObject): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((ref) => ref.controller === true);
}

export function isControlledBy(object: KubeObject, owner: KubeObject): boolean {
  return controllerOf(object)?.uid === owner.metadata.uid;
}

/** Returns the controller reference for children of this owner. */
export function controllerRef(owner: KubeObject): OwnerReference {
  const { name = '', uid = '' } = owner.metadata;
  return { apiVersion: owner.apiVersion, kind: owner.kind, name, uid, controller: true, blockOwnerDeletion: true };
}

export interface ClaimOptions<C extends KubeObject = KubeObject> {
  readonly owner: KubeObject;
  readonly children: readonly C[];
  /** Whether the owner's selector matches the child. */
  readonly matches: (child: C) => boolean;
  readonly childClient: ResourceClient<C>;
  /** Reads the owner from the server: an owner that is being deleted, or was replaced, must not adopt. */
  readonly readOwner: () => Promise<KubeObject>;
}

/**
 * Returns the owner's children: those that it controls and selects, and matching orphans, which it adopts. Children
 * that it controls but no longer selects are released (Kubernetes' ControllerRefManager).
 * @throws the error of the first child that could not be adopted or released, after all others were tried
 */
export async function claim<C extends KubeObject>(options: ClaimOptions<C>): Promise<C[]> {
  const { owner, children, matches, childClient } = options;
  const { uid } = owner.metadata;
  let mayAdopt: Promise<boolean> | null = null;
  const claimed: C[] = [];
  const errors: unknown[] = [];
  const failed = (err: unknown): null => {
    errors.push(err);
    return null;
  };
  for (const child of children) {
    const controller = controllerOf(child);
    if (controller !== undefined) {
      if (controller.uid !== uid) continue;
      if (matches(child)) claimed.push(child);
      else if (owner.metadata.deletionTimestamp === undefined)
        await release(childClient, child, uid ?? '').catch(failed);
      continue;
    }
    if (!matches(child) || child.metadata.deletionTimestamp !== undefined) continue;
    if (owner.metadata.deletionTimestamp !== undefined) continue;
    mayAdopt ??= options.readOwner().then(
      (fresh) => fresh.metadata.uid === uid && fresh.metadata.deletionTimestamp === undefined,
      (err) => {
        if (isNotFound(err)) return false;
        throw err;
      },
    );
    if (!(await mayAdopt)) continue;
    const adopted = await adopt(childClient, child, controllerRef(owner)).catch(failed);
    if (adopted !== null) claimed.push(adopted);
  }
  if (errors.length > 0) throw errors[0];
  return claimed;
}

async function adopt<C extends KubeObject>(
  client: ResourceClient<C>,
  child: C,
  ref: OwnerReference,
): Promise<C | null> {
  const { namespace = '', name = '', uid } = child.metadata;
  try {
    const body = { metadata: { uid: uid ?? '', ownerReferences: [{ ...ref }] } };
    return await client.patch(namespace, name, 'strategic', body);
  } catch (err) {
    if (gone(err)) return null;
    throw err;
  }
}

async function release(client: ResourceClient, child: KubeObject, owner: string): Promise<void> {
  const { namespace = '', name = '', uid } = child.metadata;
  try {
    const body = { metadata: { uid: uid ?? '', ownerReferences: [{ $patch: 'delete', uid: owner }] } };
    await client.patch(namespace, name, 'strategic', body);
  } catch (err) {
    if (!gone(err)) throw err;
  }
}

/** Whether the child is gone, or was replaced by another of the same name. */
function gone(err: unknown): boolean {
  return isNotFound(err) || (err instanceof ApiStatusError && (err.code === 409 || err.code === 422));
}
