import type { Loose } from '../../../../src/kube/api/object.js';
import { HOSTNAME, isPlaced, podSpec, readyNodes, running } from './props.js';
import type { Scenario, Stage } from './stage.js';

function workload(stage: Stage, name: string, spec: Loose, pod: Loose = {}): Loose {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: podSpec(stage, pod) };
  return { metadata: { name }, spec: { selector: { matchLabels: labels }, template, ...spec } };
}

const placed = (count: number) => (pods: Loose[]) => pods.length === count && pods.every(isPlaced);
const isPending = (pod: Loose): boolean => pod.status.phase === 'Pending';
const RUNNING = running('10.244.0.1');
const NEW_IMAGE = { spec: { template: { spec: { containers: [{ name: 'c', image: 'new' }] } } } };

export const WORKLOADS: Readonly<Record<string, Scenario>> = {
  async deployment(stage) {
    stage.compare('Deployment', 'ReplicaSet', 'Pod', 'PodDisruptionBudget');
    await readyNodes(stage, 'one');
    await stage.create('Deployment', workload(stage, 'web', { replicas: 2 }, { terminationGracePeriodSeconds: 0 }));
    await stage.wait('Pod', placed(2));
    await stage.report(isPending, RUNNING);
    await stage.waitFor('Deployment', 'web', ({ status }) => status.availableReplicas === 2);
    const spec = { minAvailable: 1, selector: { matchLabels: { app: 'web' } } };
    await stage.create('PodDisruptionBudget', { metadata: { name: 'budget' }, spec });
    await stage.waitFor('PodDisruptionBudget', 'budget', ({ status }) => status.disruptionsAllowed === 1);
    await stage.agree();
    await stage.patch('Deployment', 'web', NEW_IMAGE);
    for (const count of [1, 2]) {
      await stage.waitFor(
        'Deployment',
        'web',
        ({ status }) => status.observedGeneration === 2 && status.updatedReplicas === count,
      );
      await stage.wait('Pod', placed(3));
      await stage.agree();
      await stage.report(isPending, RUNNING);
    }
    await stage.wait('Pod', placed(2));
  },

  async 'stateful-set'(stage) {
    stage.compare('StatefulSet', 'Pod');
    await readyNodes(stage, 'one');
    await stage.create('StatefulSet', workload(stage, 'db', { replicas: 2 }, { terminationGracePeriodSeconds: 0 }));
    for (const count of [1, 2]) {
      await stage.wait('Pod', placed(count));
      await stage.agree();
      await stage.report(isPending, RUNNING);
    }
    await stage.waitFor('StatefulSet', 'db', ({ status }) => status.readyReplicas === 2);
    await stage.patch('StatefulSet', 'db', NEW_IMAGE);
    await stage.waitFor('Pod', 'db-1', (pod) => isPlaced(pod) && isPending(pod));
  },

  async 'daemon-set'(stage) {
    stage.compare('DaemonSet', 'Pod');
    await readyNodes(stage, 'tainted');
    await stage.patch('Node', stage.own('tainted'), { spec: { taints: [{ key: 'x', effect: 'NoExecute' }] } });
    await readyNodes(stage, 'one', 'two');
    await stage.create('DaemonSet', workload(stage, 'agent', {}, { terminationGracePeriodSeconds: 0 }));
    await stage.wait('Pod', placed(2));
    await stage.report(isPending, RUNNING);
    await stage.waitFor('DaemonSet', 'agent', ({ status }) => status.numberReady === 2);
  },

  async job(stage) {
    stage.compare('Job', 'Pod');
    await readyNodes(stage, 'one');
    const pod = { restartPolicy: 'Never', nodeSelector: { [HOSTNAME]: stage.own('one') } };
    const spec = { selector: undefined, completions: 3, parallelism: 2, completionMode: 'Indexed' };
    await stage.create('Job', workload(stage, 'batch', spec, pod));
    for (const count of [2, 3]) {
      await stage.wait('Pod', placed(count));
      await stage.agree();
      await stage.report(isPending, { phase: 'Succeeded' });
    }
    await stage.waitFor('Job', 'batch', ({ status }) => status.completionTime);
  },
};
