/** Gives the code of a run virtual time and seeded random numbers. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import nodeTimers from 'node:timers';
import promisedTimers from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import type { Virtual } from './divert.js';
import { divert, replace, restores } from './divert.js';
import { watchClients } from './handlers.js';
import { watchRealIo } from './real-io.js';
import { watchRealRequests } from './real-requests.js';
import { divertRealWork } from './real-work.js';
import type { SimProcess } from './sim-process.js';
import { exitCodeHook, ProcessExit } from './sim-process.js';
import { fill, fractionOf, intOf, uuidOf } from './virtual-random.js';
import { delayOf, IMMEDIATE_MS, ticks, timeoutSignal, VirtualTimer, wait } from './virtual-timers.js';

const clear: Virtual = ({ waits }, [timer], real) => void (VirtualTimer.of(waits, timer)?.close() ?? real());

const TIMERS: Record<string, Virtual> = {
  setTimeout: ({ waits }, [callback, ms, ...args]) => new VirtualTimer(waits, delayOf(ms), callback, args),
  setInterval: ({ waits }, [callback, ms, ...args]) => new VirtualTimer(waits, delayOf(ms), callback, args, true),
  setImmediate: ({ waits }, [callback, ...args]) => new VirtualTimer(waits, IMMEDIATE_MS, callback, args),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
};

const PROMISED_TIMERS: Record<string, Virtual> = {
  setTimeout: ({ waits }, [ms, value, options]) => wait(waits, delayOf(ms), value, options),
  setInterval: ({ waits }, [ms, value, options]) => ticks(waits, delayOf(ms), value, options),
  setImmediate: ({ waits }, [value, options]) => wait(waits, IMMEDIATE_MS, value, options),
};

const SCHEDULER: Record<string, Virtual> = {
  wait: ({ waits }, [ms, options]) => wait(waits, delayOf(ms), undefined, options),
  yield: ({ waits }) => wait(waits, IMMEDIATE_MS),
};

/**
 * Makes a seeded replacement for a random function of node:crypto. If the caller passes a callback, the result goes to that callback.
 * @param sync Node's synchronous function, which is called first so that invalid arguments throw Node's own errors
 * @param draw returns the seeded result, which replaces the result of `sync`
 */
function random(
  sync: (...args: never[]) => unknown,
  draw: (caller: SimProcess, args: Parameters<Virtual>[1], realResult: never) => unknown,
): Virtual {
  return (caller, args) => {
    const callback = typeof args.at(-1) === 'function' ? (args.pop() as () => void) : undefined;
    const result = draw(caller, args, Reflect.apply(sync, crypto, args) as never);
    if (callback === undefined) return result;
    return void new VirtualTimer(caller.timers, IMMEDIATE_MS, callback, [null, result]);
  };
}

const randomFill = random(crypto.randomFillSync, ({ cryptoRng }, [target, offset, size]) =>
  fill(cryptoRng, target, offset, size),
);
const randomUUID: Virtual = ({ rng }) => uuidOf(rng);

const CRYPTO: Record<string, Virtual> = {
  randomBytes: random(crypto.randomBytes, ({ cryptoRng }, _, bytes) => fill(cryptoRng, bytes)),
  randomInt: random(crypto.randomInt, ({ cryptoRng }, [first, second]) => intOf(cryptoRng, first, second)),
  randomFill,
  randomFillSync: randomFill,
  randomUUID,
  randomUUIDv7({ clock, cryptoRng }) {
    const time = clock.wall().toString(16).padStart(12, '0');
    return `${time.slice(0, 8)}-${time.slice(8)}-7${uuidOf(cryptoRng).slice(15)}`;
  },
};

const nanosOf = ({ clock }: SimProcess): number => Math.round(clock.now() * 1000) * 1000;

const PROCESS: Record<string, Virtual> = {
  hrtime(caller, [since]) {
    const [seconds, nanos] = (since as [number, number] | undefined) ?? [0, 0];
    const elapsed = nanosOf(caller) - seconds * 1e9 - nanos;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  },
  uptime: ({ clock }) => clock.now() / 1000,
  exit: (caller, [status]) => caller.exit(status),
};

/** Before Node 24, an error in a microtask has lost its process when it reaches `emit`. */
const microtask: Virtual = (caller, [callback]: unknown[], real) => {
  if (typeof callback !== 'function') return real();
  return void Promise.resolve().then(() => {
    try {
      callback();
    } catch (error) {
      caller.fail(error);
    }
  });
};

/** An error that nobody catches fails its run. A listener could not keep it from the test runner, which would end the search. */
const emit: Virtual = (caller, [event, error], real) => {
  if (event !== 'unhandledRejection' && event !== 'uncaughtException') return real();
  caller.fail(error);
  return true;
};

let users = 0;
let exitGuard: 'unneeded' | 'needed' | 'installed' = 'unneeded';

/** Real I/O can wake a process after its search, and its `process.exit` must not end the test runner then. */
export function guardLateExits(): void {
  if (exitGuard === 'unneeded') exitGuard = 'needed';
}

function installExitGuard(): void {
  exitGuard = 'installed';
  divert(process, { exit: (caller, [status], real) => (caller.supervisor ? caller.exit(status) : real()) });
  divert(runInThisContext('process'), {
    emit: (_caller, [, error]: unknown[], real) => error instanceof ProcessExit || real(),
  });
  // These two functions stay.
  restores.length = 0;
}

/** Replaces the globals while `work` runs. Several calls may overlap, and the last one that ends restores them. */
export async function withVirtualGlobals<T>(work: () => Promise<T>): Promise<T> {
  try {
    if (users++ === 0) install();
    return await work();
  } finally {
    if (--users === 0) {
      for (const restore of restores.splice(0).reverse()) restore();
      if (exitGuard === 'needed') installExitGuard();
      syncBuiltinESMExports();
    }
  }
}

function install(): void {
  exitCodeHook.enable();
  restores.push(() => exitCodeHook.disable());
  watchRealIo();
  watchRealRequests();
  watchClients();
  divertRealWork();
  divert(globalThis, { ...TIMERS, queueMicrotask: microtask });
  divert(nodeTimers, TIMERS);
  divert(promisedTimers, PROMISED_TIMERS);
  divert(promisedTimers.scheduler, SCHEDULER);
  divert(AbortSignal, { timeout: ({ waits }, [ms]) => timeoutSignal(waits, delayOf(ms)) });
  divert(performance, { now: ({ clock }) => clock.now() });
  divert(Math, { random: ({ rng }) => fractionOf(rng) });
  divert(crypto, CRYPTO);
  divert(crypto.webcrypto, {
    randomUUID,
    getRandomValues: ({ cryptoRng }, _, real) => fill(cryptoRng, real() as never),
  });
  divert(process.hrtime, { bigint: (caller) => BigInt(nanosOf(caller)) });
  divert(process, PROCESS);
  // Jest gives its tests a copy of `process`, but Node reports errors to the original.
  divert(runInThisContext('process'), { emit });
  divertTemporal();
  divert(Date, { now: ({ clock }) => clock.wall() });
  const virtualDate = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [real.now()] : args, target),
    apply: (Real) => new Real(Real.now()).toString(),
  });
  replace(Date.prototype, 'constructor', virtualDate);
  replace(globalThis, 'Date', virtualDate);
  syncBuiltinESMExports();
}

function divertTemporal(): void {
  const temporal = Reflect.get(globalThis, 'Temporal');
  if (temporal === undefined) return;
  const instant = ({ clock }: SimProcess) => temporal.Instant.fromEpochMilliseconds(clock.wall());
  const zoned = (caller: SimProcess, [zone = temporal.Now.timeZoneId()]: unknown[]) =>
    instant(caller).toZonedDateTimeISO(zone);
  divert(temporal.Now, {
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (caller, args) => zoned(caller, args).toPlainDateTime(),
    plainDateISO: (caller, args) => zoned(caller, args).toPlainDate(),
    plainTimeISO: (caller, args) => zoned(caller, args).toPlainTime(),
  });
}
