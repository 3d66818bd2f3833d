import type { Net, Timers } from '../../base/util/interfaces/env.js';
import { setImmediate } from '../../base/util/time/real-timers.js';
import type { Dialer, KeelClient } from '../../client/index.js';
import type { ClusterOptions } from '../env/cluster.js';
import { SimCluster } from '../env/cluster.js';
import type { SimTimer } from '../env/engine.js';
import { Incarnation } from '../env/engine.js';
import type { SimNode } from '../env/node.js';
import { Recorder } from '../report/recorder.js';
import { SimDialer } from '../rpc/dialer.js';
import { serveClients } from '../rpc/service.js';
import { Holds } from './holds.js';

/** The client's transport drops a connection that is silent for its keepalive times. The simulated one has no pings. */
const KEEPALIVE_MS = 9000;
/** The real event loop gets a turn at least once in this much virtual time. */
const SLICE_US = 1_000_000;

/** The machine of one client process. */
export interface Host {
  readonly life: Incarnation;
  readonly timers: Timers;
  readonly net: Net;
}

/** Work in real time, during which virtual time stands still. */
interface RealWork {
  readonly isBusy: boolean;
  settle(): Promise<void>;
}

/**
 * Runs whole clients against a simulated cluster, for keel/sim and for the fault tests of the client's helpers. Clients are made
 * of promises, which the synchronous `keel sim` cannot wait for: here the promises settle after each event of a client.
 * Each method that makes a fault resolves when the fault is over.
 */
export class ClientStage {
  readonly cluster: SimCluster;
  readonly recorder: Recorder | null;
  protected readonly holds = new Holds();
  protected readonly lives = new Map<string, Incarnation>();
  /** The user of each host that logs in by certificate. */
  protected readonly certificates = new Map<string, string>();
  /** Each of these functions ends the wait of one fault. */
  readonly #faultEnds = new Set<() => void>();
  #isHealed = false;
  #hasClientRun = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(options: ClusterOptions, isRecorded: boolean) {
    this.cluster = new SimCluster(options);
    this.recorder = isRecorded ? new Recorder(this.cluster) : null;
    for (const node of this.cluster.nodes) this.prepare(node);
    this.cluster.startAll();
  }

  protected prepare(node: SimNode): void {
    node.onFailure = (err) => this.fail(err);
    const userOf = (remote: string) => this.certificates.get(remote) ?? '';
    node.serveClients((member, env) => serveClients(member, env, `${node.name}:2379`, userOf));
  }

  get endpoints(): string[] {
    return this.cluster.nodes.map(({ name }) => `http://${name}:2379`);
  }

  now(): number {
    return this.cluster.engine.now / 1000;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) =>
      this.cluster.engine.schedule(ms * 1000, () => {
        this.#hasClientRun = true;
        resolve();
      }),
    );
  }

  /** @param enter runs each event of the process */
  addHost(name: string, enter = (event: () => void) => event()): Host {
    const { engine, net } = this.cluster;
    const life = new Incarnation(engine, (err) => {
      if (life.alive) this.fail(err);
    });
    this.lives.set(name, life);
    const run = life.run.bind(life);
    life.run = (fn) => {
      this.#hasClientRun = true;
      enter(() => run(fn));
    };
    const timers: Timers = {
      set: (delayMs, fn) => life.schedule(delayMs * 1000, fn),
      clear: (handle) => engine.cancel(handle as SimTimer),
      defer: (fn) => life.schedule(0, fn),
    };
    return { life, timers, net: net.attach(name, life) };
  }

  /** @param lane the name under which the calls are recorded */
  dialer(lane: string, net: Net, timers: Timers, wrap = (plain: Dialer) => plain): Dialer {
    const dialer = wrap(new SimDialer(net, timers));
    return this.recorder?.dialer(lane, dialer) ?? dialer;
  }

  /** Ends `drive` with this error, unless it has one already. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#hasClientRun = true;
  }

  /**
   * Advances virtual time until the promise settles.
   * @param checkLimits is called before each turn, and throws if the run has taken too long
   * @throws the exception of a member or of a client's callback
   */
  async drive<T>(promise: Promise<T>, checkLimits: () => void, work?: RealWork): Promise<T> {
    const { engine } = this.cluster;
    let isOver = false;
    void promise.catch(() => {}).then(() => (isOver = true));
    for (;;) {
      await new Promise((settled) => setImmediate(settled));
      if (work?.isBusy) await work.settle();
      if (this.#failure !== null) throw this.#failure.error;
      if (isOver) return promise;
      checkLimits();
      this.#hasClientRun = false;
      engine.run(engine.now + SLICE_US, () => this.#hasClientRun);
    }
  }

  get isHealed(): boolean {
    return this.#isHealed;
  }

  /** Ends all faults now. */
  heal(): void {
    this.#isHealed = true;
    for (const end of this.#faultEnds) end();
  }

  /** Waits for the duration of a fault, or until `heal`. */
  lasting(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isHealed) return resolve();
      this.#faultEnds.add(resolve);
      void this.sleep(ms).then(resolve);
    });
  }

  /** Waits, and drops the silent connections as often as the client's keepalive would. */
  async silence(ms: number, drop: () => void): Promise<void> {
    let left = ms;
    for (; left > KEEPALIVE_MS && !this.#isHealed; left -= KEEPALIVE_MS) await this.lasting(KEEPALIVE_MS).then(drop);
    await this.lasting(left);
  }

  /** Crashes the members with these indexes. While their machines are being restored, it only keeps them from starting. */
  async takeDown(members: readonly number[], ms: number): Promise<void> {
    const { holds, cluster } = this;
    for (const i of members) {
      holds.add(`down ${i}`);
      if (!holds.has('restoring')) cluster.nodes[i]!.crash('process');
    }
    await this.lasting(ms);
    for (const i of members) if (holds.remove(`down ${i}`) && !holds.has('restoring')) cluster.nodes[i]!.start();
  }

  /** Cuts a member or a client's host off from the members while a task runs. */
  async isolate(host: string, task: () => Promise<unknown>): Promise<void> {
    const { net, nodes } = this.cluster;
    const links = nodes.flatMap(({ name }) => (name === host ? [] : [[host, name] as const, [name, host] as const]));
    for (const [from, to] of links) if (this.holds.add(`link ${from}>${to}`)) net.cut(from, to);
    await task();
    for (const [from, to] of links) if (this.holds.remove(`link ${from}>${to}`)) net.heal(from, to);
  }

  reset(host: string): void {
    for (const node of this.cluster.nodes) this.cluster.net.breakConns(host, node.name);
  }

  /** Whoever awaits this goes on before the timers and answers that the pause has held back. */
  async pause(host: string, ms: number): Promise<void> {
    this.holds.add(`paused ${host}`);
    this.lives.get(host)!.pause();
    await this.lasting(ms);
    if (this.holds.remove(`paused ${host}`)) this.resume(host);
  }

  protected resume(host: string): void {
    this.lives.get(host)!.resumeInTurns();
  }

  /** Compacts the whole history. @returns false if another fault has prevented that, or if there was none */
  async compactThrough(client: KeelClient): Promise<boolean> {
    try {
      await client.compact((await client.get('any')).header.revision);
      return true;
    } catch {
      return false;
    }
  }
}
