/** Finds the real I/O of simulated code, and what of it a process waits for. Virtual time waits for none of it. */
import { createHook } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';
import { isKeel, stackLines, userLine } from './user-line.js';

/** The types of Node's async resources for files, sockets, look-ups, child processes and threads. */
const REAL = /^(FSREQ|TCP|UDP|PIPECONNECT|GETADDRINFO|HTTP|PROCESS|WORKER)/;
const TIMER_FRAME = /^node:(internal\/)?(timers|async_hooks|util)/;

const WAYS_OUT = {
  timer:
    'Its function was copied before the search, so look it up at each call, as in new Promise((resolve) => setTimeout(resolve, ms))',
  response: 'Replace that server with an object in memory',
};

/** No public property of a timer tells its delay, whether it is over, or whether it was cleared. */
type RealTimer = NodeJS.Timeout & { _idleTimeout: number; _destroyed: boolean; _onTimeout: unknown };

/** Says what the process still waits for in real time, if anything. Without faults, a wait that it has given up counts too. */
export function realWaitOf({ name, life, realWaits }: SimProcess, hasFaults: boolean): string | undefined {
  const wait = realWaits.find((candidate) => candidate.isPending() || (!hasFaults && candidate.wasGivenUp?.()));
  if (wait === undefined || !life.alive) return undefined;
  return (
    `${name} ${wait.isPending() ? 'still waits' : 'has waited in vain'} for a real ${wait.kind}, which it started at ${wait.line ?? 'an unknown line'}. ` +
    `Virtual time does not wait for that, so the code after it was not tested. ${WAYS_OUT[wait.kind]}. ` +
    'If the wait is harmless, set the option allowRealWaits'
  );
}

const hook = createHook({
  init(_id, type, _trigger, resource) {
    if (type === 'PROMISE') return;
    if (type === 'Timeout') noteTimer(resource as RealTimer);
    else if (REAL.test(type)) currentProcess()?.realIo.add(type);
  },
});

/** Each process notes its real I/O from now on. The hook slows every promise. @returns the function that removes it */
export function watchRealIo(): () => void {
  hook.enable();
  subscribe('undici:request:create', noteFetch);
  return () => {
    hook.disable();
    unsubscribe('undici:request:create', noteFetch);
  };
}

function noteTimer(timer: RealTimer): void {
  const caller = currentProcess();
  if (caller === undefined) return;
  const lines = stackLines();
  // Node sets timers of its own, for example while it connects a socket.
  if (lines.find((line) => !isKeel(line) && !TIMER_FRAME.test(line))?.startsWith('node:')) return;
  const isPending = () => timer.hasRef() && !timer._destroyed;
  let wasOverdue = false;
  caller.timers.set(timer._idleTimeout, () => (wasOverdue = isPending()));
  caller.realWaits.push({
    kind: 'timer',
    line: userLine(lines),
    isPending,
    wasGivenUp: () => wasOverdue && !timer._onTimeout,
  });
}

function noteResponse(isPending: () => boolean, wasGivenUp = () => false): void {
  currentProcess()?.realWaits.push({ kind: 'response', line: userLine(), isPending, wasGivenUp });
}

let isInGlobalFetch = false;

/** Covers a `fetch` that a module has copied, and the package undici. */
function noteFetch(message: unknown): void {
  const { request } = message as { request: { completed: boolean; aborted: boolean } };
  if (!isInGlobalFetch) noteResponse(() => !request.completed && !request.aborted);
}

/** A `fetch` whose result nobody takes, as for metrics, is no wait. A subclass of Promise sees each `await` as a call of `then`. */
export function watchedFetch(realFetch: () => unknown): Promise<unknown> {
  let isAwaited = false;
  let isSettled = false;
  let isAborted = false;
  class WatchedPromise<T> extends Promise<T> {
    // biome-ignore lint/suspicious/noThenProperty: this is a promise.
    override then<A, B>(...handlers: Parameters<Promise<T>['then']>): Promise<A | B> {
      isAwaited ||= typeof handlers[0] === 'function';
      return super.then(...handlers) as Promise<A | B>;
    }
  }
  noteResponse(
    () => isAwaited && !isSettled,
    () => isAwaited && isAborted,
  );
  isInGlobalFetch = true;
  try {
    const response = Promise.resolve(realFetch());
    response.catch((error) => (isAborted = /^(Abort|Timeout)Error$/.test(error?.name)));
    return WatchedPromise.resolve(response.finally(() => (isSettled = true)));
  } finally {
    isInGlobalFetch = false;
  }
}

export function noteHttpRequest(request: ClientRequest): void {
  noteResponse(
    () => !request.destroyed && request.listenerCount('response') > 0 && !Reflect.get(request, 'res')?.complete,
  );
}

/** The client of a database writes a query, and listens for data. The socket of an HTTP request has its own rule above. */
export function noteSocketWrite(socket: Socket): void {
  if (socket.listenerCount('data') === 0 || '_httpMessage' in socket) return;
  const { bytesRead } = socket;
  noteResponse(() => !socket.destroyed && socket.bytesRead === bytesRead);
}
