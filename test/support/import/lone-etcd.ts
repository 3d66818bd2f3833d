import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { findProgram } from '../binaries.js';
import type { MemberSpec } from '../member-process.js';
import { MemberProcess } from '../member-process.js';
import { freePorts } from '../ports.js';

export const RELEASES = ['etcd', 'etcd-3.6', 'etcd-3.7'] as const;
export type Release = (typeof RELEASES)[number];

/** A single member whose files are used by an etcd and by Keel in turn, with the same flags. */
export class LoneEtcd {
  readonly #root = mkdtempSync(join(tmpdir(), 'keel-test-import-'));
  /** Has the data directory `data`, and the folder `log` of --wal-dir. */
  readonly files = join(this.#root, 'files');
  readonly #release: Release;
  readonly #started: MemberProcess[] = [];
  readonly #endpoint: string;
  readonly peerUrl: string;
  /** Flags that `etcdutl snapshot restore` shares with a member. */
  readonly identity: string[];
  user: string | null = null;

  private constructor(release: Release, [client, peer]: number[], hasWalDir: boolean) {
    this.#release = release;
    this.#endpoint = `http://127.0.0.1:${client}`;
    this.peerUrl = `http://127.0.0.1:${peer}`;
    this.identity = [
      ...['--name=a', `--data-dir=${this.files}/data`, ...(hasWalDir ? [`--wal-dir=${this.files}/log`] : [])],
      ...[`--initial-cluster=a=${this.peerUrl}`, `--initial-advertise-peer-urls=${this.peerUrl}`],
    ];
  }

  static async with(release: Release, hasWalDir: boolean, body: (lone: LoneEtcd) => Promise<void>): Promise<void> {
    const lone = new LoneEtcd(release, await freePorts(2), hasWalDir);
    try {
      await body(lone);
    } finally {
      await lone.kill();
      rmSync(lone.#root, { recursive: true, force: true });
    }
  }

  /** Starts a process, and does not wait for it. Keel gets the flag of the import. */
  spawn(kind: 'etcd' | 'keel', flags: string[] = [], spec: Partial<MemberSpec> = {}): MemberProcess {
    const all = [
      ...this.identity,
      ...[`--listen-client-urls=${this.#endpoint}`, `--advertise-client-urls=${this.#endpoint}`],
      ...[`--listen-peer-urls=${this.peerUrl}`, '--heartbeat-interval=20', '--election-timeout=200', '--bcrypt-cost=4'],
      ...(kind === 'keel' ? ['--import-etcd-data'] : []),
      ...flags,
    ];
    const logFile = join(this.#root, `${this.#started.length}.log`);
    const member = new MemberProcess({ kind, name: kind, flags: all, etcd: this.#release, logFile, ...spec });
    this.#started.push(member);
    member.start();
    return member;
  }

  start(kind: 'etcd' | 'keel', flags: string[] = []): Promise<void> {
    return this.spawn(kind, flags).ready(60_000);
  }

  async kill(): Promise<void> {
    await Promise.all(this.#started.map((member) => member.kill9()));
  }

  /** Runs a program of this release of etcd. @returns its output */
  async run(program: string, args: string[], env: Record<string, string> = {}): Promise<string> {
    const path = join(dirname(findProgram(this.#release)!), program);
    return (await promisify(execFile)(path, args, { env, cwd: this.#root })).stdout;
  }

  /** Runs etcdctl. @param line its arguments, with spaces between them */
  ctl(line: string): Promise<string> {
    const user = this.user === null ? [] : [`--user=${this.user}`];
    return this.run('etcdctl', [
      `--endpoints=${this.#endpoint}`,
      '--dial-timeout=30s',
      '--command-timeout=30s',
      ...user,
      ...line.split(' '),
    ]);
  }

  ctlV2(line: string): Promise<string> {
    const flags = [`--endpoints=${this.#endpoint}`, '--timeout=30s', '--total-timeout=30s'];
    return this.run('etcdctl', [...flags, ...line.split(' ')], { ETCDCTL_API: '2' });
  }

  async http(path: string, body?: object): Promise<any> {
    const init = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    return (await fetch(`${this.#endpoint}${path}`, { ...init, headers: { connection: 'close' } })).json();
  }

  /** Copies the files. @returns the function that puts the copy in their place */
  save(): () => void {
    const copy = mkdtempSync(join(this.#root, 'copy-'));
    cpSync(this.files, copy, { recursive: true });
    return () => {
      rmSync(this.files, { recursive: true });
      cpSync(copy, this.files, { recursive: true });
    };
  }

  /** Names and checksums of the files whose path matches. */
  checksums(pattern = /./): string[] {
    const paths = readdirSync(this.files, { recursive: true, encoding: 'utf8' }).map((name) => join(this.files, name));
    return paths
      .filter((path) => pattern.test(path) && statSync(path).isFile())
      .map((path) => `${path.split('/').at(-1)} ${createHash('sha1').update(readFileSync(path)).digest('hex')}`)
      .sort();
  }

  /** All that clients can see of the replicated state. */
  async state(): Promise<string[]> {
    const lines = ['member list', 'lease list', 'alarm list', 'auth status', 'user list', 'role list'];
    const answers = await Promise.all(lines.map((line) => this.ctl(line)));
    const keys = await this.ctl('get --prefix  -w json');
    const [{ HashKV }] = JSON.parse(await this.ctl('endpoint hashkv -w json'));
    return [
      ...answers.flatMap((answer) => answer.split('\n').sort()),
      keys.replace(/,"raft_term":\d+/, ''),
      `hash ${HashKV.hash}, compacted at ${HashKV.compact_revision}`,
    ];
  }
}
