/** A drawn scenario is a list of these steps. They are plain data, so a failure can print them. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Answer, Server } from '../../differential/servers.js';
import { inPhase, readyNodes } from '../props.js';
import type { Kind, Stage } from '../stage.js';
import type { Kubelet } from './kubelet.js';
import { imageOf } from './kubelet.js';
import type { Mirror } from './mirror.js';

/** `pod` counts through the running pods, and wraps around. */
type PodStep = { do: 'evict' | 'fail-readiness'; pod: number } | { do: 'exit'; pod: number; code: number };

export type Step =
  | { do: 'add-nodes'; names: string[] }
  | { do: 'create' | 'try-create' | 'replace'; kind: Kind; object: Loose }
  /** With `mayDiffer`, the planes are compared only after the next step. */
  | { do: 'patch'; kind: Kind; name: string; patch: Loose; mayDiffer?: boolean }
  | { do: 'delete'; kind: Kind; name: string; propagationPolicy: string }
  | { do: 'force-delete'; kind: Kind; name: string }
  /** Unlike `evict`, which a kubelet does, this asks the API, and a budget may reject it. */
  | { do: 'request-eviction'; pod: number }
  | PodStep;

export function deletion(kind: Kind, name: string, propagationPolicy = 'Background'): Step {
  return { do: 'delete', kind, name, propagationPolicy };
}

export interface Plane {
  readonly server: Server;
  readonly mirror: Mirror;
  readonly kubelet: Kubelet;
}

export async function take(step: Step, stage: Stage, planes: readonly Plane[]): Promise<void> {
  switch (step.do) {
    case 'add-nodes':
      return readyNodes(stage, ...step.names);
    case 'create':
      return stage.create(step.kind, step.object);
    case 'try-create':
      return stage.tryCreate(step.kind, step.object);
    case 'replace':
      return stage.replace(step.kind, step.object);
    case 'force-delete':
      return stage.forceDelete(step.kind, step.name);
    case 'request-eviction':
      return stage.sameResponse((server) =>
        requestEviction(step.pod, stage.name, planes.find((plane) => plane.server === server)!),
      );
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
  return [pod.metadata.labels?.['job-name'], pod.spec.hostname, imageOf(pod), ready, pod.spec.nodeName].join();
}

function podAt(index: number, namespace: string, { mirror }: Plane): Loose | undefined {
  const pods = mirror.list(namespace, 'Pod').filter(inPhase('Running'));
  return pods.sort((a, b) => roleOf(a).localeCompare(roleOf(b)))[index % pods.length];
}

async function requestEviction(index: number, namespace: string, plane: Plane): Promise<Answer | undefined> {
  const name = podAt(index, namespace, plane)?.metadata.name;
  if (name === undefined) return undefined;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return plane.server.call('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction);
}

async function disturb(step: PodStep, namespace: string, plane: Plane): Promise<void> {
  const { kubelet } = plane;
  const pod = podAt(step.pod, namespace, plane);
  if (pod === undefined) return;
  if (step.do === 'exit') await kubelet.exit(pod, step.code);
  else if (step.do === 'evict') await kubelet.evict(pod);
  else await kubelet.failReadiness(pod);
}
