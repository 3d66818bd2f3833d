/** Systems that take their time: nodes that come, go and fall silent, autoscalers, Jobs that fail again. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startSimNodes } from '../../../src/kube/node/index.js';
import { needs } from '../../support/vitest/tiers.js';
import type { Kubectl } from '../support/kubectl.js';
import { rows } from '../support/kubectl.js';
import { container, SimulatedCluster, workload } from '../support/systems.js';

const LONG_MS = 300_000;

describe('kubectl: slow cluster scenarios', needs('kubectl'), () => {
  let systems: SimulatedCluster;
  let k: Kubectl;
  beforeAll(async () => {
    systems = await SimulatedCluster.start();
    k = systems.k;
  });
  afterAll(() => systems?.stop());

  test(
    'a new node: DaemonSet, taints, drain within a budget, deletion',
    async () => {
      await systems.apply(workload('DaemonSet', 'agent', {}));
      await systems.ready('ds/agent');
      const nodes = startSimNodes(systems.world.context, { count: 1, prefix: 'late' });
      try {
        const onLate = (app: string) => `get pods -l app=${app} --field-selector=spec.nodeName=late-1 --no-headers`;
        await systems.until(onLate('agent'), (text) => /1\/1 +Running/.test(text));
        await k.run('label node late-1 pool=late');
        const seconds = { key: 'k', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 2 };
        await systems.apply(
          workload('Deployment', 'hasty', {}, { nodeSelector: { pool: 'late' } }),
          workload('Deployment', 'patient', {}, { nodeSelector: { pool: 'late' }, tolerations: [seconds] }),
        );
        await Promise.all([systems.ready('deploy/hasty'), systems.ready('deploy/patient')]);
        const [patient] = await systems.column(onLate('patient'), 0);
        await k.run('taint node late-1 k=v:NoExecute');
        await systems.until(onLate('hasty'), (text) => text === '');
        await systems.until(onLate('agent'), (text) => text === '');
        // Its time is up, and the next pod may come here as well.
        await systems.wait('another pod', async () => (await systems.column(onLate('patient'), 0))[0] !== patient);
        expect(await systems.column('get ds agent', 1)).toEqual(['2']);
        await k.run('taint node late-1 k-');
        await systems.until(onLate('agent'), (text) => /1\/1 +Running/.test(text));

        // Both pods are there; only one may be missing at a time.
        const prefers = {
          nodeAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [
              { weight: 100, preference: { matchExpressions: [{ key: 'pool', operator: 'Exists' }] } },
            ],
          },
        };
        await systems.apply(workload('Deployment', 'guarded', { replicas: 2 }, { affinity: prefers }));
        await systems.ready('deploy/guarded');
        await k.run('create pdb guarded --selector=app=guarded --min-available=1');
        await systems.until('get pdb guarded --no-headers', (text) => / 1 +\S+\n$/.test(text));
        const drained = await k.outcome('drain late-1 --ignore-daemonsets --timeout=50s');
        expect(drained).toMatchObject({ code: 0, stdout: expect.stringContaining('node/late-1 drained') });
        expect(await k.run(onLate('guarded'))).toBe('');
        await systems.ready('deploy/guarded');
        await nodes.kubelets.get('late-1')?.stop();
        await k.run('delete node late-1');
        await systems.until('get pods -l app=agent --no-headers', (text) => rows(text).length === 2);
      } finally {
        await nodes.stop();
      }
    },
    LONG_MS,
  );

  test(
    'a node that falls silent: NotReady, and its pods move',
    async () => {
      const nodes = startSimNodes(systems.world.context, { count: 1, prefix: 'mortal' });
      try {
        for (const state of ['create', 'condition=Ready']) {
          await k.run(`wait node/mortal-1 --for=${state} --timeout=60s`);
        }
        const seconds = { operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 1 };
        const spread = [
          {
            maxSkew: 1,
            topologyKey: 'kubernetes.io/hostname',
            whenUnsatisfiable: 'ScheduleAnyway',
            labelSelector: { matchLabels: { app: 'moving' } },
          },
        ];
        const pod = { tolerations: [seconds], topologySpreadConstraints: spread };
        await systems.apply(workload('Deployment', 'moving', { replicas: 3 }, pod));
        await systems.ready('deploy/moving');
        const places = async () => (await systems.column('get pods -l app=moving -o wide', 6)).sort();
        expect(await places()).toEqual(['mortal-1', 'node-1', 'node-2']);
        await nodes.kubelets.get('mortal-1')?.stop();
        await k.run('wait node/mortal-1 --for=condition=Ready=Unknown --timeout=120s');
        expect((await systems.column('get node mortal-1', 1))[0]).toBe('NotReady');
        // What ran there is being deleted until its node comes back or is deleted, since nobody knows whether it ended.
        const there = () => systems.column('get pods -l app=moving --field-selector=spec.nodeName=mortal-1', 2);
        await systems.wait('its pod to be deleted', async () => (await there()).join() === 'Terminating');
        const ready = async () => (await systems.column('get deploy moving', 1))[0];
        await systems.wait('three pods', async () => (await ready()) === '3/3');
        expect(await there()).toEqual(['Terminating']);
        await k.run('delete node mortal-1');
        await systems.wait('its pods to go', async () => !(await places()).includes('mortal-1'));
      } finally {
        await nodes.stop();
      }
    },
    LONG_MS,
  );

  test(
    'Job: completions, and failures up to the limit',
    async () => {
      const job = (name: string, spec: object, image: string) => ({
        apiVersion: 'batch/v1',
        kind: 'Job',
        metadata: { name },
        spec: { ...spec, template: { spec: { restartPolicy: 'Never', containers: [container({ image })] } } },
      });
      await systems.apply(
        job('four', { completions: 4, parallelism: 2 }, 'x'),
        job('bad', { backoffLimit: 1 }, 'x:crash'),
      );
      await k.run('wait job/four --for=condition=Complete --timeout=60s');
      await k.run('wait job/bad --for=condition=Failed --timeout=60s');
      expect(
        rows(await k.run('get jobs'))
          .slice(1)
          .map((row) => row.slice(0, 3)),
      ).toEqual([
        ['bad', 'Failed', '0/1'],
        ['four', 'Complete', '4/4'],
      ]);
      expect(await systems.column('get pods -l job-name=bad', 2)).toEqual(['Error', 'Error']);
      await systems.until('describe job bad', (text) => text.includes('Job has reached the specified backoff limit'));
    },
    LONG_MS,
  );

  test(
    'CronJob: a Job within the minute',
    async () => {
      await k.run(`create cronjob often --schedule='*/1 * * * *' --image=x`);
      const last = async () => (await systems.column('get cronjob often', 5))[0];
      await systems.world.until('a time', async () => /^\d+s$/.test((await last()) ?? ''), 90_000);
      const jobs = (await k.run('get jobs -o name')).split('\n').filter((name) => name.startsWith('job.batch/often-'));
      expect(jobs).toHaveLength(1);
      await k.run('delete cronjob often');
    },
    LONG_MS,
  );

  test(
    'HorizontalPodAutoscaler: replicas rise with the load',
    async () => {
      const pod = { containers: [container({ resources: { requests: { cpu: '100m' } } })] };
      await systems.apply(workload('Deployment', 'busy', {}, pod));
      await systems.ready('deploy/busy');
      expect(await k.run('autoscale deploy busy --min=1 --max=3 --cpu-percent=50')).toContain('busy autoscaled');
      await k.run('annotate pods -l app=busy sim.keel/cpu=120m');
      await systems.world.until('three', async () => (await k.field('deploy busy', 'spec.replicas')) === '3', 180_000);
      expect(await k.run('get hpa busy')).toMatch(/cpu: \d+%\/50% +1 +3 /);
      await systems.until('describe hpa busy', (text) =>
        /SuccessfulRescale .*New size: 3; reason: cpu resource/.test(text),
      );
    },
    LONG_MS,
  );
});
