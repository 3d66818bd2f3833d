import { Rng } from '../../../src/base/util/rng.js';
import type { KeelClient, KeelError } from '../../../src/client/index.js';
import type { Actor, Stage } from './stage.js';
import { PASSWORD, PROCESSES, Violation } from './stage.js';

/** Time after the last fault within which everything must be right again. */
const SETTLE_MS = 90_000;
/** The gRPC codes that a fault may cause: DEADLINE_EXCEEDED and UNAVAILABLE. */
const OUTAGE_CODES = [4, 14];

/**
 * A user's program. It prepares its keys and starts its tasks before the faults begin.
 * @returns the checks for the time after the faults
 */
export type Program = (run: Run) => Promise<() => Promise<void>>;

/** One run of programs on a stage: the processes, their tasks, and the first promise that was broken. */
export class Run {
  readonly stage: Stage;
  readonly hasUser: boolean;
  readonly actors: readonly Actor[];
  /** The client of the checks, which only the faults of the members reach. */
  readonly admin: KeelClient;
  /** How often each kind of task succeeded. */
  readonly counts: Record<string, number> = {};
  /** The last error of each kind of task. */
  readonly errors: Record<string, unknown> = {};
  /** The warnings of all processes about names that collide. */
  readonly collisions: string[] = [];
  violation: Violation | null = null;
  readonly #rng: Rng;
  readonly #clients: KeelClient[] = [];
  #running = 0;
  #isLoaded = true;
  /** What the closing of the clients does to tasks and listeners is not judged. */
  #isOver = false;

  constructor(stage: Stage, seed: number, hasUser: boolean) {
    this.stage = stage;
    this.hasUser = hasUser;
    this.#rng = new Rng(seed);
    this.admin = this.actor('admin', 'root').client;
    this.actors = PROCESSES.map((name) => this.actor(name));
  }

  actor(name: string, user = 'app'): Actor {
    const actor = this.stage.actor(name, this.hasUser ? user : null);
    this.#clients.push(actor.client);
    return actor;
  }

  /** Whether the programs should go on with their tasks. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** Runs the programs while the faults last, and then their checks. */
  async perform(programs: readonly Program[], faults: () => Promise<void>): Promise<void> {
    const { emitWarning } = process;
    // A listener could not keep Node from printing them.
    process.emitWarning = ((text: string, options?: NodeJS.EmitWarningOptions) => {
      if (options?.code === 'WARN_NAME_COLLISION') this.collisions.push(text);
      else emitWarning(text, options);
    }) as typeof emitWarning;
    try {
      await this.insist(() => this.admin.get('ready'));
      if (this.hasUser) await this.#enableAuth();
      const checks = [];
      for (const program of programs) checks.push(await program(this));
      await faults();
      this.#isLoaded = false;
      await this.eventually('C1', () => this.#running === 0 || `${this.#running} tasks have not ended`);
      // A call or two may time out before a client has got a new token.
      await this.eventually('C2', () => this.admin.get('ready').then(() => true as const));
      for (const check of checks) if (this.violation === null) await check();
    } finally {
      this.#isLoaded = false;
      this.#isOver = true;
      process.emitWarning = emitWarning;
      await Promise.all(this.#clients.map((client) => client.close()));
    }
  }

  check(promise: string, holds: boolean, problem: () => string): void {
    if (holds || this.#isOver) return;
    this.violation ??= new Violation(
      promise,
      `at ${(this.stage.now() / 1000).toFixed(1)} s ${problem()}`,
      this.stage.now(),
    );
  }

  /** @param look returns true, or what is still wrong */
  async eventually(promise: string, look: () => true | string | Promise<true | string>): Promise<void> {
    for (const until = this.stage.now() + SETTLE_MS; this.violation === null; await this.stage.sleep(250)) {
      const seen = await (async () => look())().catch((err) => `${err}`);
      if (seen === true) return;
      this.check(promise, this.stage.now() < until, () => `${seen}, long after the faults`);
    }
  }

  /** Repeats a call that can be repeated until it succeeds. */
  async insist<T>(call: () => Promise<T>): Promise<T> {
    for (const until = this.stage.now() + SETTLE_MS; ; await this.stage.sleep(250)) {
      try {
        return await call();
      } catch (err) {
        if (this.stage.now() > until) throw err;
      }
    }
  }

  /**
   * Repeats a task in each process while the faults last.
   * @param expected codes with which it may fail, besides those of an outage
   */
  repeat(name: string, expected: readonly string[], task: (actor: Actor, rng: Rng) => Promise<unknown>): void {
    for (const actor of this.actors) {
      const rng = this.#rng.split(`${name} ${actor.name} ${this.#running++}`);
      const loop = async () => {
        while (this.#isLoaded && this.violation === null) {
          await this.attempt(name, actor, expected, task(actor, rng));
          await actor.sleep(rng.between(100, 1500));
        }
        this.#running--;
      };
      void loop();
    }
  }

  /** Counts a task's success, or judges its error. @returns whether it succeeded */
  async attempt(name: string, actor: Actor, expected: readonly string[], task: Promise<unknown>): Promise<boolean> {
    try {
      await task;
      this.counts[name] = (this.counts[name] ?? 0) + 1;
      return true;
    } catch (err) {
      this.errors[name] = err;
      this.#judge(`${name} in ${actor.name}`, expected, err as KeelError);
      return false;
    }
  }

  #judge(task: string, expected: readonly string[], err: KeelError): void {
    this.check('E1', err instanceof this.stage.api.KeelError, () => `${task} threw ${err?.stack}`);
    // A real etcd passes some errors of its own through with any code.
    const isExpected = !this.stage.isSimulated || expected.includes(err.code) || OUTAGE_CODES.includes(err.grpcCode);
    this.check(/AUTH|USER/.test(err.code) ? 'C2' : 'E1', isExpected, () => `${task} failed with ${err.code}: ${err}`);
  }

  /** The user `app` may use the keys below `app/`. */
  async #enableAuth(): Promise<void> {
    const { auth } = this.admin;
    const steps: (() => Promise<unknown>)[] = [
      ...['root', 'app'].flatMap((name) => [
        () => auth.userAdd(name, PASSWORD),
        () => auth.roleAdd(name),
        () => auth.userGrantRole(name, name),
      ]),
      () => auth.roleGrantPermission('app', 'readwrite', 'app/', { prefix: true }),
      // Tokens then name an index of the log that a restored store has not reached.
      () => Promise.all(Array.from({ length: 30 }, () => this.admin.put('filler', ''))),
      () => auth.enable(),
      // A member that has not applied this yet ignores certificates, so the writes that it proposes are refused.
      () => this.stage.sleep(250),
    ];
    for (const step of steps) {
      await this.insist(() => step().catch((err) => (/_EXIST$/.test(err.code) ? null : Promise.reject(err))));
    }
  }
}
