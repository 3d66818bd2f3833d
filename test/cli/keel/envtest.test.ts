// @module-tag extended
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CONFIG_MAPS, fromKubeconfig, HttpApiClient } from '../../../src/kube/kit/index.js';
import { LOOPBACK_ONLY, noNamespace } from '../../support/network/loopback-only.js';
import { freePorts } from '../../support/network/ports.js';
import { KEEL_PROGRAM, REPO_ROOT } from '../../support/programs/binaries.js';
import { needs, skipFor } from '../../support/vitest/tiers.js';

const run = promisify(execFile);
const PATIENT = { timeout: 120_000, interval: 50 };

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-test-envtest-'));
});
afterAll(() => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));

async function assets(name: string, ...flags: string[]): Promise<string> {
  await run(process.execPath, [KEEL_PROGRAM, 'envtest', join(dir, name), ...flags]);
  return join(dir, name);
}

test('with --cluster, an ordinary Go suite sees an owned object collected, a namespace go away and a Deployment become ready', {
  ...skipFor(noNamespace()),
  ...needs('go'),
  timeout: 1_800_000,
}, async () => {
  const cwd = join(dir, 'suite');
  cpSync(join(REPO_ROOT, 'test', 'kube', 'envtest'), cwd, { recursive: true });
  const env = { ...process.env, CGO_ENABLED: '0', KUBEBUILDER_ASSETS: await assets('cluster', '--cluster') };
  await run('go', ['test', '-c', '-mod=mod', '-vet=off', '-o', 'suite'], { cwd, env });
  const { stdout } = await run(LOOPBACK_ONLY[0]!, [...LOOPBACK_ONLY.slice(1), './suite', '-test.v'], { cwd, env });
  expect(stdout.match(/^--- PASS/gm)).toHaveLength(3);
});

describe('on Linux, the programs of keel envtest', skipFor(process.platform !== 'linux' && 'it needs Linux'), () => {
  /** Starts the written `etcd`. @returns a function that starts the written `kube-apiserver` on it */
  async function startStore(name: string) {
    const bin = await assets(name);
    const env = { ...process.env, TMPDIR: join(bin, 'tmp') };
    mkdirSync(env.TMPDIR);
    const start = (program: string, args: string[]) => {
      const child = spawn(join(bin, program), args, { env });
      const said = { stdout: '', stderr: '' };
      for (const stream of ['stdout', 'stderr'] as const) child[stream].on('data', (text) => (said[stream] += text));
      const status = once(child, 'close').then(([code]) => code);
      onTestFinished(async () => {
        child.kill('SIGKILL');
        await status;
      });
      return { child, said, status };
    };
    const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
    const etcd = start('etcd', [`--data-dir=${bin}/data`, ...urls, '--listen-peer-urls=http://127.0.0.1:0']);
    await expect.poll(async () => (await fetch(`${url}/health`)).status, PATIENT).toBe(200);
    const startApi = (...flags: string[]) =>
      start('kube-apiserver', [`--etcd-servers=${url}`, `--cert-dir=${bin}`, '--secure-port=0', ...flags]);
    return { etcd, startApi, litter: () => readdirSync(env.TMPDIR) };
  }

  async function configMapsOf({ said }: { said: { stdout: string } }) {
    await expect.poll(() => said.stdout, PATIENT).toContain('export KUBECONFIG=');
    const client = new HttpApiClient(fromKubeconfig(/KUBECONFIG=(.*)/.exec(said.stdout)![1]));
    onTestFinished(() => client.close());
    return client.resource(CONFIG_MAPS);
  }

  test('share one Node process, and keep the objects when the API server is restarted', PATIENT, async () => {
    const { startApi, litter } = await startStore('restart');
    const first = startApi('--profiling');
    const maps = await configMapsOf(first);
    expect(readFileSync(`/proc/${first.child.pid}/cmdline`, 'utf8')).toMatch(/^\/bin\/sh\0/);
    expect(first.said.stderr).toContain('--profiling has no effect here');
    await maps.create('default', { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'kept' } });
    first.child.kill('SIGTERM');
    expect(await first.status).toBe(0);
    await expect(maps.list('default')).rejects.toThrow();
    expect((await (await configMapsOf(startApi())).list('default')).items).toHaveLength(1);
    expect(litter()).toEqual([]);
  });

  test('stop the API server when its script is killed', PATIENT, async () => {
    const api = (await startStore('killed')).startApi();
    const maps = await configMapsOf(api);
    api.child.kill('SIGKILL');
    await api.status;
    await expect(maps.list('default')).rejects.toThrow();
  });

  test('report a refused flag, and end with an error', PATIENT, async () => {
    const api = (await startStore('refused')).startApi('--oidc-client-id=a b');
    expect(await api.status).toBe(1);
    expect(api.said.stderr).toContain('Error: --oidc-client-id is not supported');
  });

  test('leave no files behind if no API server is started', PATIENT, async () => {
    const { etcd, litter } = await startStore('alone');
    expect(litter()).toHaveLength(1);
    etcd.child.kill('SIGTERM');
    await etcd.status;
    expect(litter()).toEqual([]);
  });
});
