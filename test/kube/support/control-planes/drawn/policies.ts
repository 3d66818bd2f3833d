/** Draws scenarios in which the API server may reject a step: by a quota, a budget, or a terminating namespace. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Stage } from '../stage.js';
import type { Step } from './steps.js';
import { deletion } from './steps.js';
import { SCRATCH } from './storage.js';
import { barePod, claimSpec, some, Workload } from './workload.js';

const LIMITS = {
  pods: ['1', '3'],
  'count/pods': ['2', '4'],
  cpu: ['500m', '2'],
  'limits.memory': ['1Gi', '4Gi'],
  'hugepages-2Mi': ['2Mi', '8Mi'],
  persistentvolumeclaims: ['1', '2'],
  'requests.storage': ['1Gi', '5Gi'],
  secrets: ['0', '2'],
};

export function quota(rng: Rng): Step[] {
  const draw = (): Loose => {
    const limits = Object.entries(LIMITS).filter(() => rng.chance(1, 2));
    const hard = Object.fromEntries(limits.map(([name, amounts]) => [name, rng.pick(amounts)]));
    return { metadata: { name: 'team' }, spec: { hard: { services: '1', ...hard } } };
  };
  // Names are never used twice, because Kubernetes keeps the charge of a failed create for five minutes.
  const added: ['Pod' | 'PersistentVolumeClaim' | 'Secret', string][] = [];
  const add = (): Step => {
    const name = `item-${added.length}`;
    const limits = { cpu: rng.pick(['300m', '1']), memory: '512Mi', 'hugepages-2Mi': rng.pick([undefined, '4Mi']) };
    const objects = {
      Pod: barePod(name, { containers: [{ name: 'c', image: 'v1', resources: { limits } }] }),
      PersistentVolumeClaim: { metadata: { name }, spec: claimSpec(rng.pick(['500Mi', '2Gi'])) },
      Secret: { metadata: { name } },
    };
    const kind = rng.pick(['Pod', 'Pod', 'Pod', 'PersistentVolumeClaim', 'Secret'] as const);
    added.push([kind, name]);
    return { do: 'try-create', kind, object: objects[kind] };
  };
  const remove = (): Step => {
    const [kind, name] = rng.pick(added);
    return rng.chance(1, 2) ? deletion(kind, name) : { do: 'force-delete', kind, name };
  };
  const start: Step[] = [add(), { do: 'create', kind: 'ResourceQuota', object: draw() }, add()];
  const life = some(
    rng,
    () => [add(), add()],
    remove,
    () => ({ do: 'exit', pod: rng.below(3), code: 0 }),
    () => ({ do: 'replace', kind: 'ResourceQuota', object: draw() }),
  );
  return [...start, ...life, add()];
}

export function budget(rng: Rng): Step[] {
  const web = new Workload(rng, rng.pick(['Deployment', 'ReplicaSet', 'StatefulSet'] as const), 'web');
  const draw = (): Loose => {
    const amount = rng.pick([0, 1, 2, '50%', '100%']);
    const numbers = rng.pick([
      { minAvailable: amount },
      { minAvailable: amount },
      { maxUnavailable: amount },
      { maxUnavailable: amount },
      {},
    ]);
    const unhealthyPodEvictionPolicy = rng.pick([undefined, 'AlwaysAllow']);
    return {
      metadata: { name: 'guard' },
      spec: { selector: { matchLabels: { app: 'web' } }, unhealthyPodEvictionPolicy, ...numbers },
    };
  };
  const evict = (): Step => ({ do: 'request-eviction', pod: rng.below(4) });
  const start: Step[] = [
    web.create({ replicas: rng.between(1, 4) }),
    { do: 'create', kind: 'PodDisruptionBudget', object: draw() },
  ];
  const life = some(
    rng,
    evict,
    () => web.scale(),
    () => [{ do: 'fail-readiness', pod: rng.below(4) }, evict()],
    () => [{ do: 'replace', kind: 'PodDisruptionBudget', object: draw() }, evict()],
  );
  return [...start, ...life, ...web.maybeDelete(evict())];
}

/** A finalizer holds the namespace for a while. The next namespace of that name must be empty. */
export function namespace(rng: Rng, stage: Stage): Step[] {
  const secret = (name: string, finalizers: string[] = []): Step => ({
    do: 'try-create',
    kind: 'Secret',
    object: { metadata: { name, finalizers } },
  });
  const content: Step[] = [
    secret('plain'),
    { do: 'create', kind: 'Pod', object: barePod('user', SCRATCH) },
    new Workload(rng, 'Deployment', 'web').create({ replicas: 2 }),
    { do: 'create', kind: 'ResourceQuota', object: { metadata: { name: 'team' }, spec: { hard: { pods: '9' } } } },
  ];
  return [
    ...content.filter(() => rng.chance(1, 2)),
    secret('held', ['example.com/hold']),
    deletion('Namespace', stage.name),
    secret('late'),
    { do: 'force-delete', kind: 'Secret', name: 'held' },
    secret('too-late'),
    { do: 'create', kind: 'Namespace', object: { metadata: { name: stage.name } } },
    secret('held'),
  ];
}
