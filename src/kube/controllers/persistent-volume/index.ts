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
import { claimKeysOf, Links } from './links.js';
import { VolumeReclaimer } from './volumes.js';

const NAME = 'persistentvolume-binder-controller';

export const startPersistentVolumes: StartController = (context) => {
  const claims = context.informers.of(PERSISTENT_VOLUME_CLAIMS);
  const volumes = context.informers.of(PERSISTENT_VOLUMES);
  const classes = context.informers.of(STORAGE_CLASSES);
  const queue = context.queue(NAME);
  const events = context.recorder('persistentvolume-controller');
  const links = new Links(context.informers);
  const binder = new ClaimBinder(context, events, links);
  const reclaimer = new VolumeReclaimer(context, events, links, (key) => queue.add(`claim/${key}`));
  const claimKey = (claim: PersistentVolumeClaim) => `claim/${keyOf(claim)}`;
  const volumeKey = (volume: PersistentVolume) => `volume/${keyOf(volume)}`;
  const unbound = () =>
    claims
      .list()
      .filter((claim) => claim.status.phase !== 'Bound')
      .map(claimKey);
  return runController(context, {
    name: NAME,
    queue,
    sources: [
      // Kubernetes looks at all claims and volumes every 15 s. Here each change queues all that it may concern.
      on(claims, (claim, { isDeleted }) => {
        const keys = [claimKey(claim), ...links.volumesNaming(claim).map(volumeKey)];
        const named = isDeleted ? volumes.get('', claim.spec.volumeName ?? '') : undefined;
        return named ? [...keys, volumeKey(named), ...links.claimsNaming(named).map(claimKey)] : keys;
      }),
      on(volumes, (volume, { isDeleted }) => [
        ...links.claimsNaming(volume).map(claimKey),
        volumeKey(volume),
        ...claimKeysOf(volume).map((key) => `claim/${key}`),
        ...(!isDeleted && volume.status.phase === 'Available' ? unbound() : []),
      ]),
      on(classes, ({ metadata }) =>
        claims
          .list()
          .filter((claim) => classOf(claim) === metadata.name || lacksStorageClass(claim))
          .map(claimKey),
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
