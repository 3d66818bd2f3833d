import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { FLUSH_MS } from '../src/tools/bench/method/rest.js';
import { freePorts } from '../test/support/network/ports.js';
import { KEEL_PROGRAM } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import { Authority } from '../test/support/tls/certificates.js';
import type { TlsTarget } from './connections.js';
import { HttpsLoad } from './load/https.js';
import type { BenchOptions, Side } from './options.js';
import { cpuMicros, residentBytes } from './proc.js';

const TOKEN = 'bench-token';
const READY_MS = 60_000;

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export interface KubeSubject {
  readonly server: 'keel kube' | 'kube-apiserver';
  /** Absent for the member that `keel kube` embeds. */
  readonly store?: Side;
}

/** An API server as a process of its own, on one member. */
export class KubeSystem {
  readonly label: string;
  readonly load: HttpsLoad;
  readonly dir: string;
  /** How an administrator with a client certificate reaches the server. */
  readonly admin: TlsTarget;
  version = '';
  /** How long it took to be ready. */
  readyMs = 0;
  readonly #child: ChildProcess;
  readonly #store: Cluster | null;

  private constructor(label: string, dir: string, child: ChildProcess, store: Cluster | null, port: number) {
    this.label = label;
    this.dir = dir;
    this.load = new HttpsLoad({ port, token: TOKEN });
    const [cert, key] = ['admin.pem', 'admin.key'].map((name) => readFileSync(join(dir, name)));
    this.admin = { port, secureContext: createSecureContext({ cert, key }) };
    this.#child = child;
    this.#store = store;
  }

  static async start(label: string, { server, store: side }: KubeSubject, options: BenchOptions): Promise<KubeSystem> {
    const { dir: baseDir, kubeApiserver: apiserver = '', nodeArgs } = options;
    const dir = mkdtempSync(join(baseDir ?? tmpdir(), 'keel-bench-kube-'));
    const member = side && { kind: side.kind, program: side.program, keelFlags: [...(side.flags ?? [])] };
    const store = member ? await Cluster.start({ ...member, size: 1, baseDir: dir, nodeArgs }) : null;
    const [port] = (await freePorts(1)) as [number];
    const tokens = join(dir, 'tokens.csv');
    writeFileSync(tokens, `${TOKEN},bench,bench,"system:masters"\n`, { mode: 0o600 });
    const ca = Authority.make('bench', dir);
    ca.issue('admin', { commonName: 'admin', organization: 'system:masters' });
    const flags = [
      `--secure-port=${port}`,
      '--bind-address=127.0.0.1',
      `--token-auth-file=${tokens}`,
      `--client-ca-file=${ca.caFile}`,
      '--authorization-mode=RBAC',
      // Without controllers, no namespace gets its default ServiceAccount.
      '--disable-admission-plugins=ServiceAccount',
      '--service-cluster-ip-range=10.96.0.0/16',
      ...(store === null ? [] : [`--etcd-servers=http://${store.endpoints[0]}`]),
    ];
    const log = openSync(join(dir, 'log'), 'a');
    const [program, args] =
      server === 'kube-apiserver'
        ? [apiserver, [...flags, ...ownFlags(dir)]]
        : // A kube-apiserver runs no controllers and no scheduler.
          [process.execPath, [KEEL_PROGRAM, 'kube', '--controllers=', ...flags, `--data-dir=${join(dir, 'data')}`]];
    const began = performance.now();
    const child = spawn(program, args, { stdio: ['ignore', log, log] });
    closeSync(log);
    running.add(child);
    child.once('exit', () => running.delete(child));
    child.once('error', () => running.delete(child));
    const system = new KubeSystem(label, dir, child, store, port);
    try {
      await system.#ready();
    } catch (err) {
      await system.dispose();
      throw err;
    }
    system.readyMs = performance.now() - began;
    const { body } = await system.load.call({ method: 'GET', path: '/version' });
    system.version = String(JSON.parse(body.toString()).gitVersion);
    return system;
  }

  async #ready(): Promise<void> {
    const until = performance.now() + READY_MS;
    for (;;) {
      if (!running.has(this.#child)) throw new Error(`${this.label} ended: ${this.#lastLines()}`);
      const answer = await this.load.call({ method: 'GET', path: '/readyz' }).catch(() => null);
      if (answer?.status === 200) return;
      if (performance.now() > until) throw new Error(`${this.label} is not ready: ${this.#lastLines()}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  #lastLines(): string {
    return readFileSync(join(this.dir, 'log'), 'utf8').slice(-1000);
  }

  /** The process that has the store. */
  get pids(): number[] {
    return this.#pids().slice(-1);
  }

  get flushMs(): number {
    return FLUSH_MS[this.#store?.kind ?? 'keel'];
  }

  /** Server and store, microseconds. */
  cpu(): number {
    return this.#pids().reduce((sum, pid) => sum + cpuMicros(pid), 0);
  }

  /** The store alone; 0 where it is inside the server. */
  storeCpu(): number {
    const [, store] = this.#pids();
    return store === undefined ? 0 : cpuMicros(store);
  }

  /** Bytes of the server, and of its store where that is another process. */
  memory(): { server: number; store: number | null } {
    const [server, store] = this.#pids().map(residentBytes);
    return { server: server!, store: store ?? null };
  }

  #pids(): number[] {
    const store = this.#store?.members[0]?.process.pid;
    return [this.#child.pid!, ...(store === undefined ? [] : [store])];
  }

  async dispose(): Promise<void> {
    this.load.close();
    const child = this.#child;
    if (running.has(child)) {
      const gone = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGKILL');
      await gone;
    }
    await this.#store?.dispose();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Further flags that a kube-apiserver requires. */
function ownFlags(dir: string): string[] {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = join(dir, 'sa.key');
  writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  return [
    `--cert-dir=${join(dir, 'certs')}`,
    '--service-account-issuer=https://kubernetes.default.svc.cluster.local',
    '--advertise-address=127.0.0.1',
    // With a reconciler, kube-apiserver refuses to advertise a loopback address.
    '--endpoint-reconciler-type=none',
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
  ];
}
