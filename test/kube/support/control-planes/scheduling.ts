import type { Rng } from '../../../../src/base/util/rng.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { addPod, HOSTNAME, isPlaced, isRefused, readyNodes } from './props.js';
import type { Scenario } from './stage.js';

const NODES = ['one', 'two', 'three'];
const APPS = ['a', 'b'];

/**
 * Offers pods with drawn constraints, one after the other, and compares whether and why each is refused. Each pod
 * has one node to choose from, since a scheduler draws lots among equal nodes.
 */
export function drawnPods(rng: Rng, count: number): Scenario {
  const pick = <T>(choices: readonly T[]): T => choices[rng.below(choices.length)] as T;
  const term = () => ({ topologyKey: HOSTNAME, labelSelector: { matchLabels: { app: pick(APPS) } } });
  const required = () => ({ requiredDuringSchedulingIgnoredDuringExecution: [term()] });
  const container = (more: Loose) => ({ name: 'c', image: 'c', ...more });
  const cpu = () => ({ resources: { requests: { cpu: pick(['500m', '2', '3']), memory: pick(['1Gi', '5Gi']) } } });
  const constraints: (() => Loose)[] = [
    () => ({ containers: [container(cpu())] }),
    () => ({ initContainers: [container({ ...cpu(), name: 'init', restartPolicy: pick(['Always', undefined]) })] }),
    () => ({
      containers: [container({ ports: [{ containerPort: 80, hostPort: 80, protocol: pick(['TCP', 'UDP']) }] })],
    }),
    () => ({ affinity: { podAffinity: required() } }),
    () => ({ affinity: { podAntiAffinity: required() } }),
    () => ({
      topologySpreadConstraints: [
        { ...term(), maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule', minDomains: pick([1, 2]) },
      ],
    }),
  ];
  return async (stage) => {
    stage.compare('Pod');
    await readyNodes(stage, ...NODES);
    for (let i = 0; i < count; i++) {
      const name = `p${i}`;
      const nodeSelector = { [HOSTNAME]: stage.own(pick(NODES)) };
      await addPod(stage, name, { ...pick(constraints)(), ...pick(constraints)(), nodeSelector }, { app: pick(APPS) });
      let wasRefused = false;
      await stage.waitFor('Pod', name, (pod) => {
        wasRefused = isRefused(pod);
        return wasRefused || isPlaced(pod);
      });
      await stage.agree();
      // A pod that waits might be placed at any later time.
      if (wasRefused) await stage.delete('Pod', name);
    }
  };
}
