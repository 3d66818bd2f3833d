/** While a policy rejects all writes of one object, the controllers must do the rest of their work. */
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import {
  conditionOf,
  holds,
  imageOf,
  isActive,
  isAvailable,
  isDeleting,
  isFinished,
  isReady,
  NAMESPACE,
  nameOf,
  nodeOf,
  POD_SECURITY,
  titleOf,
} from '../objects.js';
import { eligibleNodes } from './daemon-sets.js';
import type { Finding, Rule } from './rule.js';
import { NOT_APPLICABLE, wrongStatus } from './rule.js';

const STRICTER = 'Keel is stricter than Kubernetes here';
const HASH = 'controller-revision-hash';

/** Makes a check for the objects that are not protected themselves, in a run that has a protected one. */
function besideProtected(check: (object: KubeObject, history: History) => Finding): NonNullable<Rule['afterFaults']> {
  return (object, history) =>
    history.protectedTitles.size === 0 || history.isProtected(object) ? NOT_APPLICABLE : check(object, history);
}

/** Whether the workload's controller works on it, and may create pods. */
function isManaged(workload: KubeObject, history: History): boolean {
  const namespace = history.named('Namespace', NAMESPACE)!;
  return !isDeleting(workload) && !isDeleting(namespace) && !namespace.metadata.labels?.[POD_SECURITY];
}

/** Returns the revisions or Jobs of a workload that only its history limit keeps, and that limit. */
function historyOf(workload: KubeObject, history: History): [KubeObject[], number] | undefined {
  const { kind, spec, status } = workload;
  if (kind === 'CronJob') {
    return [history.ownedBy(workload, 'Job').filter((job) => holds(job, 'Complete')), spec.successfulJobsHistoryLimit];
  }
  if (kind === 'Deployment') {
    const isComplete = conditionOf(workload, 'Progressing')?.reason === 'NewReplicaSetAvailable';
    const old = history.ownedBy(workload, 'ReplicaSet').filter((set) => imageOf(set) !== imageOf(workload));
    return isComplete && old.every((set) => set.spec.replicas === 0) ? [old, spec.revisionHistoryLimit] : undefined;
  }
  if (kind !== 'StatefulSet' && kind !== 'DaemonSet') return undefined;
  const used = [status.currentRevision, ...history.ownedBy(workload, 'Pod').map((pod) => pod.metadata.labels?.[HASH])];
  const idle = history
    .ownedBy(workload, 'ControllerRevision')
    .filter(({ data }) => imageOf(data) !== imageOf(workload))
    .filter((revision) => !used.some((hash) => hash && nameOf(revision).endsWith(hash)));
  return [idle, spec.revisionHistoryLimit];
}

function neglectedPods(set: KubeObject, history: History): Finding {
  const pods = history.ownedBy(set, 'Pod');
  const free = pods.filter((pod) => isActive(pod) && !history.isProtected(pod));
  if (set.kind === 'ReplicaSet') {
    return pods.filter(isActive).length < set.spec.replicas && `${titleOf(set)} lacks pods`;
  }
  if (set.kind === 'DaemonSet') {
    const open = eligibleNodes(history).filter((node) => !history.protectedTitles.has(`Node ${node}`));
    const bare = open.find((node) => !pods.some((pod) => nodeOf(pod) === node));
    if (bare) return `${titleOf(set)} has no pod on ${bare}`;
    const isWhole = eligibleNodes(history).length === pods.length && pods.every((pod) => isAvailable(pod, set));
    const mayUpdate = isWhole && set.spec.updateStrategy.rollingUpdate?.maxUnavailable > 0;
    const old = mayUpdate && free.find((pod) => imageOf(pod) !== imageOf(set));
    return old && `${titleOf(old)} has not been replaced`;
  }
  if (set.kind !== 'StatefulSet' || set.spec.podManagementPolicy !== 'Parallel') return NOT_APPLICABLE;
  const names = Array.from({ length: set.spec.replicas }, (_, i) => `${nameOf(set)}-${i}`);
  const missing = names.find((name) => !history.named('Pod', name) && !history.protectedTitles.has(`Pod ${name}`));
  const extra = free.find((pod) => !names.includes(nameOf(pod)));
  return (missing && `Pod ${missing} is missing`) || (extra && `${titleOf(extra)} is left`);
}

export const PROTECTED_OBJECT_RULES: Rule[] = [
  {
    says: 'A protected object keeps no other pod on a deleted node, or ready on a lost node',
    upstream: 'podgc: gcOrphaned; util/node: MarkPodsNotReady',
    kind: 'Pod',
    afterFaults: besideProtected((pod, history) => {
      const { nodeName } = pod.spec;
      if (nodeName === undefined || pod.metadata.deletionGracePeriodSeconds === 0) return NOT_APPLICABLE;
      const node = history.named('Node', nodeName);
      if (node === undefined) return `${titleOf(pod)} is still on ${nodeName}`;
      return !holds(node, 'Ready') && isReady(pod) && `${titleOf(pod)} is still ready`;
    }),
  },
  {
    says: 'A protected object keeps no workload from creating, updating and deleting its other pods',
    upstream: STRICTER,
    afterFaults: besideProtected((set, history) =>
      set.spec?.template && isManaged(set, history) ? neglectedPods(set, history) : NOT_APPLICABLE,
    ),
  },
  {
    says: 'A protected object keeps no workload from reporting its status, or from ending at its deadline',
    upstream: STRICTER,
    afterFaults: besideProtected((workload, history) => {
      const { kind, metadata, spec } = workload;
      if (!spec?.template || !isManaged(workload, history)) return NOT_APPLICABLE;
      if (kind !== 'Job') return wrongStatus(workload, { observedGeneration: metadata.generation });
      if (spec.activeDeadlineSeconds === undefined || spec.suspend) return NOT_APPLICABLE;
      const hasOutcome =
        isFinished(workload) || holds(workload, 'FailureTarget') || holds(workload, 'SuccessCriteriaMet');
      return !hasOutcome && `${titleOf(workload)} runs past its deadline`;
    }),
  },
  {
    says: 'A protected object keeps no other revision or Job beyond the history limit',
    upstream: 'cronjob: removeOldestJobs; for revisions, Keel is stricter than Kubernetes',
    afterFaults: besideProtected((workload, history) => {
      const [old, limit = 0] = historyOf(workload, history) ?? [];
      if (old === undefined || !isManaged(workload, history)) return NOT_APPLICABLE;
      const free = old.filter((object) => !history.isProtected(object) && !isDeleting(object));
      return free.length > limit && `${titleOf(workload)} keeps ${free.map(titleOf).join(', ')}`;
    }),
  },
  {
    says: 'A protected Job keeps no CronJob from its schedule',
    upstream: 'cronjob: sync, which goes on after cleanupFinishedJobs',
    kind: 'CronJob',
    afterFaults: besideProtected((cronJob, history) => {
      const { spec, status } = cronJob;
      const waits = spec.concurrencyPolicy !== 'Allow' && status.active?.length > 0;
      if (spec.suspend || waits || !isManaged(cronJob, history)) return NOT_APPLICABLE;
      const isRecent = Date.now() - Date.parse(status.lastScheduleTime) <= 130_000;
      return !isRecent && `${titleOf(cronJob)} has started no Job since ${status.lastScheduleTime}`;
    }),
  },
  {
    says: 'A protected object keeps no other object in a namespace that is being deleted',
    upstream: STRICTER,
    kind: 'Namespace',
    afterFaults: besideProtected((namespace, history) => {
      if (!isDeleting(namespace)) return NOT_APPLICABLE;
      // All else waits for the pods whose deletion has begun.
      const left = history
        .all(history.all('Pod').some(isDeleting) ? 'Pod' : undefined)
        .filter(({ metadata }) => metadata.namespace === nameOf(namespace))
        .find((object) => !isDeleting(object) && !history.isProtected(object));
      return left && `${titleOf(left)} is left`;
    }),
  },
];
