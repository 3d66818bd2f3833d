/** The volumes that a pod's spec asks for. */
import type { Pod, Volume, VolumeMount, VolumeProjection } from '../../api/api-types.js';
import { RuntimeError } from '../runtime/runtime.js';

export function mountError({ name }: Volume, { message }: Error): RuntimeError {
  return new RuntimeError('FailedMount', `MountVolume.SetUp failed for volume ${JSON.stringify(name)} : ${message}`);
}

/** Volumes that a container mounts. A kubelet sets up no others. */
export function mountedVolumes(pod: Pod): Volume[] {
  const mounted = new Set(allMounts(pod).map(({ name }) => name));
  return (pod.spec.volumes ?? []).filter(({ name }) => mounted.has(name));
}

export function allMounts({ spec }: Pod): VolumeMount[] {
  return [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ volumeMounts = [] }) => volumeMounts);
}

/** Sources of a volume's files, in the form that a projected volume has. */
export function sourcesOf({ configMap, secret, downwardAPI, projected }: Volume): readonly VolumeProjection[] {
  if (projected) return projected.sources ?? [];
  if (secret) return [{ secret: { ...secret, name: secret.secretName ?? '' } }];
  return [{ ...(configMap && { configMap }), ...(downwardAPI && { downwardAPI }) }];
}
