import type { Env, TimerHandle, Timers } from '../../../../src/base/util/interfaces/env.js';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimLevelOptions } from '../../../../src/sim/env/store.js';
import { SimLevel } from '../../../../src/sim/env/store.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';
import { MemDisk } from './mem-disk.js';

/** A member's disk and stores in virtual time: the part of an environment that storage needs. */
export class SimWorld {
  readonly rng: Rng;
  readonly disk: MemDisk;
  readonly stores: SimLevel;
  readonly env: Env;
  readonly #time = new VirtualTime();
  /** Counts the crashes. */
  #epoch = 0;
  /** Events run by themselves in turns of the real event loop: for tests written with promises. */
  readonly #auto: boolean;
  #turn = false;

  constructor(seed: number, options: Partial<SimLevelOptions> = {}, auto = false) {
    this.rng = new Rng(seed);
    this.#auto = auto;
    this.disk = new MemDisk(this.rng.split('disk'), (fn) => void this.#inProcess(100, fn));
    const rng = this.rng.split('store');
    this.stores = new SimLevel({ schedule: (us, fn) => this.#at(us, fn), rng, disk: this.disk, options });
    const timers: Timers = {
      set: (ms, fn) => this.#inProcess(ms * 1000, fn),
      clear: this.#time.clear,
      defer: (fn) => void this.#inProcess(0, fn),
    };
    const unused = {} as never;
    this.env = {
      clock: this.#time.clock,
      timers,
      rng: this.rng.split('env'),
      disk: this.disk,
      stores: this.stores,
      net: unused,
      crypto: unused,
      packer: undefined as never,
      openObjects: () => unused,
      log: nullLogger,
      fatal: (err) => {
        throw err;
      },
    };
  }

  /** The time in microseconds. */
  get now(): number {
    return this.#time.nowUs;
  }

  #at(us: number, fn: () => void): TimerHandle {
    if (this.#auto) this.#kick();
    return this.#time.schedule(us, fn);
  }

  /** Schedules a call that dies with the process. The store's own events look after themselves. */
  #inProcess(us: number, fn: () => void): TimerHandle {
    const epoch = this.#epoch;
    return this.#at(us, () => {
      if (epoch === this.#epoch) fn();
    });
  }

  #kick(): void {
    if (this.#turn) return;
    this.#turn = true;
    setImmediate(() => {
      this.#turn = false;
      if (this.step()) this.#kick();
    });
  }

  /** Runs the next event. @returns false if there is none */
  step(): boolean {
    return this.#time.step();
  }

  /** Runs events for so many microseconds of virtual time. */
  runFor(us: number): void {
    this.#time.advance(us / 1000);
  }

  /** Runs until `done` gives something. */
  until<T>(done: () => T | undefined, steps = 100_000): T {
    for (let i = 0; i < steps; i++) {
      const result = done();
      if (result !== undefined) return result;
      if (!this.step()) throw new Error('nothing is left to happen');
    }
    throw new Error('too many steps');
  }

  /** Calls something with a callback and runs until it has called back. */
  wait<T>(call: (cb: (err: Error | null, value?: T | null) => void) => void): T {
    let outcome: { err: Error | null; value: T } | undefined;
    call((err, value) => {
      outcome = { err, value: value as T };
    });
    const { err, value } = this.until(() => outcome);
    if (err !== null) throw err;
    return value;
  }

  /** Power cut. */
  crash(): void {
    this.#epoch++;
    this.stores.crash();
    this.disk.crash();
  }

  kill(): void {
    this.#epoch++;
    this.stores.kill();
  }
}
