/** This build takes over the pods of the last release. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Pod } from '../../../src/kube/api/api-types.js';
import { fromKubeconfig, HttpApiClient, PODS } from '../../../src/kube/kit/index.js';
import { isAlive } from '../../../src/kube/node/host/processes.js';
import { testFolder } from '../../deploy/registry.js';
import { findProgram, KEEL_PROGRAM, missingProgram } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';

const PATIENT = { timeout: 120_000, interval: 500 };
/** Longer than a node takes to replace a container and to report the new one. */
const QUIET_MS = 5000;
const container = (name: string, fields = {}) => ({ name, image: 'busybox', command: ['sleep', '1000'], ...fields });
const SIDECAR = container('sidecar', {
  restartPolicy: 'Always',
  startupProbe: { exec: { command: ['true'] }, timeoutSeconds: 60 },
});
const SPECS = {
  plain: { containers: [container('c')] },
  meshed: { initContainers: [container('done', { command: ['true'] }), SIDECAR], containers: [container('c')] },
  initializing: { initContainers: [SIDECAR, container('init')], containers: [container('waiting')] },
  task: { restartPolicy: 'Never', containers: [container('c'), container('done', { command: ['false'] })] },
  // A simulated node does not understand this command.
  'own-policy': { containers: [container('c', { restartPolicy: 'Never', command: ['env', 'sleep', '1000'] })] },
};

async function startKube(dir: string, program: string, ...args: string[]) {
  const flags = ['--nodes=1', '--node=process', '--pod-network=machine', '--secure-port=0', `--data-dir=${dir}`];
  const range = `--cluster-cidr=127.${28 + (process.pid % 50)}.0.0/16`;
  const child = spawn(program, [...args, 'kube', ...flags, range], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await exited;
  };
  onTestFinished(() => end('SIGTERM'));
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  await expect.poll(() => output, PATIENT).toContain('KUBECONFIG');
  const client = new HttpApiClient(fromKubeconfig(join(dir, 'admin.kubeconfig')));
  onTestFinished(() => client.close());
  const pods = client.resource(PODS);
  return { end, pods, list: async () => (await pods.list('default')).items };
}

const containersOf = ({ status }: Pod) => [
  ...(status.initContainerStatuses ?? []),
  ...(status.containerStatuses ?? []),
];

function isSettled(pod: Pod): boolean {
  const hasArrived = containersOf(pod).map(({ name, state, ready }) => {
    if (name === 'done') return state.terminated;
    return name === 'init' ? state.running : name === 'waiting' || ready;
  });
  return hasArrived.length > 0 && hasArrived.every(Boolean);
}

function livePids(dir: string): number[] {
  return readdirSync(join(dir, 'nodes'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('/run.json'))
    .map((path) => JSON.parse(readFileSync(join(dir, 'nodes', path), 'utf8')))
    .flatMap(({ pid, began }) => (isAlive(pid, began) ? [pid] : []))
    .sort();
}

const OPTIONS = {
  ...skipFor(process.platform === 'linux' ? missingProgram('keel-previous') : 'no Linux'),
  timeout: 400_000,
};

test(
  'the upgrade from the previous release restarts no simulated pod, and no process that is adopted after a kill',
  OPTIONS,
  async () => {
    const dir = testFolder();
    const old = await startKube(dir, findProgram('keel-previous') as string);
    for (const runtime of ['sim', 'process']) {
      for (const [name, fields] of Object.entries(SPECS)) {
        const spec = { ...fields, nodeSelector: { 'node.keel/runtime': runtime } };
        await old.pods.create('default', {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name: `${name}-${runtime}` },
          spec,
        });
      }
    }
    await expect.poll(async () => (await old.list()).filter((pod) => !isSettled(pod)), PATIENT).toEqual([]);
    const before = await old.list();
    const pids = livePids(dir);
    expect(pids).toHaveLength(7);
    await old.end('SIGKILL');

    const { pods, list } = await startKube(dir, process.execPath, KEEL_PROGRAM);
    // A new generation shows when the new kubelet has reported on a pod.
    for (const { metadata } of before)
      await pods.patch('default', metadata.name as string, 'merge', { spec: { activeDeadlineSeconds: 3600 } });
    await expect
      .poll(async () => (await list()).map(({ status }) => status.observedGeneration), PATIENT)
      .toEqual(before.map(() => 2));
    await sleep(QUIET_MS);
    expect((await list()).map(containersOf)).toEqual(before.map(containersOf));
    expect(livePids(dir)).toEqual(pids);
  },
);
