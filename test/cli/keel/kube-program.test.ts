// @module-tag extended

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import { KeelClient } from '../../../src/client/index.js';
import { fromKubeconfig, HttpApiClient, SERVICES } from '../../../src/kube/kit/index.js';
import { freePorts } from '../../support/network/ports.js';
import { KEEL_PROGRAM, missing } from '../../support/programs/binaries.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { skipFor } from '../../support/vitest/tiers.js';

const reason = missing('keel');

interface Running {
  readonly pid: number;
  readonly stdout: string;
  readonly stderr: string;
  code: number | null;
  stop(signal: NodeJS.Signals): Promise<number | null>;
  until(text: RegExp): Promise<RegExpExecArray>;
}

/** @param enough ends it by SIGTERM in the moment that it says so */
const keel = (args: readonly string[], enough?: string): Running =>
  start(process.execPath, [KEEL_PROGRAM, ...args], enough);

function start(command: string, args: readonly string[], enough?: string): Running {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const said = { stdout: '', stderr: '' };
  child.stdout.on('data', (chunk) => {
    said.stdout += chunk;
    if (enough !== undefined && said.stdout.includes(enough)) child.kill('SIGTERM');
  });
  child.stderr.on('data', (chunk) => (said.stderr += chunk));
  const ended = new Promise<number | null>((resolve) => child.on('close', (code) => resolve(code)));
  const running: Running = {
    pid: child.pid ?? 0,
    get stdout() {
      return said.stdout;
    },
    get stderr() {
      return said.stderr;
    },
    code: null,
    stop(signal) {
      child.kill(signal);
      return ended;
    },
    async until(text) {
      for (const late = Date.now() + PATIENCE_MS; Date.now() < late; ) {
        const match = text.exec(said.stdout);
        if (match !== null) return match;
        if (running.code !== null) break;
        await new Promise((done) => setTimeout(done, 20));
      }
      child.kill('SIGKILL');
      throw new Error(`waited in vain for ${text}:\n${said.stdout}${said.stderr}`);
    },
  };
  void ended.then((code) => {
    running.code = code ?? -1;
  });
  return running;
}

/** TCP, of one process. */
function listeningPorts(pid: number): number[] {
  const held = readdirSync(`/proc/${pid}/fd`).map((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return ''; // closed meanwhile
    }
  });
  const lines = ['tcp', 'tcp6'].flatMap((table) => readFileSync(`/proc/${pid}/net/${table}`, 'utf8').split('\n'));
  return lines.flatMap((line) => {
    const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/);
    const isOurs = state === '0A' && held.includes(`socket:[${inode}]`);
    return isOurs ? [Number.parseInt(local.slice(local.indexOf(':') + 1), 16)] : [];
  });
}

describe('keel kube', skipFor(reason), () => {
  let dir: string;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), 'keel-kube-program-'));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  const probe = (kubeconfig: string, endpoint: string) =>
    new Promise<string>((resolve, reject) => {
      const { clusters, users } = parse(readFileSync(kubeconfig, 'utf8'));
      const pem = (text: string) => Buffer.from(text, 'base64');
      const { server } = clusters[0].cluster;
      const ca = pem(clusters[0].cluster['certificate-authority-data']);
      const cert = pem(users[0].user['client-certificate-data']);
      const key = pem(users[0].user['client-key-data']);
      request(`${server}/${endpoint}`, { ca, cert, key, agent: false }, (answer) => {
        let text = '';
        answer.setEncoding('utf8').on('data', (chunk) => (text += chunk));
        answer.on('end', () => resolve(`${answer.statusCode} ${text}`));
      })
        .on('error', reject)
        .end();
    });

  test(
    'starts with an embedded store, prints its kubeconfig and ends cleanly, twice on one folder',
    needsSystem('posix'),
    async () => {
      for (const round of [1, 2]) {
        const running = keel(['kube', '--data-dir', dir, '--secure-port=0']);
        const [, kubeconfig = ''] = await running.until(/export KUBECONFIG=(.*)\n/);
        expect(running.stdout).toMatch(
          /^keel: Kubernetes API at https:\/\/127\.0\.0\.1:\d+, ready in \d+\.\d\d s; store: embedded\n/,
        );
        expect(await probe(kubeconfig, 'readyz'), `round ${round}`).toBe('200 ok');
        expect(statSync(join(dir, 'etcd', 'member')).isDirectory()).toBe(true);
        expect(await running.stop('SIGTERM')).toBe(0);
        expect(running.stderr).not.toMatch(/"level":"(error|fatal|panic)"/);
      }
    },
  );

  test('stays live, but is not ready, after its data directory was moved', needsSystem('posix'), async () => {
    const data = join(dir, 'moved');
    const running = keel(['kube', '--data-dir', data, '--secure-port=0', '--controllers=']);
    const [, path = ''] = await running.until(/export KUBECONFIG=(.*)\n/);
    renameSync(data, `${data}.old`);
    await expect.poll(() => running.stderr).toContain('has lost its data directory');
    const kubeconfig = path.replace(data, `${data}.old`);
    const responses = await Promise.all([probe(kubeconfig, 'livez'), probe(kubeconfig, 'readyz')]);
    await running.stop('SIGKILL');
    expect(responses).toEqual(['200 ok', expect.stringMatching(/^500/)]);
  });

  test.each([0, 1])('with --nodes=%i, says that pods are simulated only if they are', async (nodes) => {
    const folder = mkdtempSync(join(dir, 'own-'));
    const running = keel(['kube', '--data-dir', folder, '--secure-port=0', '--controllers=', `--nodes=${nodes}`]);
    await running.until(/export KUBECONFIG=/);
    expect(running.stdout.match(/pods are simulated.*--node=process/g) ?? []).toHaveLength(nodes);
    await running.stop('SIGTERM');
  });

  test('backs up its embedded store, and refuses to do so for another store', needsSystem('posix'), async () => {
    const flags = ['--backup-url', `file://${dir}/backup`, '--backup-retention=7d'];
    const running = keel(['kube', '--data-dir', join(dir, 'backed-up'), '--secure-port=0', ...flags]);
    await running.until(/export KUBECONFIG/);
    const listed = async () => (await runKeelutl(['backup', 'list', flags[1]!])).out;
    await expect.poll(listed).toMatch(/revisions \d+ to \d\d+,/);
    expect(await running.stop('SIGTERM')).toBe(0);
    const refused = keel(['kube', '--etcd-servers=http://127.0.0.1:1', ...flags]);
    await expect.poll(() => refused.stderr).toContain('--backup-url is for the embedded store');
  });

  test('names the flag for a free port if another program has the port', async () => {
    const other = createServer().listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const running = keel(['kube', '--data-dir', dir, `--secure-port=${port}`]);
    await expect.poll(() => running.code).toBe(1);
    expect(running.stderr).toContain(`Error: another program has 127.0.0.1:${port}; --secure-port=0 picks a free port`);
    other.close();
  });

  test('starts as envtest starts a kube-apiserver, by the programs of keel envtest', needsSystem('posix'), async () => {
    const assets = join(dir, "it's here");
    expect(await keel(['envtest', assets]).until(/^export KUBEBUILDER_ASSETS=(.*)\n/)).toBeTruthy();
    const ca = makeCertificate({ commonName: 'ca', isCa: true });
    const signer = makeCertificate({ commonName: 'signer' });
    const own = makeCertificate({ commonName: 'apiserver', hosts: ['127.0.0.1'] });
    const certs = mkdtempSync(join(dir, 'certs-'));
    const files = { 'ca.crt': ca.cert, 'sa.crt': signer.cert, 'sa.key': signer.key, 'apiserver.crt': own.cert };
    for (const [name, text] of Object.entries({ ...files, 'apiserver.key': own.key }))
      writeFileSync(join(certs, name), text);
    const [port = 0, client, peer] = await freePorts(3);
    const etcd = start(join(assets, 'etcd'), [
      `--data-dir=${join(certs, 'etcd')}`,
      `--listen-client-urls=http://127.0.0.1:${client}`,
      `--advertise-client-urls=http://127.0.0.1:${client}`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      '--unsafe-no-fsync=true',
    ]);
    const running = start(join(assets, 'kube-apiserver'), [
      '--allow-privileged=true',
      '--authorization-mode=RBAC',
      '--bind-address=127.0.0.1',
      `--cert-dir=${certs}`,
      `--client-ca-file=${join(certs, 'ca.crt')}`,
      '--disable-admission-plugins=ServiceAccount',
      '--disable-admission-plugins=CertificateApproval,AlwaysPullImages',
      '--endpoint-reconciler-type=none',
      '--event-ttl=1m',
      '--request-timeout=5m',
      '--feature-gates=ContainerStopSignals=true,MutatingAdmissionPolicy=true',
      '--runtime-config=api/all=true,batch/v1=false',
      `--etcd-servers=http://127.0.0.1:${client}`,
      `--secure-port=${port}`,
      `--service-account-issuer=https://127.0.0.1:${port}/`,
      `--service-account-key-file=${join(certs, 'sa.crt')}`,
      `--service-account-signing-key-file=${join(certs, 'sa.key')}`,
      '--service-cluster-ip-range=10.0.0.0/24',
    ]);
    await running.until(/export KUBECONFIG/);
    expect(running.stderr).toContain('--request-timeout has no effect here');
    expect(running.stderr).toContain('--runtime-config=api/all=true adds no alpha or beta kinds');
    expect(running.stderr).toContain('--runtime-config=batch/v1=false has no effect here');
    expect(running.stderr).toContain('--feature-gates=ContainerStopSignals=true has no effect here');
    expect(running.stderr).not.toContain('MutatingAdmissionPolicy=true has no effect');
    const me = makeCertificate({ commonName: 'me', organization: 'system:masters', issuer: ca });
    const statusOf = async (method: string, path: string, body?: object) => {
      const options = { port, host: '127.0.0.1', method, ca: own.cert, ...me, agent: false };
      const sent = request({ ...options, path: `/api/v1/namespaces/default/${path}` }).end(JSON.stringify(body));
      const [answer] = await once(sent, 'response');
      return answer.resume().statusCode;
    };
    // No controllers run, so nothing creates the service account. Pods need none, since both lists of plug-ins count.
    expect(await statusOf('GET', 'serviceaccounts/default')).toBe(404);
    const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'c', image: 'c' }] } };
    expect(await statusOf('POST', 'pods', pod)).toBe(201);
    expect(await statusOf('GET', 'endpoints/kubernetes')).toBe(404);
    expect(await running.stop('SIGTERM')).toBe(0);
    await etcd.stop('SIGTERM');
  });

  test.each([
    [['--controllers='], 'ECONNREFUSED'],
    [['--controllers=', '--allow-loopback-services=false'], 'without --allow-loopback-services'],
    [['--controllers=', '--nodes=1'], 'without --allow-loopback-services'],
    [['--controllers=namespace'], 'without --allow-loopback-services'],
    [['--controllers=namespace', '--allow-loopback-services'], 'ECONNREFUSED'],
  ])('with %j, a call to a Service that names this machine ends with %j', async (flags, failure) => {
    const running = keel(['kube', '--data-dir', mkdtempSync(join(dir, 'own-')), '--secure-port=0', ...flags]);
    const client = new HttpApiClient(fromKubeconfig((await running.until(/export KUBECONFIG=(.*)\n/))[1]));
    const spec = { type: 'ExternalName', externalName: '127.0.0.1' };
    await client
      .resource(SERVICES)
      .create('default', { apiVersion: 'v1', kind: 'Service', metadata: { name: 's' }, spec });
    const services = client.resource({ group: 'apiregistration.k8s.io', version: 'v1', plural: 'apiservices' });
    const service = { namespace: 'default', name: 's', port: (await freePorts(1))[0] };
    await services.create('', {
      ...{ apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata: { name: 'v1.example.com' } },
      spec: { group: 'example.com', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service },
    });
    const condition = async () => (await services.get('', 'v1.example.com')).status.conditions?.[0].message;
    await expect.poll(condition).toContain(failure);
    client.close();
    await running.stop('SIGTERM');
  });

  test('opens no port for its embedded store', needsSystem('linux'), async () => {
    const running = keel(['kube', '--data-dir', dir, '--secure-port=0']);
    const [, port] = await running.until(/API at https:\/\/127\.0\.0\.1:(\d+)/);
    expect(listeningPorts(running.pid)).toEqual([Number(port)]);
    await running.stop('SIGTERM');
  });

  test('serves its embedded store at --embedded-client-url, over https only to clients with a certificate', async () => {
    const running = keel([
      'kube',
      `--data-dir=${dir}`,
      '--secure-port=0',
      '--embedded-client-url=https://127.0.0.1:0',
      '--controllers=',
    ]);
    const [, url = '', ...files] = await running.until(
      /store is at (\S+): etcdctl --endpoints \S+ --cacert (\S+) --cert (\S+) --key (\S+)\n/,
    );
    const [ca, cert, key] = files.map((file) => readFileSync(file)) as [Buffer, Buffer, Buffer];
    const known = new KeelClient({ endpoints: url, tls: { ca, cert, key } });
    expect((await known.get('/registry/', { prefix: true, countOnly: true })).count).toBeGreaterThan(50);
    await known.close();
    const stranger = new KeelClient({ endpoints: url, tls: { ca }, requestTimeoutMs: 500 });
    await expect(stranger.get('/registry/', { prefix: true })).rejects.toThrow();
    await stranger.close();
    await running.stop('SIGTERM');
  });

  test('ends cleanly at a signal sent as soon as it prints its address', needsSystem('posix'), async () => {
    const running = keel(['kube', '--data-dir', dir, '--secure-port=0'], 'export KUBECONFIG=');
    await expect.poll(() => running.code).not.toBeNull();
    expect(running.code).toBe(0);
  });

  test.each([
    [['--nope'], 2, 'unknown flag: --nope'],
    [['--oidc-issuer-url=https://login.example.com'], 2, '--oidc-issuer-url is not supported: users log in with'],
    [['--enable-admission-plugins=AlwaysPullImages'], 1, '"AlwaysPullImages" is not supported'],
    [['--secure-port=x'], 2, 'invalid value "x" for flag -secure-port'],
    [['--authorization-mode=ABAC'], 2, 'authorization-mode'],
    [['--token-auth-file=/nonexistent'], 1, '--token-auth-file'],
    [['--tls-cert-file=/nonexistent'], 1, '--tls-cert-file and --tls-private-key-file must be given together'],
    [['--service-node-port-range=5'], 1, '--service-node-port-range'],
    [['--leader-elect-renew-deadline=15s'], 1, '--leader-elect-lease-duration must be greater'],
    [['--leader-elect-retry-period=9s'], 1, '--leader-elect-renew-deadline must be greater than 1.2 times'],
    [['--node-monitor-grace-period=15s'], 1, '--node-monitor-grace-period must be at least twice'],
  ])('refuses %j with status %i', async (args, code, text) => {
    const running = keel(['kube', '--data-dir', join(dir, 'none'), '--secure-port=0', ...args]);
    while (running.code === null) await new Promise((done) => setTimeout(done, 20));
    expect([running.code, running.stderr]).toEqual([code, expect.stringContaining(text)]);
  });

  test('lists its flags with --help', async () => {
    const running = keel(['kube', '--help']);
    while (running.code === null) await new Promise((done) => setTimeout(done, 20));
    for (const flag of ['--etcd-servers', '--secure-port', '--token-auth-file', '--authorization-mode', '--data-dir']) {
      expect(running.stdout).toContain(flag);
    }
    expect(running.code).toBe(0);
  });
});
