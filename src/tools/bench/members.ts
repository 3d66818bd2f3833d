import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeCertificate } from '../../base/pki/certificate.js';
import { KeelClient } from '../../client/index.js';
import { SUPERVISED } from '../../cluster/index.js';
import type { Target } from './options.js';
import { VALUE_BYTES_MAX } from './options.js';

const KEY_BYTES_MAX = 1024;
const NAMES = ['m1', 'm2', 'm3'];
const START_MS = 60_000;
export const QUOTA_BYTES = 8 * 2 ** 30;

/** Three members of Keel or etcd on free ports, with their data in a new folder. */
export class Members {
  /** What a client needs to be let in. */
  readonly access: Pick<Target, 'tls'> = {};
  readonly #folder: string;
  readonly #tlsFlags: string[] = [];
  readonly #children: { readonly child: ChildProcess; readonly ended: Promise<unknown> }[] = [];
  /** Why a member has ended or did not start. */
  #failure: Error | null = null;

  constructor(parent: string, { hasTls }: { hasTls: boolean }) {
    this.#folder = mkdtempSync(join(parent, 'keel-bench-'));
    if (!hasTls) return;
    const issuer = makeCertificate({ commonName: 'keel bench CA', isCa: true });
    const { cert, key } = makeCertificate({ commonName: 'keel bench', hosts: ['127.0.0.1'], issuer });
    this.access = { tls: { ca: Buffer.from(issuer.cert), cert: Buffer.from(cert), key: Buffer.from(key) } };
    for (const [flag, pem] of Object.entries({ 'trusted-ca-file': issuer.cert, 'cert-file': cert, 'key-file': key })) {
      const path = join(this.#folder, flag);
      writeFileSync(path, pem, { mode: 0o600 });
      this.#tlsFlags.push(`--${flag}=${path}`, `--peer-${flag}=${path}`);
    }
    this.#tlsFlags.push('--client-cert-auth', '--peer-client-cert-auth');
  }

  get pids(): number[] {
    return this.#children.flatMap(({ child }) => child.pid ?? []);
  }

  /** @param command the server's program and first arguments @returns the client URLs, the leader's first */
  async start(command: readonly string[], signal: AbortSignal): Promise<string[]> {
    const scheme = this.access.tls === undefined ? 'http' : 'https';
    const urls = (await freePorts(2 * NAMES.length)).map((port) => `${scheme}://127.0.0.1:${port}`);
    const clients = urls.slice(0, NAMES.length);
    const peers = urls.slice(NAMES.length);
    for (const [i, name] of NAMES.entries()) {
      this.#spawn(name, [
        ...command,
        `--name=${name}`,
        `--data-dir=${join(this.#folder, name)}`,
        `--listen-client-urls=${clients[i]}`,
        `--advertise-client-urls=${clients[i]}`,
        `--listen-peer-urls=${peers[i]}`,
        `--initial-advertise-peer-urls=${peers[i]}`,
        `--initial-cluster=${NAMES.map((other, at) => `${other}=${peers[at]}`)}`,
        `--quota-backend-bytes=${QUOTA_BYTES}`,
        `--max-request-bytes=${VALUE_BYTES_MAX + KEY_BYTES_MAX}`,
        '--log-level=error',
        ...this.#tlsFlags,
      ]);
    }
    const client = new KeelClient({ ...this.access, endpoints: clients, requestTimeoutMs: 1000 });
    try {
      for (const until = Date.now() + START_MS; Date.now() < until; await sleep(100, null, { signal })) {
        const all = await Promise.all(
          clients.map((url) => client.maintenance.status(url, { signal }).catch(() => null)),
        );
        if (this.#failure !== null) throw this.#failure;
        const at = all.findIndex((status) => status !== null && status.leader === status.header.memberId);
        if (at >= 0 && !all.includes(null)) return [clients[at]!, ...clients.filter((_, i) => i !== at)];
      }
      throw new Error(`the members of ${command.join(' ')} chose no leader within ${START_MS / 1000} s`);
    } finally {
      await client.close();
    }
  }

  get failure(): Error | null {
    return this.#failure;
  }

  #spawn(name: string, [program, ...args]: readonly string[]): void {
    const path = join(this.#folder, `${name}.log`);
    const log = openSync(path, 'w');
    // Settings in the environment would contradict the flags. A Keel ends by itself if this process is killed.
    const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(ETCD|KEEL)_/.test(key)));
    const isKeel = program === process.execPath;
    const child = spawn(program!, args, {
      stdio: isKeel ? ['ignore', log, log, 'ipc'] : ['ignore', log, log],
      env: isKeel ? { ...env, [SUPERVISED]: '1' } : env,
    });
    closeSync(log);
    const ended = new Promise<string>((resolve) => {
      child.once('error', (err) => resolve(`cannot run ${program}: ${err.message}`));
      child.once('exit', () => resolve(`member ${name} has ended: ${readFileSync(path, 'utf8').slice(-1000).trim()}`));
    });
    this.#children.push({ child, ended: ended.then((why) => (this.#failure ??= new Error(why))) });
  }

  async remove(): Promise<void> {
    for (const { child } of this.#children) child.kill('SIGKILL');
    await Promise.all(this.#children.map(({ ended }) => ended));
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  await Promise.all(servers.map((server) => new Promise<void>((done) => server.listen(0, '127.0.0.1', done))));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports;
}
