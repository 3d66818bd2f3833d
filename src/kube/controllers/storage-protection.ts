/**
 * Removes the finalizers of StorageObjectInUseProtection from deleted claims that no pod uses, from deleted volumes that
 * are not bound, and from deleted classes of attributes that no claim or volume names.
 */

import type { PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttributesClass } from '../api/api-types.js';
import { claimsOf } from '../api/pod-claims.js';
import { attributesClassesOf } from '../apiserver/admission/quota-usage.js';
import type { Gvr, Source, StartController } from '../kit/index.js';
import {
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
  sources: ({ informers }) => [on(informers.of(PODS), (pod, { isDeleted }) => (isDeleted ? claimKeysOf(pod) : []))],
  // Read live: a pod that has just been scheduled may not have reached the informer.
  isInUse:
    ({ client }) =>
    async (claim) => {
      const { items } = await client.resource(PODS).list(claim.metadata.namespace ?? '');
      return items.some((pod) => Boolean(pod.spec.nodeName) && claimKeysOf(pod).includes(keyOf(claim)));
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
    return runController(context, {
      name: of.name,
      sources: [
        on(objects, (object) => (isTerminating(object) ? [keyOf(object)] : [])),
        ...(of.sources?.(context) ?? []),
      ],
      async sync(key) {
        const { namespace, name } = splitKey(key);
        const object = objects.get(namespace, name);
        const finalizers = object?.metadata.finalizers ?? [];
        if (object === undefined || !isTerminating(object) || !finalizers.includes(of.finalizer)) return;
        if (await isInUse(object)) return;
        const metadata = { ...object.metadata, finalizers: finalizers.filter((other) => other !== of.finalizer) };
        await orNull(context.client.resource(of.gvr).update(namespace, { ...object, metadata }));
      },
    });
  };
}

/** Returns the keys of the claims that a pod uses. */
function claimKeysOf(pod: Pod): string[] {
  return claimsOf(pod).map((name) => `${pod.metadata.namespace}/${name}`);
}
