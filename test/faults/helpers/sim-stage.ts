/** The stage of keel/sim, with the further faults and the bookkeeping that the checks of the client's helpers need. */
import { Rng } from '../../../src/base/util/rng.js';
import { sharingDialer } from '../../../src/client/core/sharing/sharing-connection.js';
import type { Dialer, KeelClient } from '../../../src/client/index.js';
import { SimNode } from '../../../src/sim/env/node.js';
import { readerOf } from '../../../src/sim/selftest/scenarios/restored.js';
import { ClientStage } from '../../../src/sim/stage/client-stage.js';
import { behindBalancer, behindNat } from './balancer.js';
import type { Attempt } from './late-attempts.js';
import { withLateAttempts } from './late-attempts.js';
import type { Actor, Api, Stage } from './stage.js';
import { PASSWORD, PROCESSES } from './stage.js';

/** The clients have no user, one with a certificate, or one with a token of this kind that expires after a few seconds. */
export type Login = 'none' | 'simple' | 'jwt' | 'certificate';

const TOKEN_TTL_MS = 4000;
const KEY_FILE = '/jwt.key';
const RUN_MS_MAX = 1_200_000;
/** Time after a fault of members within which they have a leader again, and have caught up. */
const RECOVERY_MS = 8000;
/** Time that the load balancer needs to notice that a member is cut off. */
const PROBE_MS = 2000;
/** Time during which the fault `late` holds back the attempts of a process. */
const HOLDING_MS = 5000;

export class SimStage extends ClientStage implements Stage {
  readonly api: Api;
  readonly isSimulated = true;
  readonly ttl = 3;
  restores = 0;
  readonly #rng: Rng;
  readonly #resumedAt = new Map<string, number>();
  readonly #cutAt = new Map<string, number>();
  /** How far the wall clock of each process is ahead, in ms. */
  readonly #skews = new Map<string, number>();
  readonly #operator: KeelClient;
  readonly #login: Login;
  readonly #hasBalancer: boolean;
  readonly #sharesRequests: boolean;
  /** The member to which the load balancer has sent the last connection of each process. */
  readonly #routes = new Map<string, number>();
  /** For each process whose attempts are being held back, the function that takes them. */
  readonly #holders = new Map<string, (attempt: Attempt) => boolean>();
  #lastRoute = 0;
  #names = 0;
  /** Time at which the last crash or freeze of a member, or the last change of users, ends. */
  #troubledUntil = Number.NEGATIVE_INFINITY;
  /** Time at which the last member that was cut off from the others came back; Infinity while one is cut off. */
  #isolatedUntil = Number.NEGATIVE_INFINITY;
  #blockMs = 0;

  /** @param hasBalancer whether the processes know only one address, that of a load balancer */
  constructor(api: Api, seed: number, login: Login, hasBalancer = false, isRecorded = false) {
    const jwt = `jwt,sign-method=HS256,priv-key=${KEY_FILE},ttl=${TOKEN_TTL_MS}ms`;
    const config = { authTokenTtlMs: TOKEN_TTL_MS, authToken: login === 'jwt' ? jwt : 'simple' };
    super({ seed, config }, isRecorded);
    this.#login = login;
    this.api = api;
    this.#hasBalancer = hasBalancer;
    this.#rng = new Rng(seed);
    this.#sharesRequests = seed % 2 === 1;
    this.#operator = this.actor('operator', login === 'none' ? null : 'root').client;
  }

  actor(name: string, user: string | null): Actor {
    const { life, timers, net } = this.addHost(name);
    const clock = { now: () => this.now(), wall: () => this.now() + (this.#skews.get(name) ?? 0) };
    const isBalanced = this.#hasBalancer && name !== 'admin' && name !== 'operator';
    let way = net;
    if (isBalanced) way = behindBalancer(way, () => this.#route(name));
    // Only this process has no streams. The real transport keeps a connection with streams alive by its pings.
    if (name.startsWith('nat')) way = behindNat(way, clock.now, timers.defer);
    if (user !== null && this.#login === 'certificate') this.certificates.set(name, user);
    const holdsBack = (attempt: Attempt) => this.#holders.get(name)?.(attempt) ?? false;
    const share = (plain: Dialer) => (this.#sharesRequests ? sharingDialer(plain, { clock, timers }) : plain);
    const client = new this.api.KeelClient({
      endpoints: isBalanced ? 'http://balancer:2379' : this.endpoints,
      dialer: withLateAttempts(this.dialer(name, way, timers, share), timers.defer, holdsBack),
      env: { clock, timers, rng: this.#rng.split(name) },
      ...(user === null || this.certificates.has(name) ? {} : { auth: { name: user, password: PASSWORD } }),
    });
    return {
      name,
      client,
      wall: clock.wall,
      sleep: (ms) => new Promise((resolve) => timers.set(ms, resolve)),
      maybeBlock: async () => {
        const ms = this.#blockMs;
        this.#blockMs = 0;
        if (ms > 0) await this.pause(name, ms);
      },
      stalledSince: (ms) => life.paused || (this.#resumedAt.get(name) ?? -1) >= ms,
      cutOffSince: () => this.#cutAt.get(name) ?? Number.POSITIVE_INFINITY,
      reconnect: () => this.reset(name),
    };
  }

  override drive<T>(promise: Promise<T>): Promise<T> {
    return super.drive(promise, () => {
      if (this.now() >= RUN_MS_MAX) throw new Error('the run has not ended after 20 virtual minutes');
    });
  }

  /** Returns a name that no process has had. */
  newName(kind: string): string {
    return `${kind}${++this.#names}`;
  }

  /** Whether all members have been up since then, and had recovered from earlier faults. One may have been cut off. */
  isCalmSince(ms: number): boolean {
    return this.restores === 0 && this.#troubledUntil + RECOVERY_MS <= ms;
  }

  /** Whether a member has been cut off from the others since then, or was still recovering from that. */
  hasIsolatedSince(ms: number): boolean {
    return this.#isolatedUntil + RECOVERY_MS > ms;
  }

  /** Cuts a process's member off from the other members while a task runs. Does nothing if another was cut off lately. */
  async isolateMemberOf(name: string, task: () => Promise<void>): Promise<void> {
    if (this.hasIsolatedSince(this.now())) return;
    const member = this.#routes.get(name) ?? 0;
    this.#isolatedUntil = Number.POSITIVE_INFINITY;
    await this.isolate(this.#node(member).name, () =>
      Promise.all([task(), this.sleep(PROBE_MS).then(() => this.holds.add(`unready ${member}`))]),
    );
    this.holds.remove(`unready ${member}`);
    this.#isolatedUntil = this.now();
  }

  override async takeDown(members: readonly number[], ms: number): Promise<void> {
    this.#troubledUntil = Math.max(this.#troubledUntil, this.now() + ms);
    await super.takeDown(members, ms);
  }

  async freeze(member: number, ms: number): Promise<void> {
    this.#troubledUntil = Math.max(this.#troubledUntil, this.now() + ms);
    const node = this.#node(member);
    this.holds.add(`frozen ${member}`);
    node.pause();
    await this.silence(ms, () => {
      if (node.paused) for (const name of this.lives.keys()) this.cluster.net.breakConns(name, node.name);
    });
    if (this.holds.remove(`frozen ${member}`)) node.resume();
  }

  /** Requests still arrive, so that writes are applied without their sender knowing. */
  async cutOff(name: string, ms: number): Promise<void> {
    this.#cut(name);
    await this.silence(ms, () => this.reset(name));
    this.#heal(name);
  }

  /** The connections are reset at the end, which loses the answers to requests that have just arrived. */
  async delay(name: string, ms: number): Promise<void> {
    const { net, nodes } = this.cluster;
    for (const node of nodes) net.clog(name, node.name, 4_000_000);
    await this.sleep(ms);
    for (const node of nodes) net.unclog(name, node.name);
    this.reset(name);
  }

  /** For a while, the first attempt of each write of a process fails at once, and reaches a member `byMs` later. Retries pass. */
  async applyLate(name: string, byMs: number): Promise<void> {
    // The attempts come from a host of their own, since they have left the process, and its faults no longer reach them.
    const host = this.newName(`${name}-late`);
    const { net, timers } = this.addHost(host);
    if (this.certificates.has(name)) this.certificates.set(host, this.certificates.get(name) as string);
    const dialer = this.dialer(host, net, timers);
    const connections = this.endpoints.map((endpoint) => dialer.dial(endpoint));
    const held: Buffer[] = [];
    const hold = ({ path, request, options }: Attempt) => {
      if (held.some((earlier) => earlier.equals(request))) return false;
      const connection = connections[held.push(request) % connections.length];
      const { restores } = this;
      // A restore replaces the members, and with them the attempts that they have not applied.
      timers.set(byMs, () => restores === this.restores && connection?.unary(path, request, options, () => {}));
      return true;
    };
    this.#holders.set(name, hold);
    await this.sleep(HOLDING_MS);
    if (this.#holders.get(name) === hold) this.#holders.delete(name);
    await this.sleep(byMs);
  }

  protected override resume(name: string): void {
    this.#resumedAt.set(name, this.now());
    super.resume(name);
  }

  async skew(name: string, byMs: number, forMs: number): Promise<void> {
    const move = (ms: number) => this.#skews.set(name, (this.#skews.get(name) ?? 0) + ms);
    move(byMs);
    await this.sleep(forMs);
    move(-byMs);
  }

  async blockNext(ms: number): Promise<void> {
    this.#blockMs = ms;
    await this.sleep(ms);
  }

  /** Runs an operator's script that adds and removes other tenants. Another fault may fail any of its calls. */
  async changeUsers(ms: number): Promise<void> {
    const { auth } = this.#operator;
    const until = this.now() + ms;
    this.#troubledUntil = Math.max(this.#troubledUntil, until);
    while (this.now() < until) {
      const name = this.newName('other');
      try {
        await auth.roleAdd(name);
        await auth.userAdd(name, null);
        await auth.userGrantRole(name, name);
        await auth.userDelete(name);
        await auth.roleDelete(name);
      } catch {
        await this.sleep(100);
      }
    }
  }

  async compact(): Promise<void> {
    await this.compactThrough(this.#operator);
  }

  /**
   * Makes a backup, and after a while replaces all machines by new ones that are restored from it, with their revisions
   * unchanged. Nothing happens if another fault spoils the backup.
   * @param isUnseen whether the clients return only when the restored store has passed the revision of the old one
   */
  async restore(afterMs: number, isUnseen: boolean): Promise<void> {
    const backup = await this.#backup().catch(() => null);
    await this.sleep(afterMs);
    if (backup === null || this.holds.has('restoring')) return;
    const { engine, net, nodes } = this.cluster;
    const revision = (await this.#operator.get('any').catch(() => null))?.header.revision ?? 0;
    if (this.holds.has('restoring')) return;
    this.holds.add('restoring');
    this.restores++;
    if (isUnseen) for (const name of PROCESSES) this.#cut(name);
    const restored = nodes.map((old, i) => {
      old.crash('process');
      const node = new SimNode(engine, net, this.#rng.split(`${old.name} ${this.restores}`), { config: old.config });
      return new Promise<void>((done) => {
        const replace = (): void => {
          this.prepare(node);
          nodes[i] = node;
          done();
        };
        node.restore(readerOf(backup), replace, 0);
      });
    });
    await Promise.all([...restored, this.sleep(6000)]);
    this.holds.remove('restoring');
    for (const [i, node] of nodes.entries()) if (!this.holds.has(`down ${i}`)) node.start();
    if (!isUnseen) return;
    for (let now = 0; now <= revision + 10; ) {
      now = (await this.#operator.put('filler', '').catch(() => null))?.header.revision ?? 0;
    }
    for (const name of PROCESSES) this.#heal(name);
  }

  async #backup(): Promise<Buffer> {
    // A member that lags may not have the programs' first keys yet.
    const { header } = await this.#operator.get('any');
    const from = this.cluster.nodes.find(({ member }) => member?.memberId === header.memberId);
    const chunks: Buffer[] = [];
    for await (const { blob } of this.#operator.maintenance.snapshot(`http://${from?.name}:2379`)) chunks.push(blob);
    return Buffer.concat(chunks);
  }

  #node(i: number): SimNode {
    return this.cluster.nodes[i] as SimNode;
  }

  /** Chooses the next member that is ready, or simply the next if none is. */
  #route(name: string): string {
    const next = [1, 2, 3].map((step) => (this.#lastRoute + step) % 3);
    const isReady = (i: number) => !['down', 'frozen', 'unready'].some((state) => this.holds.has(`${state} ${i}`));
    this.#lastRoute = next.find(isReady) ?? (next[0] as number);
    this.#routes.set(name, this.#lastRoute);
    return this.#node(this.#lastRoute).name;
  }

  protected override prepare(node: SimNode): void {
    node.disk.open(KEY_FILE, { create: true });
    node.disk.fsyncDir('/');
    super.prepare(node);
  }

  #cut(name: string): void {
    if (this.holds.add(`cut ${name}`)) this.#cutAt.set(name, this.now());
    for (const node of this.cluster.nodes) this.cluster.net.cut(node.name, name);
  }

  #heal(name: string): void {
    if (!this.holds.remove(`cut ${name}`)) return;
    this.#cutAt.delete(name);
    for (const node of this.cluster.nodes) this.cluster.net.heal(node.name, name);
  }
}
