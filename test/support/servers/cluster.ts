import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Status } from '../clients/raw-client.js';
import { RawClient } from '../clients/raw-client.js';
import { PeerNet } from '../network/peer-net.js';
import type { StoreKind } from '../programs/binaries.js';
import { PATIENCE_MS } from '../time/until.js';
import type { Location, Member, Pki } from './cluster/layout.js';
import { Layout } from './cluster/layout.js';
import type { ClusterOptions, Kind, Launch } from './cluster/options.js';
import { isEtcd } from './cluster/options.js';
import { addUsers } from './cluster/users.js';
import type { MemberProcess } from './member-process.js';
import { sleep } from './member-process.js';

export type { ClusterOptions, Member };

/** A local cluster of child processes in a temporary folder, of either kind. */
export class Cluster {
  readonly kind: StoreKind;
  readonly dir: string;
  readonly members: Member[];
  /** The network between the members, where it was asked for. */
  readonly net: PeerNet | undefined;
  readonly options: ClusterOptions;
  /** Name and password for the cluster's connections and for etcdctl, once authentication is on. */
  user: string | undefined;
  readonly #layout: Layout;
  readonly #readyTimeoutMs: number;
  readonly #clients = new Map<string, { client: RawClient; user: string | undefined }>();
  /** Processes that `spawnAs` has replaced, and that may still run. */
  readonly #replaced: MemberProcess[] = [];

  private constructor(layout: Layout, members: Member[], net: PeerNet | undefined) {
    this.options = layout.options;
    this.kind = isEtcd(this.options.kind ?? 'keel') ? 'etcd' : 'keel';
    this.dir = layout.dir;
    this.members = members;
    this.net = net;
    this.#layout = layout;
    this.#readyTimeoutMs = this.options.readyTimeoutMs ?? 60_000;
  }

  /** Starts all members and waits until each serves. On failure nothing is left running and the folder is kept. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      for (const member of cluster.members) member.process.start();
      await cluster.allReady();
      if (options.users) await addUsers(cluster);
    } catch (err) {
      await cluster.dispose({ keep: true });
      throw new Error(`cluster did not start, logs in ${cluster.dir}: ${(err as Error).message}`, { cause: err });
    }
    return cluster;
  }

  /** Lays out folders, ports and flags; starts nothing. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { kind = 'keel', kinds } = options;
    const dir = options.dir ?? mkdtempSync(join(options.baseDir ?? tmpdir(), `keel-test-${kind}-`));
    mkdirSync(join(dir, 'logs'), { recursive: true });
    const layout = new Layout(options, dir);
    const all: Location[] = [];
    for (const name of layout.founders) all.push(await layout.locate(name));
    const net = options.peerProxies ? await PeerNet.start(new Map(all.map((m) => [m.name, m.peerPort]))) : undefined;
    if (net) for (const own of all) own.peerUrl = own.peerUrl.replace(/\d+$/, String(net.port(own.name)));
    const members = all.map((own, i) => layout.member(own, kinds?.[i] ?? kind, all, 'new'));
    return new Cluster(layout, members, net);
  }

  member(name: string): Member {
    const member = this.members.find((m) => m.name === name);
    if (!member) throw new Error(`no member ${name}`);
    return member;
  }

  get names(): string[] {
    return this.members.map((m) => m.name);
  }

  get first(): Member {
    return this.members[0]!;
  }

  /** The members that clients should call. */
  get serving(): Member[] {
    return this.members.filter((m) => m.isServing);
  }

  get endpoints(): string[] {
    return this.serving.map((m) => m.endpoint);
  }

  get pki(): Pki {
    return this.#layout.pki;
  }

  /** The certificate that clients must trust, if they need TLS. */
  get caFile(): string | undefined {
    return this.#layout.hasTls('clients') ? this.pki.authority.caFile : undefined;
  }

  async allReady(): Promise<void> {
    await Promise.all(this.members.filter((m) => m.process.running).map((m) => m.process.ready(this.#readyTimeoutMs)));
  }

  async kill9(name: string): Promise<void> {
    await this.member(name).process.kill9();
  }

  /** SIGTERM; the member is to shut down cleanly. */
  async stop(name: string): Promise<string> {
    return this.member(name).process.stop();
  }

  pause(name: string): void {
    this.member(name).process.pause();
  }

  resume(name: string): void {
    this.member(name).process.resume();
  }

  /** Starts members that were killed or stopped; waits until all of them serve. */
  async restart(...names: string[]): Promise<void> {
    for (const name of names) this.member(name).process.start();
    await Promise.all(names.map((name) => this.member(name).process.ready(this.#readyTimeoutMs)));
  }

  /** Starts a program of this kind on a member's folder and addresses, and does not wait. It becomes the member's process. */
  spawnAs(name: string, kind: Kind, launch?: Launch): MemberProcess {
    const member = this.member(name);
    this.#replaced.push(member.process);
    member.process = this.#layout.process(member, kind, launch);
    member.process.start();
    return member.process;
  }

  /** Does what `spawnAs` does, and waits until the member serves. */
  async startAs(name: string, kind: Kind, launch?: Launch): Promise<MemberProcess> {
    const started = this.spawnAs(name, kind, launch);
    await started.ready(this.#readyTimeoutMs);
    return started;
  }

  /** Lays out a member that can join the present ones. It is neither added nor started: `addMember` does all three. */
  async newcomer(name: string, kind = this.options.kind ?? 'keel'): Promise<Member> {
    const own = await this.#layout.locate(name);
    return this.#layout.member(own, kind, [...this.members, own], 'existing');
  }

  /** Starts a newcomer that has been added, and waits until it serves. It counts as one of `members` from its start on. */
  async join(newcomer: Member): Promise<void> {
    this.members.push(newcomer);
    await this.restart(newcomer.name);
  }

  /** Forgets a member that was removed, and ends what is left of its process. */
  async forget(name: string): Promise<void> {
    const gone = this.member(name);
    this.members.splice(this.members.indexOf(gone), 1);
    this.disconnect(name);
    await gone.process.kill9();
  }

  /** A connection to one member, made once and kept; it reconnects by itself after a restart. */
  client(name: string): RawClient {
    const kept = this.#clients.get(name);
    if (kept && kept.user === this.user) return kept.client;
    this.disconnect(name);
    const client = this.connect(this.member(name).endpoint);
    this.#clients.set(name, { client, user: this.user });
    return client;
  }

  /** Closes the kept connection, so that `client` makes a new one. */
  disconnect(name: string): void {
    this.#clients.get(name)?.client.close();
    this.#clients.delete(name);
  }

  /** A new connection, which the caller closes. */
  connect(endpoint: string, user = this.user): RawClient {
    const { caFile } = this;
    const own = this.options.clientCertAuth && { cert: readFileSync(this.pki.cert), key: readFileSync(this.pki.key) };
    return new RawClient(endpoint, { ...(caFile && { ca: readFileSync(caFile) }), ...own, ...(user && { user }) });
  }

  /** Status of each member that runs and is not paused. Members that do not answer are left out. */
  async statuses(deadlineMs = 500): Promise<Map<string, Status>> {
    const answers = new Map<string, Status>();
    await Promise.all(
      this.members
        .filter((m) => m.process.running && !m.process.paused)
        .map(async (m) => {
          const result = await this.client(m.name).status(deadlineMs);
          if (result.ok) answers.set(m.name, result.value);
        }),
    );
    return answers;
  }

  /** The member that takes itself for the leader at the highest term; waits for one. */
  async leader(timeoutMs = PATIENCE_MS): Promise<string> {
    const until = Date.now() + timeoutMs;
    while (Date.now() < until) {
      let best: { name: string; term: number } | undefined;
      for (const [name, status] of await this.statuses()) {
        if (status.leader !== '0' && status.leader === status.memberId && status.raftTerm >= (best?.term ?? 0)) {
          best = { name, term: status.raftTerm };
        }
      }
      if (best) return best.name;
      await sleep(30);
    }
    throw new Error(`no leader within ${timeoutMs} ms, logs in ${this.dir}`);
  }

  /** Waits until all members run, agree on the leader and stand at one revision. @returns that revision */
  async converged(timeoutMs = PATIENCE_MS): Promise<number> {
    const until = Date.now() + timeoutMs;
    let seen = '';
    while (Date.now() < until) {
      const all = [...(await this.statuses()).values()];
      seen = all.map((s) => `${s.memberId}: revision ${s.revision}, leader ${s.leader}`).join('; ');
      const first = all[0];
      if (
        first &&
        all.length === this.members.length &&
        first.leader !== '0' &&
        all.every((s) => s.revision === first.revision && s.leader === first.leader)
      ) {
        return first.revision;
      }
      await sleep(50);
    }
    throw new Error(`members did not converge within ${timeoutMs} ms (${seen}), logs in ${this.dir}`);
  }

  /** Ends every member and removes the folder, unless `keep` is set for debugging. */
  async dispose({ keep = false }: { keep?: boolean } = {}): Promise<void> {
    for (const name of this.#clients.keys()) this.disconnect(name);
    await Promise.all([...this.#replaced, ...this.members.map((m) => m.process)].map((child) => child.kill9()));
    await this.net?.close();
    if (!keep) rmSync(this.dir, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.dispose();
  }
}

/** Runs `body` on a fresh cluster; when it throws (or KEEL_E2E_KEEP=1), the folder with the logs is kept and named. */
export async function withCluster(options: ClusterOptions, body: (cluster: Cluster) => Promise<void>): Promise<void> {
  const cluster = await Cluster.start(options);
  let keep = true;
  try {
    await body(cluster);
    keep = process.env.KEEL_E2E_KEEP === '1';
  } finally {
    if (keep) console.error(`data and logs of the ${cluster.kind} cluster are kept in ${cluster.dir}`);
    await cluster.dispose({ keep });
  }
}
