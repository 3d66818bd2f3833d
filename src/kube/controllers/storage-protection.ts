/**
 * Removes the finalizers of StorageObjectInUseProtection from deleted claims that no pod uses, from deleted volumes that
 * are not bound, and from deleted classes of attributes that no claim or volume names. Objects that are not deleted get
 * a missing finalizer back, because `kubectl replace` removes it.
 */

import type { PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttributesClass } from '../api/api-types.js';
import { claimNameOf, claimsOf } from '../api/pod-claims.js';
import { attributesClassesOf } from '../apiserver/admission/quota-usage.js';
import type { Gvr, Source, StartController } from '../kit/index.js';
import {
  isControlledBy,
  keyOf,
  on,
  orNull,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  runController,
  splitKey,
  VOLUME_ATTRIBUTES_CLASSES,
} from '../kit/index.js';
import { isTerminating } from './pods.js';

export const startVolumeProtection = protection<PersistentVolume>({
  name: 'persistentvolume-protection-controller',
  gvr: PERSISTENT_VOLUMES,
  finalizer: 'kubernetes.io/pv-protection',
  isInUse: () => async (volume) => volume.status.phase === 'Bound',
});

export const startClaimProtection = protection<PersistentVolumeClaim>({
  name: 'persistentvolumeclaim-protection-controller',
  gvr: PERSISTENT_VOLUME_CLAIMS,
  finalizer: 'kubernetes.io/pvc-protection',
  sources: ({ informers }) => [
    on(informers.of(PODS), (pod, { isDeleted }) => (isDeleted || isShutDown(pod) ? claimKeysOf(pod) : [])),
  ],
  // Read live: a pod that has just been scheduled may not have reached the informer.
  isInUse:
    ({ client }) =>
    async (claim) => {
      const { items } = await client.resource(PODS).list(claim.metadata.namespace ?? '');
      return items.some((pod) => protects(pod, claim));
    },
});

export const startAttributesClassProtection = protection<VolumeAttributesClass>({
  name: 'volumeattributesclass-protection-controller',
  gvr: VOLUME_ATTRIBUTES_CLASSES,
  finalizer: 'kubernetes.io/vac-protection',
  // Deleted classes are few, so each change of a user looks at all of them.
  sources: ({ informers }) => {
    const deleted = (): string[] => informers.of(VOLUME_ATTRIBUTES_CLASSES).list().filter(isTerminating).map(keyOf);
    return [on(informers.of(PERSISTENT_VOLUME_CLAIMS), deleted), on(informers.of(PERSISTENT_VOLUMES), deleted)];
  },
  isInUse:
    ({ client }) =>
    async ({ metadata: { name = '' } }) => {
      const claims = await client.resource(PERSISTENT_VOLUME_CLAIMS).list('');
      const volumes = await client.resource(PERSISTENT_VOLUMES).list('');
      return [...claims.items, ...volumes.items].some((user) => attributesClassesOf(user).includes(name));
    },
});

type Protected = PersistentVolume | PersistentVolumeClaim | VolumeAttributesClass;
type Context = Parameters<StartController>[0];

interface Protection<T extends Protected> {
  readonly name: string;
  readonly gvr: Gvr<T>;
  readonly finalizer: string;
  readonly sources?: (context: Context) => readonly Source[];
  readonly isInUse: (context: Context) => (object: T) => Promise<boolean>;
}

function protection<T extends Protected>(of: Protection<T>): StartController {
  return (context) => {
    const objects = context.informers.of<Gvr<T>, { readonly object: T }>(of.gvr);
    const isInUse = of.isInUse(context);
    const setFinalizers = (object: T, finalizers: string[]) => {
      const metadata = { ...object.metadata, finalizers };
      return orNull(context.client.resource(of.gvr).update(metadata.namespace ?? '', { ...object, metadata }));
    };
    return runController(context, {
      name: of.name,
      sources: [on(objects), ...(of.sources?.(context) ?? [])],
      async sync(key) {
        const { namespace, name } = splitKey(key);
        const object = objects.get(namespace, name);
        if (object === undefined) return;
        const { finalizers = [] } = object.metadata;
        const isProtected = finalizers.includes(of.finalizer);
        if (!isTerminating(object)) {
          if (!isProtected) await setFinalizers(object, [...finalizers, of.finalizer]);
        } else if (isProtected && !(await isInUse(object))) {
          await setFinalizers(
            object,
            finalizers.filter((other) => other !== of.finalizer),
          );
        }
      },
    });
  };
}

/**
 * Whether the pod keeps a deleted claim. A pod that has shut down gives up the claims of its ephemeral volumes: it owns
 * them, so its deletion in the foreground waits for them.
 */
function protects(pod: Pod, claim: PersistentVolumeClaim): boolean {
  if (!pod.spec.nodeName) return false;
  const volumes = (pod.spec.volumes ?? []).filter((volume) => claimNameOf(pod, volume) === claim.metadata.name);
  return volumes.some(({ ephemeral }) => !ephemeral || (isControlledBy(claim, pod) && !isShutDown(pod)));
}

/** Whether the kubelet has confirmed the pod's end, or the pod was deleted by force. Only finalizers keep it then. */
function isShutDown(pod: Pod): boolean {
  return isTerminating(pod) && pod.metadata.deletionGracePeriodSeconds === 0;
}

/** Returns the keys of the claims that a pod uses. */
function claimKeysOf(pod: Pod): string[] {
  return claimsOf(pod).map((name) => `${pod.metadata.namespace}/${name}`);
}
