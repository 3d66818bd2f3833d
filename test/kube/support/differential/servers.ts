/** The two servers under comparison, both empty and by default without controllers. They may dial: run them on loopback alone. */

import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { findProgram, KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { until } from '../../../support/time/until.js';

export interface Answer {
  /** HTTP status; 0 if the connection was dropped, as kube-apiserver does when it panics. */
  readonly code: number;
  readonly body: Loose;
  readonly warnings: readonly string[];
}

/** Further CAs that a server trusts, PEM. */
export interface Authorities {
  readonly client: string;
  readonly frontProxy: string;
}

/** The events of a watch so far. */
export interface Watch {
  readonly events: Loose[];
  hasEnded: boolean;
  stop(): void;
}

export const APPLY = { 'content-type': 'application/apply-patch+yaml' };
export const STRATEGIC = { 'content-type': 'application/strategic-merge-patch+json' };
export const JSON_PATCH = { 'content-type': 'application/json-patch+json' };
export const MERGE = { 'content-type': 'application/merge-patch+json' };

const TOKEN = 'differential';
export const TOKEN_FILE = `${TOKEN},admin,1,system:masters\n`;
const WATCH = /\/watch\/|[?&]watch=true/;
const JUDGE_PORT = 6444;
const PATIENCE_MS = 300_000;
const SHARED_FLAGS = [
  '--service-cluster-ip-range=10.96.0.0/12',
  '--authorization-mode=Node,RBAC',
  '--enable-admission-plugins=NodeRestriction',
];

/** A real kube-apiserver on a busy machine needs more patience than other waits have. */
export function waitFor<T>(subject: string, check: () => Promise<T | undefined | false>): Promise<T> {
  return until(check, subject, PATIENCE_MS);
}

/** The administrator's client of a server on this machine that has TOKEN_FILE. */
export class Client {
  readonly port: number;
  readonly #agent = new Agent({ keepAlive: true, rejectUnauthorized: false });

  constructor(port: number) {
    this.port = port;
  }

  /** @returns undefined if the server refuses to watch the collection */
  async watch(path: string): Promise<Watch | undefined> {
    const options = { host: '127.0.0.1', port: this.port, path: `${path}?watch=true`, agent: this.#agent };
    const outgoing = request({ ...options, headers: { authorization: `Bearer ${TOKEN}` } });
    const [response] = await once(outgoing.end(), 'response');
    // kube-apiserver asks for a retry while it fills the cache of a new CRD.
    if (response.statusCode === 429) return sleep(200, response.resume()).then(() => this.watch(path));
    if (response.statusCode !== 200) return void response.resume();
    const watch: Watch = { events: [], hasEnded: false, stop: () => outgoing.destroy() };
    createInterface({ input: response })
      .on('line', (line) => watch.events.push(JSON.parse(line)))
      .on('error', () => {})
      .on('close', () => (watch.hasEnded = true));
    return watch;
  }

  /** A watch ends as soon as it has begun. */
  async call(method: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<Answer> {
    const payload = Buffer.from(body === undefined ? '' : JSON.stringify(body));
    const all = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json', ...headers };
    const options = { host: '127.0.0.1', port: this.port, method, path, agent: this.#agent };
    const outgoing = request({ ...options, headers: { ...all, 'content-length': payload.length } });
    try {
      const [response] = await once(outgoing.end(payload), 'response');
      if (response.statusCode === 200 && WATCH.test(path)) {
        response.destroy();
        return { code: 200, body: {}, warnings: [] };
      }
      const text = Buffer.concat(await response.toArray()).toString();
      const parsed = text.startsWith('{') ? JSON.parse(text) : { message: text };
      return { code: response.statusCode, body: parsed, warnings: response.headersDistinct.warning ?? [] };
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code !== 'ECONNRESET') throw err;
      // An idle connection may be closed just as it is used.
      if (outgoing.reusedSocket) return this.call(method, path, body, headers);
      return { code: 0, body: {}, warnings: [] };
    }
  }
}

export class Server extends Client {
  readonly #dir = mkdtempSync(join(tmpdir(), 'keel-differential-'));
  readonly #children: ChildProcess[] = [];

  /** The network namespace is ours alone, so the ports are free. */
  private constructor(port: number) {
    super(port);
    writeFileSync(join(this.#dir, 'tokens.csv'), TOKEN_FILE);
    process.once('exit', () => {
      for (const child of this.#children) child.kill('SIGKILL');
      rmSync(this.#dir, { recursive: true, force: true, maxRetries: 5 });
    });
  }

  get isJudge(): boolean {
    return this.port === JUDGE_PORT;
  }

  static keel(authorities?: Authorities, flags = ['--controllers=']): Promise<Server> {
    const server = new Server(6443);
    return server.#serve(process.execPath, [
      KEEL_PROGRAM,
      'kube',
      `--data-dir=${server.#dir}`,
      ...flags,
      ...server.#trust(authorities),
    ]);
  }

  /** Starts a real kube-apiserver on a real etcd. */
  static judge(authorities?: Authorities, flags: readonly string[] = []): Promise<Server> {
    const server = new Server(JUDGE_PORT);
    const key = join(server.#dir, 'sa.key');
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }));
    server.#spawn(findProgram('etcd')!, [`--data-dir=${join(server.#dir, 'etcd')}`, '--unsafe-no-fsync']);
    return server.#serve(findProgram('kube-apiserver')!, [
      ...['--etcd-servers=http://127.0.0.1:2379', `--cert-dir=${server.#dir}`, '--allow-privileged'],
      ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      '--service-account-issuer=https://kubernetes.default.svc',
      ...flags,
      ...server.#trust(authorities),
      ...(authorities === undefined
        ? []
        : [
            `--requestheader-client-ca-file=${join(server.#dir, 'pki', 'front-proxy-ca.crt')}`,
            '--requestheader-username-headers=X-Remote-User',
          ]),
    ]);
  }

  /** Writes the CAs of front proxies where Keel has its own. @returns the flag for the CAs of clients */
  #trust(authorities: Authorities | undefined): string[] {
    if (authorities === undefined) return [];
    const pki = join(this.#dir, 'pki');
    const own = makeCertificate({ commonName: 'front proxies', isCa: true });
    mkdirSync(pki);
    writeFileSync(join(pki, 'front-proxy-ca.key'), own.key);
    writeFileSync(join(pki, 'front-proxy-ca.crt'), own.cert + authorities.frontProxy);
    writeFileSync(join(pki, 'clients.crt'), authorities.client);
    return [`--client-ca-file=${join(pki, 'clients.crt')}`];
  }

  /** Starts Kubernetes' controllers and scheduler on this server. Nodes need no heartbeats. */
  runControllers(): void {
    const kubeconfig = join(this.#dir, 'kubeconfig');
    const cluster = { server: `https://127.0.0.1:${this.port}`, 'insecure-skip-tls-verify': true };
    const config = {
      clusters: [{ name: 'judge', cluster }],
      users: [{ name: 'judge', user: { token: TOKEN } }],
      contexts: [{ name: 'judge', context: { cluster: 'judge', user: 'judge' } }],
      'current-context': 'judge',
    };
    writeFileSync(kubeconfig, JSON.stringify(config));
    const shared = [`--kubeconfig=${kubeconfig}`, '--leader-elect=false', '--secure-port=0', '--kube-api-qps=200'];
    this.#spawn(findProgram('kube-scheduler')!, shared);
    this.#spawn(findProgram('kube-controller-manager')!, [
      ...shared,
      ...['--node-monitor-grace-period=1h', '--node-startup-grace-period=1h', '--node-monitor-period=1s'],
      '--pvclaimbinder-sync-period=2s',
    ]);
  }

  #spawn(program: string, args: string[]): ChildProcess {
    const log = openSync(join(this.#dir, 'log'), 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log], env: { ...process.env, GOGC: '400' } });
    this.#children.push(child);
    return child;
  }

  async #serve(program: string, args: string[]): Promise<Server> {
    const own = [`--secure-port=${this.port}`, `--token-auth-file=${join(this.#dir, 'tokens.csv')}`];
    const child = this.#spawn(program, [...args, ...own, ...SHARED_FLAGS]);
    return waitFor(`${program} to be ready`, async () => {
      if (child.exitCode !== null) throw new Error(readFileSync(join(this.#dir, 'log'), 'utf8').slice(-3000));
      await sleep(200);
      return (await this.call('GET', '/readyz').catch(() => undefined))?.code === 200 && this;
    });
  }
}
