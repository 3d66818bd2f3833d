/** Claims that the volumes of pods use. */
import type { PodSpec, Volume } from './api-types.js';
import type { ObjectMeta } from './object.js';

interface WithVolumes {
  readonly metadata: ObjectMeta;
  readonly spec?: Pick<PodSpec, 'volumes'>;
}

/** Name of the volume's PersistentVolumeClaim; undefined if it has none. That of an ephemeral volume is made for the pod. */
export function claimNameOf({ metadata }: WithVolumes, volume: Volume): string | undefined {
  return volume.ephemeral ? `${metadata.name}-${volume.name}` : volume.persistentVolumeClaim?.claimName;
}

export function claimsOf(pod: WithVolumes): string[] {
  return pod.spec?.volumes?.flatMap((volume) => claimNameOf(pod, volume) ?? []) ?? [];
}
