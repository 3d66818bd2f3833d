/** A test host joins Keel 0.2.0 with the kubeadm and kubelet of Kubernetes 1.34. Then the control plane alone is upgraded. */
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findProgram, missingProgram } from '../support/programs/binaries.js';
import { untilPasses } from '../support/time/until.js';
import { skipFor } from '../support/vitest/tiers.js';
import { clusterProblem, HostCluster, IMAGE, joinAs, KEEL, PATIENT } from './support/hosts/host-cluster.js';

const problem = clusterProblem() ?? missingProgram('kubelet-1.34') ?? missingProgram('keel-0.2.0');

test('a machine that joined with Kubernetes 1.34 keeps working', {
  ...skipFor(problem),
  timeout: 1_500_000,
}, async () => {
  const cluster = await HostCluster.boot(['old'], dirname(findProgram('kubelet-1.34')!));
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await cluster.report());
    await cluster.stop();
  }, 300_000);
  const { control, kubectl } = cluster;
  const retried = (words: string) => untilPasses(() => kubectl(words), PATIENT);
  const flags = `--data-dir ${cluster.dir}/kube --bind-address 0.0.0.0`;
  const released = `${process.execPath} ${findProgram('keel-0.2.0')} kube`;

  async function runPod(name: string): Promise<void> {
    const script = 'wc -l /var/run/secrets/kubernetes.io/serviceaccount/token; exec sleep 86400';
    await retried(`run ${name} --image ${IMAGE} --command -- sh -c '${script}'`);
    await kubectl(`wait --for condition=Ready pod/${name} --timeout 170s`);
    expect(await retried(`logs ${name}`)).toContain('serviceaccount/token');
  }

  control.start('keel', `${released} ${flags}`);
  const line = await untilPasses(() => control.sh(`${released} join-command`), PATIENT);
  await cluster.installRuntime();
  await joinAs(cluster.nodes[0]!, line);
  await runPod('first');
  expect((await cluster.items('nodes'))[0].status.nodeInfo.kubeletVersion).toMatch(/^v1\.34\./);

  const upgrades = {
    'own-controllers': async () => control.start('keel', `${KEEL} ${flags}`),
    'kubernetes-bin': () => cluster.startKeel(),
  };
  for (const [name, start] of Object.entries(upgrades)) {
    await control.kill('keel');
    await start();
    expect(await retried('get --raw /version')).toContain('v1.37.');
    const renewed = () => kubectl('-n kube-node-lease get lease old -o jsonpath={.spec.renewTime}');
    await expect.poll(renewed, PATIENT).not.toBe(await renewed());
    await runPod(name);
    expect(await kubectl('exec first -- hostname')).toBe('first');
    await kubectl(`delete pod ${name} --grace-period 1`);
  }
  expect((await cluster.items('pods'))[0].status.containerStatuses[0].restartCount).toBe(0);
});
