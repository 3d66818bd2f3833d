import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { Rng } from '../../../../src/base/util/rng.js';
import { setImmediate as realImmediate } from '../../../../src/base/util/time/real-timers.js';
import { fractionOf, intOf } from '../../../../src/sim/user/virtual-random.js';
import { delayOf, IMMEDIATE_MS, VirtualTimer } from '../../../../src/sim/user/virtual-timers.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

const WALL_START = Date.UTC(2030, 0, 1);
/** Node runs all promise callbacks between two immediates, so one round of its loop can hold many virtual turns. */
const TURNS_PER_ROUND = 64;

/**
 * Runs code on virtual time, with seeded random numbers. It has the timers of keel/sim, but not its async hooks, which
 * tell processes apart and slow every promise. So nothing else may run in this thread during `drive`.
 */
export class EventLoop extends VirtualTime {
  readonly rng: Rng;

  constructor(seed: number) {
    super();
    this.rng = new Rng(seed);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.set(ms, resolve));
  }

  async drive<T>(main: () => Promise<T>): Promise<T> {
    const restores = this.#replaceGlobals();
    syncBuiltinESMExports();
    try {
      let isOver = false;
      // The last immediates must run, since src/kube/util/turn.ts would otherwise carry its state into the next run.
      const result = main().finally(() => this.sleep(10).then(() => (isOver = true)));
      const turn = (): void => {
        if (!isOver) this.step();
      };
      const round = (): void => {
        if (isOver) return;
        for (let i = 0; i < TURNS_PER_ROUND; i++) realImmediate(turn);
        realImmediate(round);
      };
      round();
      return await result;
    } finally {
      for (const restore of restores) restore();
      syncBuiltinESMExports();
    }
  }

  #replaceGlobals(): (() => void)[] {
    const { rng } = this;
    const clear = (timer?: VirtualTimer | null) => timer?.close();
    const hex = () => rng.u32().toString(16).padStart(8, '0');
    const randomUUID = () => `${hex()}-0000-4000-8000-0000${hex()}`;
    return [
      ...replace(globalThis, {
        setTimeout: (fire: () => void, ms: number) => new VirtualTimer(this, delayOf(ms), fire),
        setInterval: (fire: () => void, ms: number) => new VirtualTimer(this, delayOf(ms), fire, [], true),
        setImmediate: (fire: () => void) => new VirtualTimer(this, IMMEDIATE_MS, fire),
        clearTimeout: clear,
        clearInterval: clear,
        clearImmediate: clear,
      }),
      ...replace(Date, { now: () => WALL_START + Math.floor(this.now) }),
      ...replace(performance, { now: () => this.now }),
      ...replace(Math, { random: () => fractionOf(rng) }),
      ...replace(crypto, { randomUUID, randomInt: (first: number, second?: number) => intOf(rng, first, second) }),
      ...replace(crypto.webcrypto, { randomUUID }),
    ];
  }
}

/** @returns functions that put the former values back */
function replace(owner: object, values: Record<string, unknown>): (() => void)[] {
  return Object.entries(values).map(([name, value]) => {
    const before = Reflect.get(owner, name);
    Reflect.set(owner, name, value);
    return () => Reflect.set(owner, name, before);
  });
}
