/** Draws the life of a volume with its claims, or of a pod with an ephemeral volume. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Stage } from '../stage.js';
import type { Step } from './steps.js';
import { deletion } from './steps.js';
import { barePod, claimSpec, some } from './workload.js';

const VOLUME = 'PersistentVolume';
const CLAIM = 'PersistentVolumeClaim';
export const SCRATCH = { volumes: [{ name: 'v', ephemeral: { volumeClaimTemplate: { spec: claimSpec('1Gi') } } }] };

const addClaim = (name: string, spec: Loose): Step => ({
  do: 'create',
  kind: CLAIM,
  object: { metadata: { name }, spec },
});

/** A second claim never waits while the volume lacks its claimRef, because Kubernetes might give it the volume. */
export function volume(rng: Rng, stage: Stage): Step[] {
  const name = stage.own('disk');
  const spec = {
    storageClassName: stage.name,
    capacity: { storage: '2Gi' },
    accessModes: ['ReadWriteOnce'],
    persistentVolumeReclaimPolicy: rng.pick(['Retain', 'Delete']),
    csi: { driver: 'disks.example.com', volumeHandle: name },
  };
  const object = { metadata: { name, labels: { speed: 'fast' } }, spec };
  const create: Step = { do: 'create', kind: VOLUME, object };
  const replace: Step = { do: 'replace', kind: VOLUME, object };
  const patch = (patch: Loose): Step => ({ do: 'patch', kind: VOLUME, name, patch });
  const wish = { ...claimSpec('1Gi', stage.name), selector: { matchLabels: object.metadata.labels } };
  const mistake = rng.pick<Loose>([
    undefined,
    { metadata: { name, labels: { speed: 'slow' } } },
    { spec: { ...spec, storageClassName: 'typo' } },
    { spec: { ...spec, capacity: { storage: '1Mi' } } },
    { spec: { ...spec, accessModes: ['ReadOnlyMany'] } },
    { spec: { ...spec, claimRef: { namespace: stage.name, name: 'other' } } },
  ]);
  const start: Step[] = [{ ...create, object: { ...object, ...mistake } }, addClaim('data', wish)];
  if (rng.chance(1, 2)) start.reverse();
  if (mistake) start.push(rng.pick([replace, patch({ ...object, spec: { ...spec, claimRef: null } })]));
  const user = barePod('user', { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] });
  if (rng.chance(1, 2)) start.push({ do: 'create', kind: 'Pod', object: user });

  const rival = () => addClaim('rival', rng.pick([wish, { ...wish, volumeName: name }]));
  const life = some(
    rng,
    () => replace,
    () => [{ do: 'force-delete', kind: VOLUME, name }, create],
    () => [rival(), deletion(CLAIM, 'rival')],
    () => ({ do: 'patch', kind: CLAIM, name: 'data', patch: { metadata: { finalizers: null } } }),
    () => patch({ spec: { capacity: { storage: `${rng.between(1, 4)}Gi` } } }),
  );
  const release = [deletion(CLAIM, 'data'), deletion('Pod', 'user')];
  const end = rng.pick<Step[]>([
    [...release, rival(), patch({ spec: { claimRef: null } })],
    [deletion(VOLUME, name), ...release],
    [{ do: 'force-delete', kind: CLAIM, name: 'data' }, addClaim('data', wish), replace],
    [deletion('Namespace', stage.name), deletion(VOLUME, name)],
  ]);
  return [...start, ...life, ...end];
}

export function ephemeralVolume(rng: Rng): Step[] {
  const create: Step = { do: 'create', kind: 'Pod', object: barePod('user', SCRATCH) };
  const dropClaim = deletion(CLAIM, 'user-v');
  const start = rng.chance(1, 3) ? [addClaim('user-v', claimSpec('2Gi')), create, dropClaim] : [create];
  const life = some(
    rng,
    () => dropClaim,
    () => ({ do: 'force-delete', kind: CLAIM, name: 'user-v' }),
    () => ({ do: 'exit', pod: 0, code: rng.below(2) }),
    () => [deletion('Pod', 'user', rng.pick(['Background', 'Foreground'])), create],
    () => [{ do: 'force-delete', kind: 'Pod', name: 'user' }, create],
  );
  return [...start, ...life, deletion('Pod', 'user', rng.pick(['Background', 'Foreground', 'Orphan']))];
}
