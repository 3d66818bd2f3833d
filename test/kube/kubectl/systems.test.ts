/** What a cluster is made of, by the real kubectl on simulated nodes; systems that other files show are not shown again. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { needs } from '../../support/vitest/tiers.js';
import type { Kubectl } from '../support/kubectl.js';
import { rows } from '../support/kubectl.js';
import { container, SimulatedCluster, workload } from '../support/systems.js';

describe('kubectl: cluster scenarios', needs('kubectl'), () => {
  let systems: SimulatedCluster;
  let k: Kubectl;
  beforeAll(async () => {
    systems = await SimulatedCluster.start();
    k = systems.k;
  });
  afterAll(() => systems?.stop());

  test('etcd holds the objects that kubectl creates, readable by any client', async () => {
    await k.run('create configmap kept --from-literal=x=1');
    const store = new KeelClient({ endpoints: systems.world.plane.store.endpoints });
    try {
      const found = await store.get('/registry/configmaps/default/kept');
      expect(JSON.parse(found.kvs[0]!.value.toString())).toMatchObject({ kind: 'ConfigMap', data: { x: '1' } });
    } finally {
      await store.close();
    }
  });

  test('multi-container pods, and STATUS while init containers run', async () => {
    const say = (name: string) => ({ name, image: 'x', command: ['sh', '-c', `echo from ${name}; sleep 1000`] });
    const prepare = (name: string) => ({ name, image: 'x', command: ['sleep', '1'] });
    const watched = k.start('get pods -w');
    await systems.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'two', annotations: { 'sim.keel/pull-delay.a': '2s' } },
      spec: { initContainers: [prepare('i'), prepare('j')], containers: [say('a'), say('b')] },
    });
    await watched.until((text) => /2\/2 +Running/.test(text));
    await watched.stop();
    expect(watched.stdout).toMatch(/0\/2 +Init:[01]\/2.*[01]\/2 +PodInitializing/s);
    expect(await k.run('logs two -c b')).toBe('from b\n');
    expect(await k.run('logs two --all-containers --prefix')).toContain('[pod/two/a] from a');
  });

  test('Services: endpoints are pods that are ready, with addresses of their nodes', async () => {
    const probe = { httpGet: { port: 80 }, periodSeconds: 1, failureThreshold: 1 };
    await systems.apply(
      workload('Deployment', 'web', { replicas: 2 }, { containers: [container({ readinessProbe: probe })] }),
    );
    expect(await k.run('expose deploy web --port=80 --type=NodePort')).toBe('service/web exposed\n');
    expect((await systems.column('get svc web', 4))[0]).toMatch(/^80:3\d{4}\/TCP$/);
    await systems.ready('deploy/web');
    const addresses = async () => (await systems.column('get endpoints web', 1))[0]!.split(',').sort();
    const pods = async () => (await systems.column('get pods -l app=web -o wide', 5)).map((ip) => `${ip}:80`).sort();
    await systems.wait('both', async () => (await addresses()).join() === (await pods()).join());
    const ranges = (await k.field('nodes', 'items[*].spec.podCIDR'))
      .split(' ')
      .map((cidr) => cidr.replace(/0\/24$/, ''));
    expect(ranges).toHaveLength(new Set(ranges).size);
    for (const address of await addresses()) expect(ranges.some((range) => address.startsWith(range))).toBe(true);

    const [first] = await systems.column('get pods -l app=web', 0);
    await k.run(`annotate pod ${first} sim.keel/ready=false`);
    await systems.wait('one left', async () => (await addresses()).length === 1);
    expect(await addresses()).not.toContain(`${await k.field(`pod ${first}`, 'status.podIP')}:80`);
  });

  test('Deployment: an image that cannot be pulled stalls the rollout, and the old pods stay', async () => {
    await systems.apply(workload('Deployment', 'stall', { replicas: 3 }));
    await systems.ready('deploy/stall');
    await k.run(`patch deploy stall -p '{"spec":{"progressDeadlineSeconds":2}}'`);
    await k.run('set image deploy/stall c=x:missing');
    expect((await k.refused('rollout status deploy/stall --timeout=60s')).stderr).toContain(
      'deployment "stall" exceeded its progress deadline',
    );
    expect(rows(await k.run('get deploy stall'))[1]?.slice(1, 4)).toEqual(['3/3', '1', '3']);
    await systems.until('get pods -l app=stall', (text) => /0\/1 +(ErrImagePull|ImagePullBackOff)/.test(text));
    const events = 'describe pods -l app=stall --show-events';
    await systems.until(events, (text) => text.includes('Failed to pull image "x:missing"'));
    await k.run('rollout undo deploy/stall');
    expect(await systems.ready('deploy/stall')).toContain('successfully rolled out');
  });

  test('StatefulSet: each pod gets a claim of the default class, which its replacement reuses', async () => {
    const mounts = { containers: [container({ volumeMounts: [{ name: 'www', mountPath: '/www' }] })] };
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    const volumeClaimTemplates = [{ metadata: { name: 'www' }, spec: claim }];
    await systems.apply(
      workload('StatefulSet', 'db', { serviceName: 'db', replicas: 2, volumeClaimTemplates }, mounts),
    );
    await systems.ready('sts/db');
    expect((await systems.column('get pvc', 0)).sort()).toEqual(['www-db-0', 'www-db-1']);
    expect(await systems.column('get pvc', 1)).toEqual(['Bound', 'Bound']);
    const volume = await k.field('pvc www-db-1', 'spec.volumeName');
    const uid = await k.field('pod db-1', 'metadata.uid');
    await k.run('delete pod db-1');
    await systems.wait('another db-1', async () => (await k.field('pod db-1', 'metadata.uid')) !== uid);
    expect(await k.field('pod db-1', 'spec.volumes[0].persistentVolumeClaim.claimName')).toBe('www-db-1');
    expect(await k.field('pvc www-db-1', 'spec.volumeName')).toBe(volume);
  });

  test('garbage collector: dependents are deleted with their owner, or orphaned', async () => {
    for (const [mode, sets, pods] of [
      ['background', 0, 0],
      ['foreground', 0, 0],
      ['orphan', 1, 1],
    ] as const) {
      await systems.apply(workload('Deployment', mode, {}));
      await systems.ready(`deploy/${mode}`);
      await k.run(`delete deploy ${mode} --cascade=${mode}`);
      const count = async (what: string) => (await k.run(`get ${what} -l app=${mode} -o name`)).split('\n').length - 1;
      await systems.wait(mode, async () => (await count('rs')) === sets && (await count('pods')) === pods);
    }
    expect(await k.field('rs -l app=orphan', 'items[0].metadata.ownerReferences')).toBe('');
    await k.run('delete rs -l app=orphan');
  });

  test('namespaces: a deletion removes all content', async () => {
    await k.run('create namespace full');
    await k.run('create deployment web --image=x --replicas=2 -n full');
    await k.run('create configmap c -n full');
    await k.run('rollout status deploy/web -n full --timeout=100s');
    expect(await k.run('delete namespace full')).toBe('namespace "full" deleted\n');
    expect((await k.refused('get namespace full')).stderr).toContain('NotFound');
    expect(await k.run('get deploy,rs,pods,cm -A -o name --field-selector=metadata.namespace=full')).toBe('');
  });

  test('metrics of server and kubelet, and APIs removed from Kubernetes', async () => {
    expect(await k.run('get --raw /metrics')).toMatch(/^apiserver_request_total\{.*verb="LIST".*\} \d+$/m);
    const usage = await k.run('get --raw /api/v1/nodes/node-1/proxy/metrics/resource');
    expect(usage).toMatch(/^node_cpu_usage_seconds_total [\d.]+$/m);
    expect(usage).toMatch(
      /^container_cpu_usage_seconds_total\{namespace="default",pod=".+",container="\w+"\} [\d.]+$/m,
    );
    expect(await k.run('get --raw /api/v1/nodes/node-1/proxy/healthz')).toBe('ok');
    expect((await k.refused('get initializerconfigurations')).stderr).toContain("doesn't have a resource type");
  });
});
