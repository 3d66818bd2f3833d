/** Objects that a simulated pod names. It waits for them like a real pod, although it reads none. */
import type { Pod, Volume } from '../../api/api-types.js';
import { claimNameOf } from '../../api/pod-claims.js';
import type { ControllerContext } from '../../kit/index.js';
import { CONFIG_MAPS, orNull, PERSISTENT_VOLUME_CLAIMS, SECRETS } from '../../kit/index.js';
import { configFiles } from '../spec/config-files.js';
import { ConfigObjects } from '../spec/config-objects.js';
import { mountError, mountedVolumes, sourcesOf } from '../spec/volumes.js';

/** Admission mounts this ConfigMap in every pod. Not waiting for it lets nodes run without its controller. */
const ROOT_CA = 'kube-root-ca.crt';

/** @throws RuntimeError FailedMount */
export async function checkVolumes(pod: Pod, context: ControllerContext): Promise<void> {
  for (const volume of mountedVolumes(pod)) {
    await checkVolume(pod, volume, context).catch((err: Error) => {
      throw mountError(volume, err);
    });
  }
}

async function checkVolume(pod: Pod, volume: Volume, context: ControllerContext): Promise<void> {
  const { namespace = '' } = pod.metadata;
  for (const { configMap, secret } of sourcesOf(volume)) {
    const source = configMap ?? secret;
    if (source === undefined || configMap?.name === ROOT_CA) continue;
    const object = await ConfigObjects.of(context).get(configMap ? CONFIG_MAPS : SECRETS, namespace, source);
    if (object !== null) configFiles(object, source, 0);
  }
  const name = claimNameOf(pod, volume);
  if (name === undefined) return;
  const claim = await orNull(context.client.resource(PERSISTENT_VOLUME_CLAIMS).get(namespace, name));
  if (claim?.status.phase === 'Bound') return;
  const why = claim === null ? `persistentvolumeclaim ${JSON.stringify(name)} not found` : 'PVC is not bound';
  throw new Error(`error processing PVC ${namespace}/${name}: ${why}`);
}
