import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { findProgram } from '../binaries.js';
import type { CertFiles } from '../certificates.js';
import { Authority } from '../certificates.js';
import { MemberProcess } from '../member-process.js';
import { freePorts } from '../ports.js';
import { RawClient } from '../raw-client.js';
import { until } from '../until.js';

export type EtcdRelease = 'etcd' | 'etcd-3.6' | 'etcd-3.7';

export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
}

const ROOT = 'root:secret';
/** Timeouts that outlast a busy machine. */
export const LONG_TIMEOUTS = ['--dial-timeout=30s', '--command-timeout=30s', '--keepalive-timeout=30s'];
export const WRITER = 'app:secret';

/** Real etcd members as production has them: with TLS on both ports, users, and the corruption checks on. */
export class SecureEtcd {
  readonly dir = mkdtempSync(join(tmpdir(), 'keel-test-trial-'));
  readonly authority = Authority.make('cluster ca', join(this.dir, 'pki'));
  readonly certificate: CertFiles = this.authority.issue('member', { commonName: 'member', hosts: ['127.0.0.1'] });
  readonly processes: MemberProcess[] = [];
  endpoints: string[] = [];

  /** @param flags come last, and so replace the usual ones */
  async start(release: EtcdRelease, size: number, flags: readonly string[] = []): Promise<this> {
    const ports = await freePorts(2 * size);
    const url = (index: number): string => `https://127.0.0.1:${ports[index]}`;
    this.endpoints = Array.from({ length: size }, (_, i) => `127.0.0.1:${ports[i]}`);
    const { cert, key } = this.certificate;
    for (let i = 0; i < size; i++) {
      const name = `e${i + 1}`;
      const all = [
        ...['--name', name, '--data-dir', join(this.dir, name), '--bcrypt-cost=4'],
        ...['--listen-client-urls', url(i), '--advertise-client-urls', url(i)],
        ...['--listen-peer-urls', url(size + i), '--initial-advertise-peer-urls', url(size + i)],
        ...['--initial-cluster', this.endpoints.map((_, n) => `e${n + 1}=${url(size + n)}`).join()],
        ...['--cert-file', cert, '--key-file', key, '--peer-cert-file', cert, '--peer-key-file', key],
        ...['--peer-trusted-ca-file', this.authority.caFile, '--peer-client-cert-auth'],
        // A busy machine must not cause an election, which would fail writes without any trial.
        ...['--heartbeat-interval=100', '--election-timeout=4000'],
        ...corruptionChecks(release),
        ...flags,
      ];
      const logFile = join(this.dir, `${name}.log`);
      this.processes.push(new MemberProcess({ kind: 'etcd', etcd: release, name, flags: all, logFile }));
    }
    for (const process of this.processes) process.start();
    await Promise.all(this.processes.map((process) => process.ready(60_000)));
    const setup = [`user add ${ROOT}`, `user add ${WRITER}`, 'role add app', 'user grant-role app app'];
    for (const line of [...setup, 'role grant-permission app readwrite app/ --prefix', 'auth enable']) {
      await this.etcdctl(line.split(' '));
    }
    return this;
  }

  /** The flags with which root reaches all members. */
  get clientFlags(): string[] {
    const endpoints = this.endpoints.map((endpoint) => `https://${endpoint}`).join();
    return ['--endpoints', endpoints, '--cacert', this.authority.caFile, '--user', ROOT, ...LONG_TIMEOUTS];
  }

  /** The flags of `keel try` for this cluster. */
  get trialFlags(): string[] {
    const { cert, key } = this.certificate;
    return [
      ...[...this.clientFlags, '--data-dir', this.trialDir, '--listen-peer-urls', 'https://127.0.0.1:0'],
      ...['--peer-cert-file', cert, '--peer-key-file', key, '--peer-trusted-ca-file', this.authority.caFile],
    ];
  }

  get trialDir(): string {
    return join(this.dir, 'trial');
  }

  /** Runs the real etcdctl as root. @returns its output. @throws if it fails */
  async etcdctl(args: readonly string[]): Promise<string> {
    const program = join(dirname(findProgram('etcd-3.7') as string), 'etcdctl');
    const all = [...this.clientFlags, ...args];
    return (await promisify(execFile)(program, all, { env: {} })).stdout;
  }

  /** Repeats a change of members, which etcd refuses for some seconds after a member has connected. */
  async change(args: readonly string[]): Promise<void> {
    let error: unknown;
    const attempt = () => this.etcdctl(['member', ...args]).catch((err) => void (error = err));
    await until(attempt, () => String(error));
  }

  async members(): Promise<ListedMember[]> {
    const lines = (await this.etcdctl(['member', 'list'])).trim().split('\n');
    return lines
      .map((line) => line.split(', '))
      .map(([id = '', , name = '', , , isLearner]) => ({ id, name, isLearner: isLearner === 'true' }));
  }

  connect(endpoint: string, user = ROOT): RawClient {
    return new RawClient(endpoint, { ca: readFileSync(this.authority.caFile), user });
  }

  async dispose(): Promise<void> {
    await Promise.all(this.processes.map((process) => process.kill9()));
    rmSync(this.dir, { recursive: true, force: true });
  }
}

function corruptionChecks(release: EtcdRelease): string[] {
  if (release !== 'etcd') {
    return ['--corrupt-check-time=1s', '--feature-gates=CompactHashCheck=true', '--compact-hash-check-time=1s'];
  }
  return ['corrupt-check-time=1s', 'compact-hash-check-enabled', 'compact-hash-check-time=1s'].map(
    (flag) => `--experimental-${flag}`,
  );
}
