/** Draws the steps that all kinds of workloads have in common. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Kind } from '../stage.js';
import type { Step } from './steps.js';
import { deletion } from './steps.js';

/** Name of the stage whose only node runs all pods but those of DaemonSets. */
export const POOL = 'pool';
export const WORKING_IMAGES = ['v1', 'v2', 'v3'];
const IMAGES = [...WORKING_IMAGES, 'broken1', 'broken2'];

/** Draws three to six steps. */
export function some(rng: Rng, ...choices: (() => Step | Step[])[]): Step[] {
  return Array.from({ length: rng.between(3, 6) }, () => rng.pick(choices)()).flat();
}

/** The spec of a pod that needs no scheduler, which would wait for its claims. */
export function placedPod(more: Loose = {}): Loose {
  const containers = [{ name: 'c', image: 'v1' }];
  return { automountServiceAccountToken: false, nodeName: `${POOL}-node`, containers, ...more };
}

/** The pod's host name tells it from others when a step picks one. */
export function barePod(name: string, more: Loose = {}): Loose {
  return { metadata: { name }, spec: placedPod({ hostname: name, ...more }) };
}

export function claimSpec(storage: string, storageClassName = ''): Loose {
  return { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } };
}

export class Workload {
  readonly #rng: Rng;
  readonly #kind: Kind;
  readonly #name: string;

  constructor(rng: Rng, kind: Kind, name: string) {
    this.#rng = rng;
    this.#kind = kind;
    this.#name = name;
  }

  create(spec: Loose, pod: Loose = {}): Step {
    const labels = { app: this.#name };
    const containers = [{ name: 'c', image: 'v1', ports: [{ name: 'http', containerPort: 8080 }] }];
    const podSpec = { automountServiceAccountToken: false, nodeSelector: { stage: POOL }, containers, ...pod };
    const template = { metadata: { labels }, spec: podSpec };
    const object = { metadata: { name: this.#name }, spec: { selector: { matchLabels: labels }, template, ...spec } };
    return { do: 'create', kind: this.#kind, object };
  }

  patch(spec: Loose): Step {
    return { do: 'patch', kind: this.#kind, name: this.#name, patch: { spec } };
  }

  /** An image that the workload had before makes this a rollback. */
  rollOut(images = IMAGES): Step {
    return this.patch({ template: { spec: { containers: [{ name: 'c', image: this.#rng.pick(images) }] } } });
  }

  scale(): Step {
    return this.patch({ replicas: this.#rng.below(6) });
  }

  disturbPod(): Step {
    const pod = this.#rng.below(6);
    return this.#rng.pick<Step>([
      { do: 'evict', pod },
      { do: 'fail-readiness', pod },
      { do: 'exit', pod, code: 1 },
    ]);
  }

  /** May create a Service for the pods, and may then delete it while a finalizer holds it. */
  maybeExpose(): Step[] {
    const rng = this.#rng;
    const spec = {
      selector: { app: this.#name },
      ports: [{ port: 80, targetPort: rng.pick(['http', 9090]) }],
      clusterIP: rng.pick([undefined, 'None']),
      publishNotReadyAddresses: rng.chance(1, 4),
    };
    const steps: Step[] = [
      {
        do: 'create',
        kind: 'Service',
        object: { metadata: { name: 'front', finalizers: ['example.com/hold'] }, spec },
      },
      deletion('Service', 'front'),
    ];
    return steps.slice(0, rng.pick([0, 0, 1, 1, 2]));
  }

  /** @param afterOrphaning steps that follow if the dependents stay */
  maybeDelete(...afterOrphaning: Step[]): Step[] {
    if (this.#rng.chance(1, 2)) return [];
    const propagationPolicy = this.#rng.pick(['Background', 'Foreground', 'Orphan']);
    const step = deletion(this.#kind, this.#name, propagationPolicy);
    return propagationPolicy === 'Orphan' ? [step, ...afterOrphaning] : [step];
  }
}
