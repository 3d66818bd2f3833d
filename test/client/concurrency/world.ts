/** Real clients and one real member on the simulator, so that a test can wait for leases and timeouts at no cost. */
import { getEventListeners } from 'node:events';
import { setImmediate as settled } from 'node:timers/promises';
import type { Env } from '../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../src/base/util/rng.js';
import type { HeldLock, KeelError } from '../../../src/client/index.js';
import { KeelClient, Mutex, Session } from '../../../src/client/index.js';
import { SimCluster } from '../../../src/sim/env/cluster.js';
import type { SimTimer } from '../../../src/sim/env/engine.js';
import { Incarnation } from '../../../src/sim/env/engine.js';
import { SimDialer } from '../../../src/sim/rpc/dialer.js';
import { serveClients } from '../../../src/sim/rpc/service.js';
import { readerOf } from '../../../src/sim/selftest/scenarios/restored.js';
import { Line } from './line.js';

/** A test that has not ended after this much virtual time waits for something that never happens. */
const TEST_MS_MAX = 60_000;

/** A process with a client. */
export interface Program {
  readonly client: KeelClient;
  readonly line: Line;
  /** Moves its clock on while no timer runs and no answer is read, as a function does that keeps the process busy. */
  block(ms: number): void;
  /** Counts its pending timers, each of which would keep a real process alive. */
  timers(): number;
}

export class World {
  readonly #cluster = new SimCluster({ seed: 1, size: 1, driftPpm: 0, surpriseOrder: false });
  #programs = 0;
  #hasClientRun = false;
  #crash: Error | null = null;
  /** A client without faults, with which a test looks at the store and changes it. */
  readonly other: KeelClient;

  constructor() {
    const node = this.#cluster.node('m1');
    node.onFailure = (err) => (this.#crash ??= err);
    node.serveClients((member, env) => serveClients(member, env, 'm1:2379', ''));
    node.start();
    this.#cluster.run(TEST_MS_MAX, () => node.ready);
    this.other = this.program().client;
  }

  /** Virtual milliseconds. */
  get now(): number {
    return this.#cluster.engine.now / 1000;
  }

  /** The default is long enough for all calls and watches to come to rest. */
  sleep(ms = 200): Promise<void> {
    return new Promise((resolve) =>
      this.#cluster.engine.schedule(ms * 1000, () => {
        this.#hasClientRun = true;
        resolve();
      }),
    );
  }

  program(rng = new Rng(1)): Program {
    const { engine, net } = this.#cluster;
    const life = new Incarnation(engine, (err) => (this.#crash ??= err));
    const run = life.run.bind(life);
    life.run = (fn) => {
      this.#hasClientRun = true;
      run(fn);
    };
    const timers: Env['timers'] = {
      set: (delayMs, fn) => life.schedule(delayMs * 1000, fn),
      clear: (handle) => handle && engine.cancel(handle as SimTimer),
      defer: (fn) => life.schedule(0, fn),
    };
    let blockedMs = 0;
    const now = () => this.now + blockedMs;
    const line = new Line(new SimDialer(net.attach(`c${++this.#programs}`, life), timers));
    const env = { clock: { now, wall: now }, timers, rng };
    const client = new KeelClient({ endpoints: 'http://m1:2379', dialer: line, env });
    return { client, line, block: (ms) => (blockedMs += ms), timers: () => engine.waiting(life) };
  }

  /** Starts a program and opens a session. The calls of its line are counted from then on. */
  async session(ttl = 60): Promise<Program & { readonly session: Session }> {
    const program = this.program();
    const session = await Session.open(program.client, { ttl });
    program.line.takeCalls();
    return { ...program, session };
  }

  /** Returns the values of the keys in the queue of a lock, the oldest first. */
  async queue(name: string): Promise<string[]> {
    const { kvs } = await this.other.get(`${name}/`, { prefix: true, sortTarget: 'create', sortOrder: 'ascend' });
    return kvs.map(({ value }) => `${value}`);
  }

  async compact(): Promise<void> {
    await this.other.put('filler', '');
    await this.other.compact((await this.other.put('filler', '')).header.revision);
  }

  async backup(): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for await (const { blob } of this.other.maintenance.snapshot()) chunks.push(blob);
    return Buffer.concat(chunks);
  }

  /** Takes the store back to a backup, or else to its first revision. */
  async restore(backup?: Buffer): Promise<void> {
    const node = this.#cluster.node('m1');
    node.crash('process');
    node.disk.removeTree('/m1');
    if (backup !== undefined) {
      let isRestored = false;
      node.restore(readerOf(backup), () => (isRestored = true));
      while (!isRestored) await this.sleep();
    }
    node.start();
    while (!node.ready) await this.sleep();
  }

  /** Advances virtual time until the promise settles. Promises settle after each event of a client. */
  async drive(promise: Promise<void>): Promise<void> {
    let isOver = false;
    void promise.catch(() => {}).then(() => (isOver = true));
    for (await settled(); !isOver; await settled()) {
      if (this.#crash !== null) throw this.#crash;
      if (this.now >= TEST_MS_MAX) throw new Error('the test still waits after a virtual minute');
      this.#hasClientRun = false;
      this.#cluster.engine.run(TEST_MS_MAX * 1000, () => this.#hasClientRun);
    }
    return promise;
  }
}

/** Makes the function of a test that runs in a world of its own. The arguments of `test.each` follow the world. */
export function simulated<Row extends unknown[]>(story: (world: World, ...row: Row) => Promise<void>) {
  return (...row: Row): Promise<void> => {
    const world = new World();
    return world.drive(story(world, ...row));
  };
}

/** Starts a program with a Mutex of the lock `a`. */
export async function contender(world: World) {
  const program = await world.session();
  return { ...program, mutex: new Mutex(program.session, 'a') };
}

/** Takes the lock `a` with the client that has no faults. */
export async function heldByOther({ other }: World): Promise<Mutex> {
  const mutex = new Mutex(await Session.open(other), 'a');
  await mutex.lock();
  return mutex;
}

/** Follows a call that may still wait. Its state is 'waits', 'resolved', or the code of its error. */
export function track(promise: Promise<unknown>): { readonly state: string } {
  const call = { state: 'waits' };
  promise.then(
    () => (call.state = 'resolved'),
    (err) => (call.state = err.code),
  );
  return call;
}

/** Resolves to the error of a call that must fail. */
export function errorOf(promise: Promise<unknown>): Promise<KeelError> {
  return promise.then(
    () => Promise.reject(new Error('the call succeeded')),
    (err) => err,
  );
}

export function listenersOf(signal: AbortSignal): number {
  return getEventListeners(signal, 'abort').length;
}

/** Starts a call whose function holds its lock until `release`. `lock` is set once the function has begun. */
export function holding(call: (work: (lock: HeldLock) => Promise<void>) => Promise<void>) {
  const holder = { lock: undefined as HeldLock | undefined, release: () => {} };
  const work = (lock: HeldLock) => new Promise<void>((release) => Object.assign(holder, { lock, release }));
  return Object.assign(holder, { call: track(call(work)) });
}
