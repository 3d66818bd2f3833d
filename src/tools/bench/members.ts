import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeCertificate } from '../../base/pki/certificate.js';
import { KeelClient } from '../../client/index.js';
import { memberArgs, SUPERVISED } from '../../cluster/index.js';
import type { Target } from './options.js';
import { VALUE_BYTES_MAX } from './options.js';

const KEY_BYTES_MAX = 1024;
const START_MS = 60_000;
export const QUOTA_BYTES = 8 * 2 ** 30;

export interface Member {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrls: readonly string[];
  readonly command: readonly string[];
  /** Null while a fault has killed the member. */
  child: ChildProcess | null;
  ended?: Promise<unknown>;
}

/** Members of Keel or etcd on free ports, with their data in a new folder. */
export class Members {
  /** What a client needs to be let in. */
  readonly access: Pick<Target, 'tls'> = {};
  readonly #folder: string;
  readonly #flags: Record<string, string> = {
    'quota-backend-bytes': String(QUOTA_BYTES),
    'max-request-bytes': String(VALUE_BYTES_MAX + KEY_BYTES_MAX),
    'log-level': 'error',
  };
  readonly all: Member[] = [];
  /** The member that has claimed the leadership in the highest term. It is known once `start` has resolved. */
  leader!: Member;
  onLeader: (leader: Member) => void = () => {};
  readonly #beingAsked = new Set<Member>();
  #term = 0;
  #client: KeelClient | undefined;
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
      Object.assign(this.#flags, { [flag]: path, [`peer-${flag}`]: path });
    }
    Object.assign(this.#flags, { 'client-cert-auth': 'true', 'peer-client-cert-auth': 'true' });
  }

  get pids(): number[] {
    return this.all.flatMap(({ child }) => child?.pid ?? []);
  }

  /** @param command the server's program and first arguments @returns the client URLs, the leader's first */
  async start(command: readonly string[], size: number, signal: AbortSignal): Promise<string[]> {
    const scheme = this.access.tls === undefined ? 'http' : 'https';
    const urls = (await freePorts(2 * size)).map((port) => `${scheme}://127.0.0.1:${port}`);
    const clients = urls.slice(0, size);
    const members = clients.map((url, i) => {
      const name = `m${i + 1}`;
      const dataDir = join(this.#folder, name);
      return { name, dataDir, clientUrls: [url], peerUrls: [urls[size + i]!], flags: this.#flags };
    });
    for (const member of members) {
      const { name, clientUrls, peerUrls } = member;
      const args = memberArgs({ members }, member);
      this.all.push({ name, clientUrl: clientUrls[0]!, peerUrls, command: [...command, ...args], child: null });
    }
    for (const member of this.all) this.spawn(member);
    this.#client = new KeelClient({ ...this.access, endpoints: clients, requestTimeoutMs: 1000 });
    await this.ready(signal);
    return [...new Set([this.leader.clientUrl, ...clients])];
  }

  /** Waits until all members answer, and one of them leads. */
  async ready(signal: AbortSignal): Promise<void> {
    for (const until = Date.now() + START_MS; Date.now() < until; await sleep(100, null, { signal })) {
      const leads = await Promise.all(this.all.map((member) => this.#leads(member)));
      if (this.#failure !== null) throw this.#failure;
      if (leads.includes(true) && !leads.includes(null)) return;
    }
    throw new Error(`the members of ${this.all[0]!.command[0]} chose no leader within ${START_MS / 1000} s`);
  }

  /** Updates `leader` in the background. Each member is asked by itself, so that a paused one delays no other's answer. */
  askForLeader(): void {
    for (const member of this.all) {
      if (member.child === null || this.#beingAsked.has(member)) continue;
      this.#beingAsked.add(member);
      void this.#leads(member).then(() => this.#beingAsked.delete(member));
    }
  }

  /** @returns null if the member does not answer */
  async #leads(member: Member): Promise<boolean | null> {
    const status = await this.#client!.maintenance.status(member.clientUrl).catch(() => null);
    if (status === null) return null;
    if (status.leader !== status.header.memberId || status.raftTerm < this.#term) return false;
    this.#term = status.raftTerm;
    if (member !== this.leader) {
      this.leader = member;
      this.onLeader(member);
    }
    return true;
  }

  get failure(): Error | null {
    return this.#failure;
  }

  spawn(member: Member): void {
    const { name } = member;
    const [program, ...args] = member.command;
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
    member.child = child;
    member.ended = ended.then((why) => {
      if (member.child === child) this.#failure ??= new Error(why);
    });
  }

  async kill(member: Member): Promise<void> {
    member.child?.kill('SIGKILL');
    member.child = null;
    await member.ended;
  }

  async remove(): Promise<void> {
    await Promise.all(this.all.map((member) => this.kill(member)));
    await this.#client?.close();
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
