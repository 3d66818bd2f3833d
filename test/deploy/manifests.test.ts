// @module-tag extended
/**
 * The files of deploy/ are read by the programs that they are written for, and their commands form a cluster on loopback.
 * statefulset.long.test.ts runs the image and the StatefulSet on real kubelets.
 */
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { startTestMember } from '../../src/testing/index.js';
import { Section } from '../suites/guest/manual/page.js';
import { freePorts } from '../support/network/ports.js';
import { findProgram, KEEL_PROGRAM, onPath, REPO_ROOT } from '../support/programs/binaries.js';
import { linkAsEtcd } from '../support/programs/etcd-links.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const DEPLOY = join(REPO_ROOT, 'deploy');
const NAMES = ['keel-0', 'keel-1', 'keel-2'];
const PATIENT = { timeout: 90_000, interval: 250 };

const read = (path: string): string => readFileSync(join(DEPLOY, path), 'utf8');
const output = async (program: string, args: readonly string[], options = {}): Promise<string> =>
  (await promisify(execFile)(program, args, { cwd: DEPLOY, ...options })).stdout;

/** A member as a file of deploy/ describes it. */
interface Described {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Commands that succeed when it is ready. */
  readonly probes: readonly (readonly string[])[];
  /** Text of /etc/keel/keel.yaml. */
  readonly file?: string;
}

const httpProbe = (url: string) => ['node', '-e', `fetch('${url}').then(({ ok }) => process.exit(ok ? 0 : 1))`];
const IMAGE_ENV = Object.fromEntries([...read('Dockerfile').matchAll(/^ENV (\w+)=(\S+)/gm)].map(([, ...pair]) => pair));

let dir: string;
const children: { child: ChildProcess; closed: Promise<unknown> }[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-deploy-'));
});
afterEach(async () => {
  for (const { child } of children) child.kill('SIGKILL');
  await Promise.all(children.splice(0).map(({ closed }) => closed));
  rmSync(dir, { recursive: true, force: true });
});

/** Starts the members with loopback ports in place of their addresses, and folders of this test in place of their volumes. */
async function expectCluster(members: readonly Described[], scheme: 'http' | 'https'): Promise<void> {
  const PATH = linkAsEtcd(dir);
  await output(join(DEPLOY, 'certificates.sh'), ['localhost'], { cwd: dir });
  const ports = await freePorts(3 * NAMES.length);
  const address = (member: number, port: string) => `127.0.0.1:${ports[3 * member + Number(port) - 2379]}`;
  const logs = members.map(() => '');
  const local = members.map((member, own): Described => {
    const text = JSON.stringify(member)
      .replace(/(?:0\.0\.0\.0|127\.0\.0\.1):(23\d\d)/g, (_, port) => address(own, port))
      .replace(/(?<=\/dev\/tcp\/)127\.0\.0\.1\/(23\d\d)/g, (_, port) => address(own, port).replace(':', '/'))
      .replace(/(?<=\/\/)keel-(\d)[\w.-]*:(23\d\d)/g, (_, index, port) => address(Number(index), port))
      .replace(/\/var\/lib\/(etcd|keel)/g, join(dir, `volume-${own}`))
      .replaceAll('/etc/keel/keel.yaml', join(dir, `${own}.yaml`))
      .replaceAll('/etc/keel/tls', join(dir, 'tls'))
      .replaceAll('/usr/local/bin/keel', KEEL_PROGRAM);
    return JSON.parse(text);
  });
  for (const [i, { command, env, file }] of local.entries()) {
    if (file !== undefined) writeFileSync(join(dir, `${i}.yaml`), file);
    const child = spawn(command[0]!, command.slice(1), { cwd: dir, env: { ...env, PATH } });
    children.push({ child, closed: once(child, 'close') });
    child.stderr.on('data', (chunk) => (logs[i] += chunk));
  }
  for (const i of local.keys()) {
    await expect.poll(() => logs[i], PATIENT).toContain('ready to serve client requests');
    expect(logs[i]).not.toMatch(/unrecognized|has no effect|deprecated/);
  }
  for (const [program, ...args] of local[0]!.probes)
    await expect.poll(() => output(program!, args, { env: { PATH } }), PATIENT).toBe('');

  const etcdctl = (env: object, ...args: string[]) => output('etcdctl', args, { cwd: dir, env: { ...env, PATH } });
  const endpoint = `--endpoints=${scheme}://${address(0, '2379')}`;
  const client = scheme === 'https' ? ['--cacert=ca.crt', '--cert=client.crt', '--key=client.key'] : [];
  const listed = await etcdctl({}, endpoint, ...client, '--command-timeout=60s', 'member', 'list');
  expect(listed.match(/(?<=started, )keel-\d/g)?.sort()).toEqual(NAMES);
  if (scheme === 'http') return;
  const stranger = etcdctl({}, endpoint, '--cacert=ca.crt', '--command-timeout=1s', 'get', 'key');
  await expect(stranger).rejects.toThrow();
  const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((file) => readFileSync(join(dir, file)));
  get(`https://${address(0, '2380')}/version`, { ca, cert, key, agent: false }).on('error', () => {});
  await expect
    .poll(() => logs[0], PATIENT)
    .toMatch(/rejected connection on peer endpoint.*client certificate authentication failed/);
  // In a container, etcdctl needs no flags.
  const { env } = local[1]!;
  if ('ETCDCTL_CERT' in env) expect(await etcdctl(env, '--command-timeout=60s', 'put', 'key', 'value')).toBe('OK\n');
}

describe('the StatefulSet', { ...needsSystem('posix'), ...needs('kubectl', 'kube-apiserver') }, () => {
  async function objectsOf(folder: string): Promise<any[]> {
    const text = await output(findProgram('kubectl') as string, ['kustomize', `kubernetes/${folder}`]);
    return parseAllDocuments(text).map((document) => document.toJS());
  }
  const templateIn = (objects: any[]) => objects.find(({ kind }) => kind === 'StatefulSet').spec.template;

  test('is accepted by kube-apiserver, and its pods meet the restricted Pod Security Standard', async () => {
    const store = await startTestMember();
    let server: ApiServer | undefined;
    try {
      server = await ApiServer.start(store.endpoints.map((url) => url.replace('http://', '')));
      const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
      await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'store', labels } });
      for (const folder of ['plain', 'tls']) {
        const objects = await objectsOf(folder);
        const { spec } = templateIn(objects);
        const volumes = [...(spec.volumes ?? []), { name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
        const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'keel-0' }, spec: { ...spec, volumes } };
        for (const object of [...objects, pod]) {
          const { status, body } = await server.dryRun('store', object);
          expect(status, body.message).toBe(201);
        }
      }
    } finally {
      server?.stop();
      await store.stop();
    }
  });

  test.each([
    ['plain', 'http'],
    ['tls', 'https'],
  ] as const)('in kubernetes/%s has settings and probes that form a cluster', async (folder, scheme) => {
    const [container] = templateIn(await objectsOf(folder)).spec.containers;
    const portOf = (wanted: string) => container.ports.find(({ name }: any) => name === wanted).containerPort;
    const gets = [container.startupProbe, container.livenessProbe, container.readinessProbe].map((one) => one.httpGet);
    const urls = new Set(gets.map(({ port, path }) => `http://127.0.0.1:${portOf(port)}${path}`));
    const members = NAMES.map((pod) => {
      const fields: Record<string, string> = { 'metadata.name': pod, 'metadata.namespace': 'store' };
      const env: Record<string, string> = {};
      // A kubelet expands only the variables that come earlier in the list.
      for (const { name, value, valueFrom } of container.env)
        env[name] =
          fields[valueFrom?.fieldRef.fieldPath] ??
          value.replace(/\$\((\w+)\)/g, (_: string, other: string) => env[other]);
      expect(JSON.stringify(env)).not.toContain('undefined');
      return { command: container.command, env: { ...IMAGE_ENV, ...env }, probes: [...urls].map(httpProbe) };
    });
    await expectCluster(members, scheme);
  });
});

describe('the Compose file', { ...needsSystem('posix'), ...needs('docker-compose') }, () => {
  test.each([
    [['compose.yaml'], 'http'],
    [['compose.yaml', 'compose.tls.yaml'], 'https'],
  ] as const)('%j has settings and health checks that form a cluster', async (files, scheme) => {
    const args = [...files.map((file) => `--file=compose/${file}`), 'config', '--format=json'];
    const { services } = JSON.parse(await output(findProgram('docker-compose') as string, args));
    expect(Object.keys(services)).toEqual(NAMES);
    const members = Object.values<any>(services).map(({ command, environment, healthcheck }) => ({
      command,
      env: { ...IMAGE_ENV, ...environment },
      probes: [['sh', '-c', healthcheck.test[1]]],
    }));
    await expectCluster(members, scheme);
  });

  test('has a health check that needs no Node, and passes only while /readyz answers 200', async () => {
    const [, script] = parse(read('compose/compose.yaml'), { merge: true }).services['keel-0'].healthcheck.test;
    for (const program of ['sh', 'bash', 'grep']) symlinkSync(onPath(program) as string, join(dir, program));
    let status = 200;
    const server = createServer(({ url }, response) => response.writeHead(url === '/readyz' ? status : 404).end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const local = script.replaceAll('2381', (server.address() as AddressInfo).port);
    const check = () => output('sh', ['-c', local], { env: { PATH: dir } });
    try {
      expect(await check()).toBe('');
      status = 503;
      await expect(check()).rejects.toMatchObject({ code: 1 });
    } finally {
      await once(server.close(), 'close');
    }
    await expect(check()).rejects.toMatchObject({ code: 1 });
  });
});

describe('the unit of systemd', needsSystem('posix'), () => {
  const unit = read('systemd/keel.service');

  test(
    'passes systemd-analyze verify',
    skipFor(!onPath('systemd-analyze') && 'no systemd-analyze on PATH'),
    async () => {
      const path = join(dir, 'keel.service');
      writeFileSync(path, unit.replace('/usr/local/bin/keel', KEEL_PROGRAM));
      // An unknown setting is only a warning.
      const { stderr } = await promisify(execFile)('systemd-analyze', ['verify', path]);
      expect(stderr).not.toContain('keel.service');
    },
  );

  test("has its settings for readiness and restarts also in the manual's drop-in for etcd's unit", () => {
    const [dropIn] = new Section('store/deployment.md', 'Keeping the unit of an etcd').blocks;
    const settings = (text = '') => text.match(/^(NotifyAccess|Restart|TimeoutStartSec)=.*/gm)?.sort();
    expect(settings(dropIn)).toEqual(settings(unit));
    expect(settings(dropIn)).toContain('Restart=on-failure');
  });

  test('has a command and a configuration file that form a cluster', async () => {
    const command = /^ExecStart=(.*)/m.exec(unit)![1]!.split(' ');
    const members = NAMES.map((name) => ({
      command,
      env: {},
      probes: [httpProbe('http://127.0.0.1:2381/readyz')],
      file: read('systemd/keel.yaml').replace(/^(name: |.*advertise.*\/\/)keel-0/gm, `$1${name}`),
    }));
    await expectCluster(members, 'https');
  });
});
