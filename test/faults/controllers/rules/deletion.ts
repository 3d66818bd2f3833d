import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import { hasFinalizer, holds, isDeleting, isOwnedBy, nameOf, ownersOf, titleOf, uidOf, usesClaim } from '../objects.js';
import { SERVER } from '../world/api-server.js';
import { awaitsReplacement } from './jobs.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf } from './rule.js';

const FOREGROUND = 'foregroundDeletion';
const actor = 'garbage-collector-controller';

/** Returns the dependents that the garbage collector must know of. It may rightly miss those that are newer than the last rest. */
function knownDependents(owner: KubeObject, history: History): KubeObject[] {
  return history
    .ownedBy(owner)
    .filter((object) => history.atRest(object) && history.viewsOf(object).every((view) => isOwnedBy(view, owner)));
}

/** Kubernetes cannot look up an owner whose CRD is gone. So it relies on having seen the deletion, and on remembering that. */
function mayStay(dependent: KubeObject, history: History): boolean {
  const widget = ownersOf(dependent).find(({ kind }) => kind === 'Widget');
  if (widget === undefined || history.all('CustomResourceDefinition').length > 0) return false;
  const hasBoth = (objects: readonly KubeObject[]) =>
    [widget.uid, uidOf(dependent)].every((uid) => objects.map(uidOf).includes(uid));
  const hadFault = history.timeline.some((entry) => 'text' in entry && /crash|informer of widgets/.test(entry.text));
  return hadFault || !history.rests.some(hasBoth);
}

/** Whether the object is a claim, a volume or a Job's pod that rightly outlasts its deletion. */
function isInUse(object: KubeObject, history: History): boolean {
  if (object.kind === 'Pod') return awaitsReplacement(object, history);
  if (object.kind === 'PersistentVolume') return history.withUid(object.spec.claimRef?.uid) !== undefined;
  return object.kind === 'PersistentVolumeClaim' && history.all('Pod').some((pod) => usesClaim(pod, object));
}

export const DELETION_RULES: Rule[] = [
  {
    says: 'No write of a controller reaches an object that has replaced the one that it saw',
    upstream: 'DeleteOptions.Preconditions; Keel names the uid in more writes than Kubernetes does',
    onWrite({ actor: writer, before, object }, history) {
      if (!history.unseen.has(uidOf(object))) return NOT_APPLICABLE;
      const isUnseen = before !== undefined && history.unseen.get(uidOf(object)) === writer;
      return isUnseen && `${writer} writes the new ${titleOf(object)}`;
    },
  },
  {
    says: 'A server deletes custom objects, and reports that it does, only while their CRD is being deleted',
    upstream: 'apiextensions-apiserver: sync of the CRDFinalizer, whose first write fails for an outdated CRD',
    actor: SERVER,
    onWrite(write, history) {
      const { object } = write;
      const crd = history.all('CustomResourceDefinition')[0];
      if (object.kind === 'Widget' && victimOf(write)) {
        return crd && !isDeleting(crd) && `${titleOf(object)} belongs to a CRD that was installed again`;
      }
      return object === crd
        ? holds(crd, 'Terminating') && !isDeleting(crd) && 'the new CRD is Terminating'
        : NOT_APPLICABLE;
    },
  },
  {
    says: 'Nothing with a living owner is collected, and nothing without owners',
    upstream: 'garbagecollector: attemptToDeleteItem and classifyReferences',
    actor,
    onWrite(write, history) {
      const victim = victimOf(write);
      // The API server frees the address of a Service within the request that removes the Service.
      if (victim === undefined || victim.kind === 'IPAddress') return NOT_APPLICABLE;
      if (ownersOf(victim).length === 0) return `${titleOf(victim)} has no owner`;
      const living = ownersOf(victim)
        .map(({ uid }) => history.withUid(uid))
        .find((owner) => owner && !history.viewsOf(owner).some((view) => hasFinalizer(view, FOREGROUND)));
      return living && `${titleOf(victim)} belongs to ${titleOf(living)}`;
    },
  },
  {
    says: 'An owner that is deleted with Foreground or Orphan stays until its dependents are gone or released',
    upstream: 'garbagecollector: processDeletingDependentsItem and attemptToOrphanWorker',
    actor,
    onWrite({ before, after, object: owner }, history) {
      const drops = (finalizer: string) => hasFinalizer(before, finalizer) && !hasFinalizer(after, finalizer);
      if (!drops('orphan') && !drops(FOREGROUND)) return NOT_APPLICABLE;
      const blocks = (object: KubeObject) =>
        ownersOf(object).some((ref) => ref.uid === uidOf(owner) && ref.blockOwnerDeletion);
      const left = knownDependents(owner, history).find((object) => drops('orphan') || blocks(object));
      return left && `${titleOf(left)} still belongs to ${titleOf(owner)}`;
    },
  },
  {
    says: 'No dependent outlives its owner',
    upstream: 'garbagecollector: processGraphChanges and attemptToDeleteItem',
    atEnd(object, history) {
      if (ownersOf(object).length === 0 || mayStay(object, history)) return NOT_APPLICABLE;
      const gone = ownersOf(object).find(({ uid }) => history.withUid(uid) === undefined);
      return gone && `${titleOf(object)} still belongs to the deleted ${gone.kind} ${gone.name}`;
    },
  },
  {
    says: 'Nothing outlives its namespace',
    upstream: 'namespace: namespaceDeletionGracePeriod; namespace/deletion: Delete and deleteAllContent',
    onWrite({ before, after, object }, history) {
      const { namespace } = object.metadata;
      if (before === undefined && namespace !== undefined) {
        return !history.named('Namespace', namespace) && `${titleOf(object)} is created after ${namespace} is gone`;
      }
      if (object.kind !== 'Namespace' || after !== undefined) return NOT_APPLICABLE;
      const left = history.all().find(({ metadata }) => metadata.namespace === nameOf(object));
      return left && `${titleOf(left)} is left`;
    },
  },
  {
    says: 'Every deletion ends, except that of a claim or a volume in use, or of a pod that its Job still needs',
    upstream:
      'garbagecollector: removeFinalizer; namespace/deletion: finalizeNamespace; podgc: gc; volume/pvcprotection: podIsShutDown',
    atEnd: (object, history) =>
      isDeleting(object) && !isInUse(object, history) && `${titleOf(object)} is still being deleted`,
  },
];
