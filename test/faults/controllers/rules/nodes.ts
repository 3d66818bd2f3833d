import { hasEnded, holds, isActive, SLOT, titleOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf } from './rule.js';

export const NODE_RULES: Rule[] = [
  {
    says: 'The scheduler puts no more pods on a node than fit',
    upstream: 'pkg/scheduler: assume, and fitsRequest of the plug-in noderesources',
    kind: 'Pod',
    actor: 'scheduler',
    needsCalm: true,
    onWrite({ before, object: pod }, history) {
      const node = history.named('Node', pod.spec.nodeName);
      if (node === undefined || before?.spec.nodeName) return NOT_APPLICABLE;
      const pods = history
        .all('Pod')
        .filter(({ spec }) => spec.nodeName === pod.spec.nodeName && spec.containers[0].resources?.limits)
        .filter((other) => !hasEnded(other));
      if (!pods.includes(pod)) return NOT_APPLICABLE;
      const slots = Number(node.status.capacity[SLOT]);
      return pods.length > slots && `${titleOf(node)} has ${pods.length} pods in ${slots} slots`;
    },
  },
  {
    says: 'Pods are evicted or collected only from a node that is tainted or gone',
    upstream: 'tainteviction: processPodOnNode; podgc: gcOrphaned',
    kind: 'Pod',
    onWrite(write, history) {
      if (!/^(taint-eviction|pod-garbage)/.test(write.actor) || !victimOf(write)) return NOT_APPLICABLE;
      const node = history.named('Node', write.object.spec.nodeName);
      return node && !history.viewsOf(node).some(({ spec }) => spec?.taints?.length) && `${titleOf(node)} is healthy`;
    },
  },
  {
    says: 'A node that sends heartbeats ends ready and without taints',
    upstream: 'nodelifecycle: markNodeAsReachable and doNoScheduleTaintingPass',
    kind: 'Node',
    atEnd: (node) =>
      (!holds(node, 'Ready') || node.spec?.taints?.length > 0) && `${titleOf(node)} is still marked as lost`,
  },
  {
    says: 'Every pod that fits gets a node, and no pod stays on a deleted node',
    upstream: 'pkg/scheduler: ScheduleOne and handleSchedulingFailure; podgc: gcOrphaned',
    kind: 'Pod',
    atEnd(pod, history) {
      const { nodeName, nodeSelector } = pod.spec;
      if (nodeName !== undefined) return !history.named('Node', nodeName) && `${titleOf(pod)} is still on ${nodeName}`;
      // Nothing creates the deleted claim of a StatefulSet's orphan again.
      const claim = pod.spec.volumes?.[0].persistentVolumeClaim?.claimName;
      if (claim && !history.named('PersistentVolumeClaim', claim) && !history.controllerOf(pod)) return NOT_APPLICABLE;
      // The orphan of a DaemonSet may wait for a node that is gone.
      return isActive(pod) && nodeSelector === undefined && `${titleOf(pod)} has no node`;
    },
  },
];
