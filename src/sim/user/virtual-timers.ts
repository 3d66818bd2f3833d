/** Node's timers on the virtual clock of a process. */
import { AsyncResource } from 'node:async_hooks';
import type { TimerOptions } from 'node:timers';
import type { TimerHandle, Timers } from '../../base/util/interfaces/env.js';

const TIMEOUT_MAX = 2 ** 31 - 1;
/** An immediate takes some time, so that a loop of them does not stop the clock. */
export const IMMEDIATE_MS = 0.1;

/** Node makes 1 ms of a delay that is out of range. */
export function delayOf(given: unknown): number {
  const ms = Math.trunc(Number(given));
  return ms >= 1 && ms <= TIMEOUT_MAX ? ms : 1;
}

/** The timers of each process whose number somebody has asked for. */
const numbered = new WeakMap<Timers, VirtualTimer[]>();
/** Those numbers lie above the numbers of real timers. */
const FIRST_NUMBER = 2 ** 40;

/** Stands for Node's Timeout and Immediate. */
export class VirtualTimer {
  readonly #timers: Timers;
  readonly #delayMs: number;
  readonly #fire: () => void;
  /** Null once the timer is cleared. */
  #handle: TimerHandle | null;
  #hasRef = true;
  #number: number | undefined;

  constructor(
    timers: Timers,
    delayMs: number,
    callback: (...args: never[]) => void,
    args: unknown[] = [],
    repeats = false,
  ) {
    if (typeof callback !== 'function') throw new TypeError('The "callback" argument must be of type function');
    this.#timers = timers;
    this.#delayMs = delayMs;
    // The callback sees the stores of the program's own AsyncLocalStorage.
    const resource = new AsyncResource('KeelSimTimer', { requireManualDestroy: true });
    this.#fire = () => {
      if (repeats) this.refresh();
      resource.runInAsyncScope(callback as () => void, this, ...args);
    };
    this.#handle = timers.set(delayMs, this.#fire);
  }

  /** Finds the timer that an argument of `clearTimeout` means. */
  static of(timers: Timers, given: unknown): VirtualTimer | undefined {
    if (typeof given === 'object') return given instanceof VirtualTimer ? given : undefined;
    return numbered.get(timers)?.[Number(given) - FIRST_NUMBER];
  }

  refresh(): this {
    if (this.#handle === null) return this;
    this.#timers.clear(this.#handle);
    this.#handle = this.#timers.set(this.#delayMs, this.#fire);
    return this;
  }

  close(): this {
    if (this.#handle !== null) this.#timers.clear(this.#handle);
    this.#handle = null;
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    const all = numbered.get(this.#timers) ?? [];
    numbered.set(this.#timers, all);
    this.#number ??= FIRST_NUMBER + all.push(this) - 1;
    return this.#number;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** `setTimeout` of node:timers/promises. */
export function wait<T>(
  timers: Timers,
  delayMs: number,
  value?: T,
  { signal }: TimerOptions = {},
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const handle = timers.set(delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    const abort = (): void => {
      timers.clear(handle);
      const error = new Error('The operation was aborted', { cause: signal?.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    if (signal?.aborted) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

/** `setInterval` of node:timers/promises. The ticks that a slow loop has missed come at once. */
export async function* ticks<T>(
  timers: Timers,
  everyMs: number,
  value?: T,
  options?: TimerOptions,
): AsyncGenerator<T | undefined> {
  const due: Promise<unknown>[] = [];
  let isOver = false;
  const plan = (): void => {
    const tick = wait(timers, everyMs, null, options);
    due.push(tick);
    // The loop below reports an abort.
    tick.then(
      () => isOver || plan(),
      () => {},
    );
  };
  plan();
  try {
    for (;;) {
      await due.shift();
      yield value;
    }
  } finally {
    isOver = true;
  }
}

/** `AbortSignal.timeout`. */
export function timeoutSignal(timers: Timers, delayMs: number): AbortSignal {
  const controller = new AbortController();
  const abort = () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  void new VirtualTimer(timers, delayMs, abort);
  return controller.signal;
}
