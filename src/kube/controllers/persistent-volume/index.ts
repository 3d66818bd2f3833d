/** Binds claims to volumes, provisions volumes, and reclaims them. Source: Kubernetes persistent volumes. */

import type { PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import { isOwnNode } from '../../api/own-nodes.js';
import type { StartController } from '../../kit/index.js';
import {
  keyOf,
  NODES,
  on,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  runController,
  STORAGE_CLASSES,
  splitKey,
} from '../../kit/index.js';
import { classOf, lacksStorageClass } from '../../kit/volume-match.js';
import { ClaimBinder } from './claims.js';
import { VolumeReclaimer } from './volumes.js';

const NAME = 'persistentvolume-binder-controller';

export const startPersistentVolumes: StartController = (context) => {
  const claims = context.informers.of(PERSISTENT_VOLUME_CLAIMS);
  const volumes = context.informers.of(PERSISTENT_VOLUMES);
  const classes = context.informers.of(STORAGE_CLASSES);
  const queue = context.queue(NAME);
  const events = context.recorder('persistentvolume-controller');
  const binder = new ClaimBinder(context, events);
  const reclaimer = new VolumeReclaimer(context, events, (key) => queue.add(`claim/${key}`));
  const claimKey = (claim: PersistentVolumeClaim) => `claim/${keyOf(claim)}`;
  const volumeKey = (volume: PersistentVolume) => `volume/${keyOf(volume)}`;
  const unbound = (which: (claim: PersistentVolumeClaim) => boolean = () => true) =>
    claims
      .list()
      .filter((claim) => claim.status.phase !== 'Bound' && which(claim))
      .map(claimKey);
  return runController(context, {
    name: NAME,
    queue,
    sources: [
      on(claims, (claim, { isDeleted }) =>
        isDeleted
          ? volumes
              .list()
              .filter(({ metadata, spec }) => {
                return metadata.name === claim.spec.volumeName || spec.claimRef?.uid === claim.metadata.uid;
              })
              .map(volumeKey)
          : [claimKey(claim)],
      ),
      on(volumes, (volume, { old, isDeleted }) => {
        const { claimRef: ref } = volume.spec;
        const keys = [volumeKey(volume), ...(ref ? [`claim/${ref.namespace}/${ref.name}`] : [])];
        const isNew = old === undefined && !isDeleted;
        const isFree = old?.status.phase !== volume.status.phase && volume.status.phase === 'Available';
        return isNew || (isFree && !isDeleted) ? [...keys, ...unbound()] : keys;
      }),
      on(classes, ({ metadata }, { isDeleted }) =>
        isDeleted ? [] : unbound((claim) => classOf(claim) === metadata.name || lacksStorageClass(claim)),
      ),
      // The nodes decide who provisions a volume.
      on(context.informers.of(NODES), (node, { old }) => (old && isOwnNode(old) === isOwnNode(node) ? [] : unbound())),
    ],
    // With several workers, two claims could choose the same volume.
    workers: 1,
    async sync(key) {
      const rest = key.slice(key.indexOf('/') + 1);
      if (key.startsWith('volume/')) return reclaimer.sync(rest);
      const { namespace, name } = splitKey(rest);
      return binder.sync(namespace, name);
    },
  });
};
