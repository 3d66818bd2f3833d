/** Creates the claims for ephemeral volumes of pods. Source: Kubernetes generic ephemeral volumes. */
import { given } from '../../base/util/objects/given.js';
import type { PersistentVolumeClaimTemplate, Pod } from '../api/api-types.js';
import type { StartController } from '../kit/index.js';
import {
  controllerRef,
  isControlledBy,
  isNamespaceTerminating,
  keyOf,
  lookUp,
  on,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  runController,
} from '../kit/index.js';
import { tryAll } from './failures.js';
import { isTerminating } from './pods.js';

const BY_CLAIM = 'ephemeral-claim';

function templatesOf(pod: Pod): [volume: string, template: PersistentVolumeClaimTemplate][] {
  return (pod.spec.volumes ?? []).flatMap(({ name, ephemeral }) =>
    ephemeral?.volumeClaimTemplate ? [[name, ephemeral.volumeClaimTemplate]] : [],
  );
}

export const startEphemeralVolumes: StartController = (context) => {
  const pods = context.informers.of(PODS);
  const claims = context.informers.of(PERSISTENT_VOLUME_CLAIMS);
  const events = context.recorder('ephemeral_volume');
  pods.addIndex(BY_CLAIM, (pod) => templatesOf(pod).map(([volume]) => `${keyOf(pod)}-${volume}`));

  async function provide(pod: Pod, volume: string, template: PersistentVolumeClaimTemplate): Promise<void> {
    const { namespace = '' } = pod.metadata;
    const name = `${pod.metadata.name}-${volume}`;
    const there = claims.get(namespace, name);
    if (there !== undefined) {
      if (isControlledBy(there, pod)) return;
      throw new Error(`PVC ${namespace}/${name} was not created for pod ${keyOf(pod)} (pod is not owner)`);
    }
    const { labels, annotations } = template.metadata ?? {};
    const metadata = {
      name,
      namespace,
      ...given({ labels, annotations }),
      ownerReferences: [controllerRef({ ...pod, apiVersion: 'v1', kind: 'Pod' })],
    };
    try {
      const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: template.spec };
      await context.client.resource(PERSISTENT_VOLUME_CLAIMS).create(namespace, claim);
    } catch (err) {
      if (isNamespaceTerminating(err)) return;
      throw new Error(`create PVC ${name}: ${(err as Error).message}`);
    }
  }

  return runController(context, {
    name: 'ephemeral-volume-controller',
    sources: [
      // Updates are ignored, because a pod's volumes never change.
      on(pods, (pod, { old }) => (old === undefined && templatesOf(pod).length > 0 ? [keyOf(pod)] : [])),
      // The deleted claim may be the pod's own, or another one that had taken the name.
      on(claims, (claim, { isDeleted }) => (isDeleted ? pods.byIndex(BY_CLAIM, keyOf(claim)).map(keyOf) : [])),
    ],
    workers: 2,
    async sync(key) {
      const pod = lookUp(pods, key);
      if (pod === undefined || isTerminating(pod)) return;
      await tryAll(templatesOf(pod), async ([volume, template]) => {
        try {
          await provide(pod, volume, template);
        } catch (err) {
          events.event(pod, 'Warning', 'FailedBinding', `ephemeral volume ${volume}: ${(err as Error).message}`);
          throw err;
        }
      });
    },
  });
};
