import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { fromKubeconfig, HttpApiClient, PODS } from '../../../../src/kube/kit/index.js';
import { isAlive } from '../../../../src/kube/node/host/processes.js';
import { KEEL_PROGRAM, missing } from '../../../support/programs/binaries.js';
import { PATIENCE_MS } from '../../../support/time/until.js';
import { skipFor } from '../../../support/vitest/tiers.js';

const isLinux = process.platform === 'linux';
const reason = isLinux ? missing('keel') : 'no Linux';

describe('keel kube --node=process', skipFor(reason), () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-survivors-'));
  let child: ChildProcess | null = null;
  afterAll(() => {
    child?.kill('SIGKILL');
    // A test that failed leaves nothing behind either.
    const pods = join(dir, 'nodes', 'here', 'pods');
    for (const uid of existsSync(pods) ? readdirSync(pods) : []) {
      for (const pid of pidsOf(uid)) process.kill(pid, 'SIGKILL');
    }
    rmSync(dir, { recursive: true, force: true });
  });

  const start = async (): Promise<HttpApiClient> => {
    const range = `127.${28 + (process.pid % 50)}.0.0/16`;
    const flags = [
      '--node=process',
      '--node-name=here',
      `--cluster-cidr=${range}`,
      '--secure-port=0',
      // Interfaces of this machine are not for tests to change.
      '--pod-network=machine',
      `--data-dir=${dir}`,
    ];
    const started = spawn(process.execPath, [KEEL_PROGRAM, 'kube', ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
    child = started;
    await new Promise<void>((resolve, reject) => {
      started.once('exit', (code) => reject(new Error(`ended with ${code}`)));
      started.stdout.on('data', (chunk) => String(chunk).includes('KUBECONFIG') && resolve());
    });
    return new HttpApiClient(fromKubeconfig(join(dir, 'admin.kubeconfig')));
  };
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill(signal);
    await ended;
    child = null;
  };
  const running = async (client: HttpApiClient): Promise<any> => {
    for (
      const late = Date.now() + PATIENCE_MS;
      Date.now() < late;
      await new Promise((resolve) => setTimeout(resolve, 50))
    ) {
      const pod: any = await client.resource(PODS).get('default', 'p');
      if (pod.status?.containerStatuses?.[0].state.running !== undefined) return pod;
    }
    throw new Error('the pod does not run');
  };
  const runsOf = (uid: string): string => join(dir, 'nodes', 'here', 'pods', uid, 'containers', 'c');
  const pidsOf = (uid: string): number[] =>
    readdirSync(runsOf(uid)).flatMap((run) => {
      const { pid, began } = JSON.parse(readFileSync(join(runsOf(uid), run, 'run.json'), 'utf8'));
      return isAlive(pid, began) ? [pid] : [];
    });

  test('containers survive a kill -9, and are adopted; after a clean stop the init containers run again', async () => {
    let client = await start();
    await client.resource(PODS).create('default', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'p', namespace: 'default' },
      spec: {
        initContainers: [{ name: 'init', image: 'busybox', command: ['true'] }],
        containers: [{ name: 'c', image: 'busybox', command: ['sleep', '1000'] }],
      },
    });
    const before = await running(client);
    client.close();
    const { uid } = before.metadata;
    const pids = pidsOf(uid);
    expect(pids).toHaveLength(1);
    await end('SIGKILL');
    expect(pidsOf(uid)).toEqual(pids);
    client = await start();
    const after = await running(client);
    client.close();
    expect(after.status.containerStatuses[0]).toMatchObject({
      restartCount: 0,
      containerID: before.status.containerStatuses[0].containerID,
    });
    expect(pidsOf(uid)).toEqual(pids);
    await end('SIGTERM');
    expect(pidsOf(uid)).toEqual([]);
    client = await start();
    const restarts = async (): Promise<number[]> => {
      const { status } = await running(client);
      return [status.initContainerStatuses[0].restartCount, status.containerStatuses[0].restartCount];
    };
    await expect.poll(restarts).toEqual([1, 1]);
    client.close();
    await end('SIGTERM');
  });
});
