import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import { hasFinalizer, isDeleting, nameOf, titleOf, usesClaim } from '../objects.js';
import { USER } from '../world/world.js';
import type { Finding, Rule } from './rule.js';
import { NOT_APPLICABLE } from './rule.js';

const CLAIM_PROTECTION = 'kubernetes.io/pvc-protection';
const VOLUME_PROTECTION = 'kubernetes.io/pv-protection';

function sharedVolume(claim: KubeObject, history: History): Finding {
  if (claim.status.phase !== 'Bound') return NOT_APPLICABLE;
  const { volumeName } = claim.spec;
  const other = history
    .all('PersistentVolumeClaim')
    .find((one) => one !== claim && one.status.phase === 'Bound' && one.spec.volumeName === volumeName);
  return other && `${titleOf(claim)} and ${titleOf(other)} are both bound to the volume ${volumeName}`;
}

/** A user who replaces a volume, or creates it again, frees it. Kubernetes may then bind a second claim before it marks the first as lost. */
function mayHaveBeenFreed(volumeName: string, history: History): boolean {
  const writesOfUser = history.timeline.filter(
    (entry) => 'actor' in entry && entry.actor === USER && nameOf(entry.object) === volumeName,
  );
  return writesOfUser.length > 1;
}

export const VOLUME_RULES: Rule[] = [
  {
    says: 'No volume has two claims',
    upstream: 'volume/persistentvolume: bind, and syncBoundClaim at each resync',
    kind: 'PersistentVolumeClaim',
    onWrite({ after: claim }, history) {
      if (claim === undefined || mayHaveBeenFreed(claim.spec.volumeName, history)) return NOT_APPLICABLE;
      return sharedVolume(claim, history);
    },
    atEnd: sharedVolume,
  },
  {
    says: 'A claim is protected while a pod uses it',
    upstream: 'volume/pvcprotection: processPVC and askAPIServer',
    kind: 'PersistentVolumeClaim',
    actor: 'persistentvolumeclaim-protection-controller',
    onWrite({ after, object: claim }, history) {
      if (hasFinalizer(after, CLAIM_PROTECTION)) return NOT_APPLICABLE;
      // A pod may get its node just after the controller has looked.
      const known = history.all('Pod').filter((pod) => history.atRest(pod)?.spec.nodeName !== undefined);
      const user = known.find((pod) => !isDeleting(pod) && usesClaim(pod, claim));
      return user && `${titleOf(user)} uses ${titleOf(claim)}`;
    },
  },
  {
    says: 'A volume is protected while it is bound, also after it was replaced',
    upstream: 'volume/pvprotection: processPV and NeedToAddFinalizer',
    kind: 'PersistentVolume',
    actor: 'persistentvolume-protection-controller',
    onWrite({ after, object: volume }) {
      if (hasFinalizer(after, VOLUME_PROTECTION)) return NOT_APPLICABLE;
      return volume.status.phase === 'Bound' && `${titleOf(volume)} loses its finalizer`;
    },
    atEnd: (volume) => !hasFinalizer(volume, VOLUME_PROTECTION) && `${titleOf(volume)} lacks its finalizer`,
  },
];
