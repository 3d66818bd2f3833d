import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { StoreKind } from './binaries.js';
import { etcdMinor } from './binaries.js';
import type { Authority } from './certificates.js';
import type { CtlResult } from './ctl.js';
import { runEtcdctl } from './ctl.js';
import { MemberProcess, sleep } from './member-process.js';
import { freePorts } from './ports.js';
import { RawClient } from './raw-client.js';

export interface MixedMember {
  readonly name: string;
  readonly kind: StoreKind;
  readonly peerUrl: string;
  /** host:port for clients. */
  readonly endpoint: string;
  readonly process: MemberProcess;
}

export interface MixedOptions {
  /** Flags of all members. */
  readonly flags?: readonly string[];
  /** Further flags of the Keels. */
  readonly keelFlags?: readonly string[];
  /** Members speak TLS with each other and with clients, with certificates of this authority. */
  readonly authority?: Authority;
  /** The first members include one that never starts. */
  readonly oneMissing?: boolean;
}

/** Members of Keel and of etcd in one cluster, which are added and removed as a user does it, with etcdctl. */
export class MixedCluster {
  readonly dir = mkdtempSync(join(tmpdir(), 'keel-test-mixed-'));
  readonly #members = new Map<string, MixedMember>();
  readonly #voters = new Set<string>();
  readonly #flags: readonly string[];
  readonly #keelFlags: readonly string[];
  readonly #scheme: 'http' | 'https';
  readonly #caFile: string | undefined;
  /** Name and password for etcdctl, once authentication is on. */
  user: string | null = null;

  private constructor({ flags = [], keelFlags = [], authority }: MixedOptions) {
    this.#keelFlags = keelFlags;
    mkdirSync(join(this.dir, 'logs'));
    this.#scheme = authority === undefined ? 'http' : 'https';
    this.#caFile = authority?.caFile;
    this.#flags = [...flags, ...(authority === undefined ? [] : tlsFlags(authority))];
  }

  /** Starts a new cluster, with a member for each kind. They are named m1, m2, ... */
  static async start(kinds: readonly StoreKind[], options: MixedOptions = {}): Promise<MixedCluster> {
    const cluster = new MixedCluster(options);
    try {
      const members: MixedMember[] = [];
      const length = kinds.length + (options.oneMissing ? 1 : 0);
      const ports = await freePorts(2 * length);
      const initial = Array.from(
        { length },
        (_, i) => `m${i + 1}=${cluster.#scheme}://127.0.0.1:${ports[2 * i]}`,
      ).join();
      for (const [i, kind] of kinds.entries()) {
        members.push(cluster.#make(`m${i + 1}`, kind, [ports[2 * i]!, ports[2 * i + 1]!], initial, 'new'));
      }
      if (options.oneMissing) cluster.#make(`m${length}`, 'etcd', ports.slice(-2) as [number, number], initial, 'new');
      for (const { process } of members) process.start();
      await Promise.all(members.map(({ process }) => process.ready(60_000)));
      for (const { name } of members) cluster.#voters.add(name);
      return cluster;
    } catch (err) {
      await cluster.dispose({ keep: true });
      throw err;
    }
  }

  get members(): MixedMember[] {
    return [...this.#members.values()];
  }

  /** Client URLs of the voters that serve. */
  get endpoints(): string[] {
    return this.members.filter(({ name }) => this.#voters.has(name)).map(({ endpoint }) => endpoint);
  }

  member(name: string): MixedMember {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  #make(name: string, kind: StoreKind, [peer, client]: [number, number], initial: string, state: string): MixedMember {
    const peerUrl = `${this.#scheme}://127.0.0.1:${peer}`;
    const endpoint = `127.0.0.1:${client}`;
    const flags = [
      ...['--name', name, '--data-dir', join(this.dir, `${name}.data`)],
      ...['--listen-client-urls', `${this.#scheme}://${endpoint}`],
      ...['--advertise-client-urls', `${this.#scheme}://${endpoint}`],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', initial, '--initial-cluster-state', state],
      ...this.#flags,
      ...(kind === 'keel' ? this.#keelFlags : []),
    ];
    const process = new MemberProcess({ kind, name, flags, logFile: join(this.dir, 'logs', `${name}.log`) });
    const member = { name, kind, peerUrl, endpoint, process };
    this.#members.set(name, member);
    return member;
  }

  /** Adds a member, starts it and waits until it serves. */
  async add(name: string, kind: StoreKind, { learner = false } = {}): Promise<MixedMember> {
    const [peer, client] = (await freePorts(2)) as [number, number];
    const url = `${this.#scheme}://127.0.0.1:${peer}`;
    const others = this.members.map((other) => `${other.name}=${other.peerUrl}`);
    await this.change(['add', name, `--peer-urls=${url}`, ...(learner ? ['--learner'] : [])]);
    const member = this.#make(name, kind, [peer, client], [...others, `${name}=${url}`].join(), 'existing');
    member.process.start();
    await member.process.ready(60_000);
    if (!learner) this.#voters.add(name);
    return member;
  }

  /** Asks a member of the other kind than the leader, or else the leader: with users, etcd 3.5 cannot pass it on to an etcd. */
  async promote(name: string): Promise<void> {
    const leader = await this.leader();
    const isOther = (one: MixedMember) => one.kind !== leader.kind && this.#voters.has(one.name) && one.process.running;
    await this.change(['promote', await this.idOf(name)], [(this.members.find(isOther) ?? leader).endpoint]);
    this.#voters.add(name);
  }

  /** Puts a new member in the place of another, which hands leadership on before it leaves. */
  async replace(old: string, name: string, kind: StoreKind): Promise<void> {
    await this.add(name, kind, { learner: true });
    await this.promote(name);
    if ((await this.leader()).name === old) await this.lead(name);
    await this.remove(old);
  }

  /** Starts Keel with the flags of a stopped member and some more, and waits until it serves. */
  async startAsKeel(name: string, more: readonly string[]): Promise<void> {
    const old = this.member(name);
    const { spec } = old.process;
    const process = new MemberProcess({ ...spec, kind: 'keel', flags: [...spec.flags, ...more] });
    this.#members.set(name, { ...old, kind: 'keel', process });
    process.start();
    await process.ready(120_000);
  }

  /** Removes a member and stops it. */
  async remove(name: string): Promise<void> {
    const { process } = this.member(name);
    await this.removeOnly(name);
    await process.stop();
  }

  /** Removes a member, which then ends by itself. */
  async removeOnly(name: string): Promise<void> {
    const id = await this.idOf(name);
    this.#members.delete(name);
    this.#voters.delete(name);
    await this.change(['remove', id]);
  }

  /** Runs `etcdctl member`. Repeats it for the 5 s in which a new cluster does not count as healthy. */
  async change(args: readonly string[], endpoints = this.endpoints): Promise<string> {
    for (let tries = 0; ; tries++) {
      const { code, out, err } = await this.tryCtl(['member', ...args], endpoints);
      if (code === 0) return out;
      if (tries === 40 || !/unhealthy cluster|not enough started|in sync with leader/.test(err))
        throw new Error(`${args.join(' ')}: ${err}`);
      await sleep(250);
    }
  }

  /** Puts `count` keys. */
  async fill(prefix: string, count: number): Promise<void> {
    const client = this.connect((await this.leader()).endpoint);
    let next = 0;
    const put = async (): Promise<void> => {
      for (let i = next++; i < count; i = next++) {
        const op = { kind: 'put', key: `${prefix}${i}`, value: `${i}`, lease: '0', prev: false } as const;
        const result = await client.run(op, 10_000);
        if (!result.ok) throw new Error(`put ${prefix}${i}: ${result.error.message}`);
      }
    };
    try {
      await Promise.all(Array.from({ length: 100 }, put));
    } finally {
      client.close();
    }
  }

  async idOf(name: string): Promise<string> {
    const line = (await this.ctl('member', 'list')).split('\n').find((one) => one.split(', ')[2] === name);
    if (line === undefined) throw new Error(`the cluster has no member ${name}`);
    return line.split(', ')[0] as string;
  }

  /** Runs etcdctl on all members. @returns its output. @throws Error if it fails */
  async ctl(...args: string[]): Promise<string> {
    const { code, out, err } = await this.tryCtl(args);
    if (code !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${err}`);
    return out;
  }

  /** Runs etcdctl on one member. */
  async ctlAt(member: MixedMember, ...args: string[]): Promise<string> {
    const { code, out, err } = await this.tryCtl(args, [member.endpoint]);
    if (code !== 0) throw new Error(`etcdctl ${args.join(' ')} at ${member.name}: ${err}`);
    return out;
  }

  /** The member that leads. */
  async leader(): Promise<MixedMember> {
    for (let tries = 0; tries < 100; tries++) {
      // etcdctl waits its whole timeout for each stopped member.
      const running = this.members.filter(({ name, process }) => this.#voters.has(name) && process.running);
      const endpoints = running.map(({ endpoint }) => endpoint);
      const { out } = await this.tryCtl(['endpoint', 'status', '-w', 'json'], endpoints);
      const all = (out === '' ? [] : JSON.parse(out.replace(/"(member_id|leader)":(\d+)/g, '"$1":"$2"'))) as {
        Endpoint: string;
        Status: { header: { member_id: string }; leader: string };
      }[];
      const leads = all.find(({ Status }) => Status.leader === Status.header.member_id);
      const member = this.members.find(({ endpoint }) => endpoint === leads?.Endpoint);
      if (member !== undefined) return member;
      await sleep(100);
    }
    throw new Error('no member leads');
  }

  /** Distinct versions of the cluster, as its voters report them. */
  async versions(): Promise<string[]> {
    const found = this.endpoints.map(async (endpoint) => {
      const ca = this.#caFile === undefined ? {} : { ca: readFileSync(this.#caFile) };
      const request = (this.#scheme === 'https' ? https : http).get(`${this.#scheme}://${endpoint}/version`, ca);
      const [response] = await once(request, 'response');
      return ((await json(response)) as { etcdcluster: string }).etcdcluster;
    });
    return [...new Set(await Promise.all(found))];
  }

  /** Hands leadership to a member. */
  async lead(name: string): Promise<void> {
    const leader = await this.leader();
    if (leader.name !== name) await this.ctlAt(leader, 'move-leader', await this.idOf(name));
  }

  tryCtl(args: readonly string[], endpoints = this.endpoints): Promise<CtlResult> {
    const user = this.user === null ? [] : [`--user=${this.user}`];
    const tls = this.#caFile === undefined ? [] : [`--cacert=${this.#caFile}`];
    const common = ['--command-timeout=30s', `--endpoints=${endpoints.join()}`];
    return runEtcdctl({ args: [...common, ...tls, ...user, ...args] });
  }

  /** A connection to one member, as the user. The caller closes it. */
  connect(endpoint: string, user = this.user): RawClient {
    const ca = this.#caFile === undefined ? {} : { ca: readFileSync(this.#caFile) };
    return new RawClient(endpoint, { ...ca, ...(user === null ? {} : { user }) });
  }

  /** Hashes of all voters at the newest revision; one if they are equal. Waits until all have it. */
  async hashes(): Promise<string[]> {
    for (let tries = 0; ; tries++) {
      const { out } = await this.tryCtl(['endpoint', 'hashkv', '-w', 'json']);
      const all = (out === '' ? [] : JSON.parse(out)) as { HashKV: { header: { revision: number }; hash: number } }[];
      const found = new Set(all.map(({ HashKV }) => `${HashKV.header.revision} ${HashKV.hash}`));
      if ((found.size === 1 && all.length === this.endpoints.length) || tries === 20) return [...found];
      await sleep(100);
    }
  }

  /** Hashes of all voters at the revision of now, which may soon be followed by others; one if they are equal. */
  async hashesAt(): Promise<string[]> {
    const clients = this.endpoints.map((endpoint) => this.connect(endpoint));
    try {
      const status = await (clients[0] as RawClient).status(5000);
      if (!status.ok) throw new Error(`no status: ${status.error.message}`);
      const { revision } = status.value;
      const found = new Set<string>();
      for (const client of clients) {
        for (let tries = 0; ; tries++) {
          const result = await client.hashKv(revision);
          if (result.ok) {
            found.add(`${revision} ${result.value.hash}`);
            break;
          }
          // A member that is behind refuses a revision of the future.
          if (tries === 50) throw new Error(`${client.endpoint} has no hash at ${revision}: ${result.error.message}`);
          await sleep(100);
        }
      }
      return [...found];
    } finally {
      for (const client of clients) client.close();
    }
  }

  /** Ends every member and removes the folder, unless `keep` is set for debugging. */
  async dispose({ keep = false } = {}): Promise<void> {
    await Promise.all(this.members.map(({ process }) => process.kill9()));
    if (!keep) rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Flags by which members keep so little log that one that is `count` entries behind gets a snapshot. */
export function shortLogFlags(count: number): string[] {
  return [`--snapshot-count=${count}`, `--${etcdMinor() < 6 ? 'experimental-' : ''}snapshot-catchup-entries=10`];
}

function tlsFlags(authority: Authority): string[] {
  const { cert, key } = authority.issue('member', { commonName: 'member', hosts: ['127.0.0.1'] });
  const clients = ['--cert-file', cert, '--key-file', key];
  const files = ['--peer-cert-file', cert, '--peer-key-file', key, '--peer-trusted-ca-file', authority.caFile];
  return [...clients, ...files, '--peer-client-cert-auth'];
}
