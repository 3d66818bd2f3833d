/** Gives the code of a run virtual time and seeded random numbers. Each replaced function asks whose call it is. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import nodeTimers from 'node:timers';
import promisedTimers from 'node:timers/promises';
import type { Rng } from '../../base/util/rng.js';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';
import { delayOf, IMMEDIATE_MS, ticks, timeoutSignal, VirtualTimer, wait } from './virtual-timers.js';

/** The virtual form of a function. `real` calls the replaced one with the same arguments. */
type Virtual = (caller: SimProcess, args: [never, never, never, ...unknown[]], real: () => unknown) => unknown;

const clear: Virtual = ({ timers }, [timer], real) => void (VirtualTimer.of(timers, timer)?.close() ?? real());

const TIMERS: Record<string, Virtual> = {
  setTimeout: ({ timers }, [callback, ms, ...args]) => new VirtualTimer(timers, delayOf(ms), callback, args),
  setInterval: ({ timers }, [callback, ms, ...args]) => new VirtualTimer(timers, delayOf(ms), callback, args, true),
  setImmediate: ({ timers }, [callback, ...args]) => new VirtualTimer(timers, IMMEDIATE_MS, callback, args),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
};

const PROMISED_TIMERS: Record<string, Virtual> = {
  setTimeout: ({ timers }, [ms, value, options]) => wait(timers, delayOf(ms), value, options),
  setInterval: ({ timers }, [ms, value, options]) => ticks(timers, delayOf(ms), value, options),
  setImmediate: ({ timers }, [value, options]) => wait(timers, IMMEDIATE_MS, value, options),
};

const SCHEDULER: Record<string, Virtual> = {
  wait: ({ timers }, [ms, options]) => wait(timers, delayOf(ms), undefined, options),
  yield: ({ timers }) => wait(timers, IMMEDIATE_MS),
};

/** An error that nobody catches fails its run. A listener could not keep it from the test runner, which would end the search. */
const emit: Virtual = (caller, [event, error], real) => {
  if (event !== 'unhandledRejection' && event !== 'uncaughtException') return real();
  caller.fail(error);
  return true;
};

let users = 0;
const restores: (() => void)[] = [];

/** Replaces the globals while `work` runs. Several calls may overlap, and the last one that ends restores them. */
export async function withVirtualGlobals<T>(work: () => Promise<T>): Promise<T> {
  try {
    if (users++ === 0) install();
    return await work();
  } finally {
    if (--users === 0) {
      for (const restore of restores.splice(0).reverse()) restore();
      syncBuiltinESMExports();
    }
  }
}

function install(): void {
  divert(globalThis, TIMERS);
  divert(nodeTimers, TIMERS);
  divert(promisedTimers, PROMISED_TIMERS);
  divert(promisedTimers.scheduler, SCHEDULER);
  divert(AbortSignal, { timeout: ({ timers }, [ms]) => timeoutSignal(timers, delayOf(ms)) });
  divert(performance, { now: ({ clock }) => clock.now() });
  divert(Math, { random: ({ rng }) => (rng.u32() * 2 ** 21 + (rng.u32() >>> 11)) / 2 ** 53 });
  for (const owner of [crypto, crypto.webcrypto]) divert(owner, { randomUUID: ({ rng }) => uuidOf(rng) });
  divert(process, { emit });
  divert(Date, { now: ({ clock }) => clock.wall() });
  const virtualDate = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [real.now()] : args, target),
    apply: (Real) => new Real(Real.now()).toString(),
  });
  replace(Date.prototype, 'constructor', virtualDate);
  replace(globalThis, 'Date', virtualDate);
  syncBuiltinESMExports();
}

function divert(owner: object, virtuals: Record<string, Virtual>): void {
  for (const [name, virtual] of Object.entries(virtuals)) {
    const apply = (real: () => unknown, self: unknown, args: Parameters<Virtual>[1]): unknown => {
      const caller = currentProcess();
      const callReal = () => Reflect.apply(real, self, args);
      return caller === undefined ? callReal() : virtual(caller, args, callReal);
    };
    // A proxy keeps the function's properties, such as the one that util.promisify reads.
    replace(owner, name, new Proxy(Reflect.get(owner, name), { apply }));
  }
}

function replace(owner: object, name: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, {
    value,
    writable: true,
    configurable: true,
    enumerable: before?.enumerable ?? false,
  });
  restores.push(() => {
    // Fake timers that were installed on top will put our function back, which passes all calls from outside a run on.
    if (Reflect.get(owner, name) !== value) return;
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  });
}

function uuidOf(rng: Rng): string {
  const digit = (place: string): string => (place === 'y' ? rng.between(8, 11) : rng.below(16)).toString(16);
  return 'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replace(/[xy]/g, digit);
}
