import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock, Net, Timers } from '../../base/util/interfaces/env.js';
import type { Rng } from '../../base/util/rng.js';
import type { NewClientMessage } from '../../client/calls/diagnostics.js';
import { newClient } from '../../client/calls/diagnostics.js';
import type { Incarnation } from '../env/engine.js';
import { WALL_START } from '../env/objects.js';
import type { ClientStage } from '../stage/client-stage.js';

/** Code takes no virtual time, so a loop that waits for the clock without an `await` would never end. */
const CLOCK_READS_MAX = 1_000_000;

const context = new AsyncLocalStorage<SimProcess>();

/** @returns the simulated process whose code is running, or undefined for code outside of all runs */
export function currentProcess(): SimProcess | undefined {
  return context.getStore();
}

// The subscription stays after the runs, since real I/O can wake their code later.
newClient.subscribe((message) => currentProcess()?.adopt(message as NewClientMessage));

/** A process from its start to its crash, or the test's own code. */
export class SimProcess {
  readonly name: string;
  /** Its name on the network, which no other start has. */
  readonly host: string;
  readonly life: Incarnation;
  readonly timers: Timers;
  readonly rng: Rng;
  readonly clock: Clock = { now: () => this.#readClock(), wall: () => WALL_START + Math.floor(this.#readClock()) };
  net: Net;
  /** Starts its function again. It is null once that function has ended, and for the test's own code. */
  restart: (() => void) | null = null;
  readonly #stage: ClientStage;
  #clockReads = 0;

  constructor(stage: ClientStage, name: string, host: string) {
    this.#stage = stage;
    this.name = name;
    this.host = host;
    this.rng = stage.cluster.rng.split(host);
    const { life, timers, net } = stage.addHost(host, (event) => {
      this.#clockReads = 0;
      this.enter(event);
    });
    this.life = life;
    this.timers = timers;
    this.net = net;
  }

  /** Runs a function at once, as code of this process. */
  enter<T>(code: () => T): T {
    return context.run(this, code);
  }

  /** Runs a function in this process, in a turn of its own. */
  start<T>(main: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => this.timers.defer(() => resolve(main())));
  }

  /** Fails the run, unless the process has crashed. */
  fail(error: unknown): void {
    if (this.life.alive) this.#stage.fail(error);
  }

  /** Connects a client that this process is making to the simulated cluster, whatever its options say. */
  adopt(message: NewClientMessage): void {
    message.overrides = {
      endpoints: this.#stage.endpoints,
      dialer: this.#stage.dialer(this.name, this.net, this.timers),
      env: { clock: this.clock, timers: this.timers, rng: this.rng.split(this.rng.u32()) },
    };
  }

  /** Each call of a client reads the clock of the process that has made the client. */
  #readClock(): number {
    const caller = currentProcess();
    if (caller !== undefined && !this.life.alive) {
      const maker = caller.#stage === this.#stage ? `${this.name} made before its crash` : 'an earlier run has made';
      caller.fail(
        new Error(
          `${caller.name} uses a client that ${maker}. Make each client inside of its process, and keep it in no global`,
        ),
      );
    }
    if (++this.#clockReads > CLOCK_READS_MAX) {
      throw new Error(
        `${this.name} waits for the clock in a busy loop, but virtual time passes only while code awaits a timer or a call`,
      );
    }
    return this.#stage.now();
  }
}
