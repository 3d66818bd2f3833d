// @module-tag extended
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { ChildProgram } from '../../../src/kube/app/child-program.js';
import type { KubeOptions } from '../../../src/kube/app/index.js';
import { checkKubernetesPrograms } from '../../../src/kube/app/kubernetes-programs.js';
import { DEPLOYMENTS, fromKubeconfig, HttpApiClient, LEASES, NODES, PODS } from '../../../src/kube/kit/index.js';
import { findProgram, KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { extended, needs, skipFor } from '../../support/vitest/tiers.js';
import { Plane } from '../support/plane.js';

const PATIENT = { timeout: 120_000, interval: 50 };
const posix = skipFor(process.platform === 'win32' ? '--kubernetes-bin does not work on Windows' : undefined);
const textsOf = (log: readonly LogLine[]): string[] => log.map(({ msg }) => String(msg));

async function started(options: Partial<KubeOptions>): Promise<{ plane: Plane; client: HttpApiClient }> {
  const plane = await Plane.start('embedded', options);
  const client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
  onTestFinished(async () => {
    client.close();
    await plane.stop();
  });
  return { plane, client };
}

test('without --kubernetes-bin, the first real node causes one warning that names the flag', async () => {
  const { plane, client } = await started({ controllers: ['node-ipam'], nodes: 1 });
  const nodes = client.resource(NODES);
  const ranges = async () => (await nodes.list('')).items.filter(({ spec }) => spec.podCIDR).length;
  await expect.poll(ranges, PATIENT).toBe(1);
  for (const name of ['one', 'two']) await nodes.create('', { apiVersion: 'v1', kind: 'Node', metadata: { name } });
  await expect.poll(ranges, PATIENT).toBe(3);
  expect(textsOf(plane.log).filter((text) => text.includes('--kubernetes-bin'))).toEqual([
    expect.stringMatching(/^node "one" /),
  ]);
});

describe('--kubernetes-bin', posix, () => {
  test('names the program that the folder lacks, and warns of a version that does not fit', async () => {
    const kubernetesBin = mkdtempSync(join(tmpdir(), 'keel-test-bin-'));
    onTestFinished(() => rmSync(kubernetesBin, { recursive: true }));
    const log: LogLine[] = [];
    const options = { kubernetesBin, endpoints: [], dataDir: '', log: memoryLogger(log) };
    const place = (name: string) =>
      writeFileSync(join(kubernetesBin, name), '#!/bin/sh\necho Kubernetes v1.20.0', { mode: 0o755 });
    place('kube-controller-manager');
    await expect(checkKubernetesPrograms(options)).rejects.toThrow(/kube-scheduler does not run \(ENOENT\)/);
    place('kube-scheduler');
    await checkKubernetesPrograms(options);
    expect(textsOf(log)).toContainEqual(expect.stringContaining('kube-scheduler has an unsupported version'));
    await expect(checkKubernetesPrograms({ ...options, node: 'process' })).rejects.toThrow('--node=process');
  });

  test('restarts a program that exits, logs its errors, and stops it', async () => {
    const log: LogLine[] = [];
    const program = new ChildProgram('/bin/sh', ['-c', 'echo E0101 $$ >&2; exec sleep 600'], memoryLogger(log));
    onTestFinished(() => program.stop());
    const pids = () => textsOf(log).flatMap((text) => (text.startsWith('E0101') ? [Number(text.slice(6))] : []));
    await expect.poll(pids, PATIENT).toHaveLength(1);
    process.kill(pids()[0]!, 'SIGKILL');
    await expect.poll(pids, PATIENT).toHaveLength(2);
    expect(textsOf(log)[1]).toBe('sh exited, and is restarted in 1 s');
    await program.stop();
    expect(() => process.kill(pids()[1]!, 0)).toThrow('ESRCH');
  });

  test('fails /readyz, and not /livez, while a program keeps crashing', { ...extended, timeout: 180_000 }, async () => {
    const kubernetesBin = mkdtempSync(join(tmpdir(), 'keel-test-bin-'));
    onTestFinished(() => rmSync(kubernetesBin, { recursive: true }));
    const mended = join(kubernetesBin, 'mended');
    const script = `#!/bin/sh\n[ "$1" = --version ] || { [ -e "${mended}" ] && exec sleep 600; }`;
    for (const name of ['kube-controller-manager', 'kube-scheduler'])
      writeFileSync(join(kubernetesBin, name), script, { mode: 0o755 });
    const { client } = await started({ kubernetesBin, controllers: ['scheduler'] });
    const statusOf = async (path: string) => (await client.raw('GET', path)).status;
    await expect.poll(() => statusOf('/readyz'), PATIENT).toBe(500);
    expect(await statusOf('/livez')).toBe(200);
    writeFileSync(mended, '');
    await expect.poll(() => statusOf('/readyz'), PATIENT).toBe(200);
  });

  test('ends both programs when keel kube is killed', { ...extended, timeout: 180_000 }, async () => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-test-bin-'));
    onTestFinished(() => rmSync(dir, { recursive: true, maxRetries: 5 }));
    // Each program holds a connection for as long as it lives.
    const alive = new Set<Socket>();
    const server = createServer((socket) => {
      alive.add(
        socket
          .resume()
          .on('error', () => {})
          .on('close', () => alive.delete(socket)),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const holding = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1')`;
    const script = `#!/bin/sh\n[ "$1" = --version ] || exec "${process.execPath}" -e "${holding}"`;
    for (const name of ['kube-controller-manager', 'kube-scheduler'])
      writeFileSync(join(dir, name), script, { mode: 0o755 });
    const flags = [`--data-dir=${join(dir, 'data')}`, '--secure-port=0', `--kubernetes-bin=${dir}`];
    const keel = spawn(process.execPath, [KEEL_PROGRAM, 'kube', ...flags], { stdio: 'ignore' });
    onTestFinished(() => void keel.kill('SIGKILL'));
    await expect.poll(() => alive.size, PATIENT).toBe(2);
    keel.kill('SIGKILL');
    await expect.poll(() => alive.size, PATIENT).toBe(0);
  });

  const real = { ...needs('kube-controller-manager', 'kube-scheduler'), timeout: 300_000 };
  test("runs a Deployment by Kubernetes' programs, whose default roles suffice", real, async () => {
    const kubernetesBin = dirname(findProgram('kube-scheduler')!);
    const { plane, client } = await started({ kubernetesBin, controllers: ['*'], nodes: 1 });
    const labels = { app: 'web' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } };
    await client.resource(DEPLOYMENTS).create('default', {
      ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' } },
      spec: { selector: { matchLabels: labels }, template },
    });
    const phases = async () => (await client.resource(PODS).list('default')).items.map(({ status }) => status.phase);
    await expect.poll(phases, PATIENT).toEqual(['Running']);
    const leases = (await client.resource(LEASES).list('kube-system')).items.map(({ metadata }) => metadata.name);
    expect(leases).toEqual(expect.arrayContaining(['keel-controllers', 'kube-controller-manager', 'kube-scheduler']));
    // kube-controller-manager makes a service account for each controller that it starts.
    const account = await client.raw('GET', '/api/v1/namespaces/kube-system/serviceaccounts/deployment-controller');
    expect(account.status).toBe(200);
    expect(textsOf(plane.log).filter((text) => /forbidden: User|exited|--kubernetes-bin/.test(text))).toEqual([]);
  });
});
