import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../network/ports.js';
import { findProgram } from '../programs/binaries.js';
import { sleep } from './member-process.js';

const APISERVER = findProgram('kube-apiserver') as string;

/** A kube-apiserver on the members of a cluster, with one user who may do everything. */
export class ApiServer {
  readonly #port: number;
  readonly #dir: string;
  readonly #child: ChildProcess;
  #controllers: ChildProcess | undefined;

  private constructor(port: number, dir: string, child: ChildProcess) {
    this.#port = port;
    this.#dir = dir;
    this.#child = child;
  }

  static async start(endpoints: readonly string[], flags: readonly string[] = []): Promise<ApiServer> {
    const dir = mkdtempSync(join(tmpdir(), 'keel-apiserver-'));
    const [port] = await freePorts(1);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const keyFile = join(dir, 'sa.key');
    writeFileSync(keyFile, privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(join(dir, 'tokens.csv'), 'secret,admin,1,"system:masters"\n');
    const log = openSync(join(dir, 'log'), 'a');
    const child = spawn(
      APISERVER,
      [
        ...[`--etcd-servers=${endpoints.map((e) => `http://${e}`).join(',')}`, '--etcd-compaction-interval=5s'],
        ...[`--secure-port=${port}`, '--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--cert-dir=${dir}`],
        ...[`--service-account-key-file=${keyFile}`, `--service-account-signing-key-file=${keyFile}`],
        ...['--service-account-issuer=https://keel.test', '--service-cluster-ip-range=10.0.0.0/24'],
        ...[`--token-auth-file=${join(dir, 'tokens.csv')}`, '--authorization-mode=RBAC'],
        '--disable-admission-plugins=ServiceAccount',
        // With a reconciler, kube-apiserver refuses to advertise a loopback address.
        '--endpoint-reconciler-type=none',
        ...flags,
      ],
      { stdio: ['ignore', log, log] },
    );
    const server = new ApiServer(port!, dir, child);
    for (const until = Date.now() + 240_000; ; await sleep(200)) {
      const ready = await server.call('GET', '/readyz').catch(() => undefined);
      if (ready?.status === 200) return server;
      if (Date.now() > until || child.exitCode !== null) throw new Error(`not ready\n${server.#log()}`);
    }
  }

  /** Starts kube-controller-manager, which stops with the server. */
  startControllers(): void {
    const log = openSync(join(this.#dir, 'log'), 'a');
    const args = [`--kubeconfig=${this.kubeconfig()}`, '--leader-elect=false', '--secure-port=0', '--kube-api-qps=200'];
    this.#controllers = spawn(findProgram('kube-controller-manager')!, args, { stdio: ['ignore', log, log] });
  }

  /** Writes a kubeconfig for the server's user. @returns its path */
  kubeconfig(): string {
    const cluster = { server: `https://127.0.0.1:${this.#port}`, 'insecure-skip-tls-verify': true };
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: 'secret' } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    const path = join(this.#dir, 'kubeconfig');
    writeFileSync(path, JSON.stringify(config), { mode: 0o600 });
    return path;
  }

  call(method: string, path: string, body?: object): Promise<{ status: number; body: any }> {
    return new Promise((resolve, reject) => {
      const headers = { authorization: 'Bearer secret', 'content-type': 'application/json' };
      const options = { host: '127.0.0.1', port: this.#port, method, path, headers, rejectUnauthorized: false };
      const req = request(options, (res) => {
        let text = '';
        res.on('data', (chunk) => {
          text += chunk;
        });
        res.on('end', () =>
          resolve({ status: res.statusCode ?? 0, body: text.startsWith('{') ? JSON.parse(text) : text }),
        );
      });
      req.on('error', reject);
      req.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  /** Asks whether the server would create an object. An unknown field is an error. */
  dryRun(namespace: string, object: { apiVersion: string; kind: string }): ReturnType<ApiServer['call']> {
    const group = object.apiVersion === 'v1' ? 'api/v1' : `apis/${object.apiVersion}`;
    const plural = `${object.kind.toLowerCase().replace(/y$/, 'ie')}s`;
    return this.call('POST', `/${group}/namespaces/${namespace}/${plural}?dryRun=All&fieldValidation=Strict`, object);
  }

  /** Names of the objects that a watch tells of, as they come. */
  watch(path: string, names: string[]): void {
    const headers = { authorization: 'Bearer secret' };
    const req = request({ host: '127.0.0.1', port: this.#port, path, headers, rejectUnauthorized: false }, (res) => {
      let rest = '';
      res.on('data', (chunk) => {
        rest += chunk;
        for (let at = rest.indexOf('\n'); at >= 0; at = rest.indexOf('\n')) {
          const { type, object } = JSON.parse(rest.slice(0, at));
          if (type === 'ADDED') names.push(object.metadata.name);
          rest = rest.slice(at + 1);
        }
      });
    });
    req.on('error', () => {});
    req.end();
  }

  #log(): string {
    return readFileSync(join(this.#dir, 'log'), 'utf8').split('\n').slice(-30).join('\n');
  }

  stop(): void {
    this.#controllers?.kill('SIGKILL');
    this.#child.kill('SIGKILL');
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
