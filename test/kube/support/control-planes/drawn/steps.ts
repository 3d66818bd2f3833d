/** A drawn scenario is a list of these steps. They are plain data, so a failure can print them. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import { inPhase, readyNodes } from '../props.js';
import type { Kind, Stage } from '../stage.js';
import type { Kubelet } from './kubelet.js';
import { imageOf } from './kubelet.js';
import type { Mirror } from './mirror.js';

/** `pod` counts through the running pods, and wraps around. */
type PodStep = { do: 'evict' | 'fail-readiness'; pod: number } | { do: 'exit'; pod: number; code: number };

export type Step =
  | { do: 'add-nodes'; names: string[] }
  | { do: 'create'; kind: Kind; object: Loose }
  /** With `mayDiffer`, the planes are compared only after the next step. */
  | { do: 'patch'; kind: Kind; name: string; patch: Loose; mayDiffer?: boolean }
  | { do: 'delete'; kind: Kind; name: string; propagationPolicy: string }
  | PodStep;

export interface Plane {
  readonly mirror: Mirror;
  readonly kubelet: Kubelet;
}

export async function take(step: Step, stage: Stage, planes: readonly Plane[]): Promise<void> {
  switch (step.do) {
    case 'add-nodes':
      return readyNodes(stage, ...step.names);
    case 'create':
      return stage.create(step.kind, step.object);
    case 'patch':
      return stage.patch(step.kind, step.name, step.patch);
    case 'delete':
      return stage.delete(step.kind, step.name, { propagationPolicy: step.propagationPolicy });
    default:
      await Promise.all(planes.map((plane) => disturb(step, stage.name, plane)));
  }
}

/** Each plane names its pods by itself. Pods that are equal in these respects are interchangeable. */
function roleOf(pod: Loose): string {
  const ready = pod.status.conditions.find(({ type }: Loose) => type === 'Ready').status;
  return [pod.spec.hostname, imageOf(pod), ready, pod.spec.nodeName].join();
}

async function disturb(step: PodStep, namespace: string, { mirror, kubelet }: Plane): Promise<void> {
  const pods = mirror.list(namespace, 'Pod').filter(inPhase('Running'));
  const pod = pods.sort((a, b) => roleOf(a).localeCompare(roleOf(b)))[step.pod % pods.length];
  if (pod === undefined) return;
  if (step.do === 'exit') await kubelet.exit(pod, step.code);
  else if (step.do === 'evict') await kubelet.evict(pod);
  else await kubelet.failReadiness(pod);
}
