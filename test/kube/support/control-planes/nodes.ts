import type { Loose } from '../../../../src/kube/api/object.js';
import { addNode, addPod, isEvicting, isPlaced, podSpec, readiness, readyNodes, running, ZONE } from './props.js';
import type { Scenario, Stage } from './stage.js';

/**
 * Waits until the node controllers have judged the zones as they are now. The eviction of a new node shows that a
 * round has seen it, and that of a second one that this round is over.
 */
async function awaitRound(stage: Stage, name: string): Promise<void> {
  for (const each of [`${name}-a`, `${name}-b`]) {
    await addNode(stage, each, 'Unknown');
    await stage.waitFor('Node', stage.own(each), isEvicting);
  }
}

function addService(stage: Stage, name: string, spec: Loose = {}): Promise<void> {
  const ports = [{ port: 80 }];
  return stage.create('Service', { metadata: { name }, spec: { selector: { app: 'a' }, ports, ...spec } });
}

export const NODES: Readonly<Record<string, Scenario>> = {
  async 'cut-off'(stage) {
    stage.compare('Node');
    const labels = { [ZONE]: stage.name };
    const lost = ['a', 'b', 'c', 'd'];
    await addNode(stage, 'near', 'True', labels);
    // Nodes that have not reported count as not ready. So the zone is unhealthy before the first is lost.
    for (const name of lost) await addNode(stage, name, undefined, labels);
    await awaitRound(stage, 'before');
    for (const name of lost) await stage.patch('Node', `${stage.own(name)}/status`, { status: readiness('Unknown') });
    await awaitRound(stage, 'after');
    await stage.agree();
    for (const name of lost.slice(2))
      await stage.patch('Node', `${stage.own(name)}/status`, { status: readiness('True') });
    await stage.waitFor('Node', stage.own('a'), isEvicting);
    await stage.waitFor('Node', stage.own('b'), isEvicting);
  },

  async 'out-of-service'(stage) {
    stage.compare('Pod', 'StatefulSet');
    await readyNodes(stage, 'one');
    const labels = { app: 'db' };
    const template = { metadata: { labels }, spec: podSpec(stage) };
    await stage.create('StatefulSet', {
      metadata: { name: 'db' },
      spec: { selector: { matchLabels: labels }, template },
    });
    await stage.waitFor('Pod', 'db-0', isPlaced);
    await readyNodes(stage, 'two');
    await stage.agree();
    const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
    await stage.patch('Node', stage.own('one'), { spec: { taints } });
    await stage.waitFor('Pod', 'db-0', ({ metadata }) => metadata.deletionTimestamp);
    await stage.patch('Node', `${stage.own('one')}/status`, { status: readiness('Unknown') });
    await stage.waitFor('Pod', 'db-0', ({ spec }) => spec.nodeName === stage.own('two'));
  },

  async tolerations(stage) {
    stage.compare('Pod');
    await readyNodes(stage, 'one');
    const [always, briefly] = [
      { operator: 'Exists' },
      { key: 'x', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 1 },
    ];
    const pods = { stays: [always, briefly], none: [], brief: [briefly, always] };
    for (const [name, tolerations] of Object.entries(pods))
      await addPod(stage, name, { nodeName: stage.own('one'), tolerations });
    await stage.patch('Node', stage.own('one'), { spec: { taints: [{ key: 'x', effect: 'NoExecute' }] } });
    await stage.waitFor('Pod', 'brief', ({ metadata }) => metadata.deletionTimestamp);
  },

  async endpoints(stage) {
    stage.compare('EndpointSlice');
    await readyNodes(stage, 'one', 'two');
    await addNode(stage, 'no-zone', 'True', { [ZONE]: undefined });
    const containers = [{ name: 'c', image: 'c', ports: [{ name: 'http', containerPort: 8080 }] }];
    const pods = { ready: 'one', unready: 'two', leaving: 'two', zoneless: 'no-zone', orphan: 'missing' };
    for (const [i, [name, node]] of Object.entries(pods).entries()) {
      await addPod(stage, name, { nodeName: stage.own(node), ...(i === 0 && { containers }) }, { app: 'a' });
      await stage.patch('Pod', `${name}/status`, {
        status: running(`10.244.0.${i + 1}`, name === 'unready' ? 'False' : 'True'),
      });
    }
    await stage.delete('Pod', 'leaving');
    for (const way of ['PreferClose', 'PreferSameZone', 'PreferSameNode']) {
      await addService(stage, way.toLowerCase(), { trafficDistribution: way });
    }
    await addService(stage, 'named', { ports: [{ port: 80, targetPort: 'http' }] });
    await addService(stage, 'all', {
      clusterIP: 'None',
      publishNotReadyAddresses: true,
      trafficDistribution: 'PreferSameNode',
    });
    await addService(stage, 'empty', { selector: { app: 'none' } });
    await stage.wait('EndpointSlice', (slices) => slices.length >= 7);
    await stage.agree();
    await stage.delete('Pod', 'orphan', { gracePeriodSeconds: 0 });
    await stage.patch('Service', 'preferclose', { spec: { trafficDistribution: null } });
    await stage.patch('Pod', 'unready/status', { status: readiness('True') });
    await stage.wait('EndpointSlice', (slices) =>
      slices.some(
        ({ metadata, endpoints }) =>
          metadata.generateName === 'preferclose-' && !endpoints.some((each: Loose) => each.hints),
      ),
    );
  },
};
