/** Notes the real timers, child processes, workers and native calls of simulated code. Virtual time waits for none of them. */
import asyncHooks, { AsyncResource, createHook, executionAsyncResource } from 'node:async_hooks';
import { ChildProcess } from 'node:child_process';
import type { EventEmitter } from 'node:events';
import { MessagePort, Worker } from 'node:worker_threads';
import type { Virtual } from './divert.js';
import { beforeEvents, divert, noting, restores } from './divert.js';
import type { RealWait } from './real-waits.js';
import { adoptLocalLookUp, adoptResource } from './real-work.js';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';
import { isCalledByNode, isCalledByVitest, isInNewPromise, userLine } from './user-line.js';

/** The types of Node's async resources for sockets, look-ups, child processes and threads. */
const REAL = /^(TCPCONNECT|TCPSERVER|UDP|PIPECONNECT|GETADDRINFO|PROCESS|WORKER)/;
const DIAL = /^(TCPCONNECT|PIPECONNECT|GETADDRINFO)/;
const LOOK_UP = /^(GETADDRINFO|GETNAMEINFO|QUERYWRAP)/;
/** A resource of any other type is an AsyncResource, or belongs to a native addon. */
const NODE_TYPES = new Set([...Object.keys(Reflect.get(asyncHooks, 'asyncWrapProviders')), 'Immediate', 'TickObject']);
/** The events with which a child process, its output or a worker reports a result. */
const RESULTS = ['exit', 'close', 'message', 'data', 'readable', 'end'];

/** No public property of a timer tells its delay, whether it is over, or whether it was cleared. */
type RealTimer = NodeJS.Timeout & { _idleTimeout: number; _destroyed: boolean; _onTimeout: unknown };

/** Maps a resource to the function that runs before its callback. */
const wakers = new WeakMap<object, () => void>();

let lastPromise: object | undefined;

const hook = createHook({
  init(_id, type, _trigger, resource) {
    if (type === 'PROMISE') lastPromise = resource;
    if (type === 'PROMISE' || resource instanceof AsyncResource) return;
    adoptResource(type, resource);
    const caller = currentProcess();
    if (caller === undefined) return;
    if (REAL.test(type)) caller.realIo.add(type);
    if (DIAL.test(type)) caller.dials++;
    if (type === 'Timeout') noteTimer(caller, resource as RealTimer);
    else if (type === 'GETADDRINFOREQWRAP' && Reflect.get(resource, 'hostname') === 'localhost')
      adoptLocalLookUp(caller, resource);
    else if ((LOOK_UP.test(type) || !NODE_TYPES.has(type)) && !isCalledByNode())
      wakers.set(resource, noteCallback(caller, 'native call'));
  },
  before: () => wakers.get(executionAsyncResource())?.(),
});

/** Each process notes its real I/O from now on. The hook slows every promise. */
export function watchRealIo(): void {
  hook.enable();
  restores.push(() => hook.disable());
  divert(Worker.prototype, { ...listening('worker'), postMessage: noting(notePost) });
  divert(ChildProcess.prototype, { ...listening('child process'), spawn: noting(noteChild) });
  // A pool of workers keeps the event loop alive through a port while that port has a task.
  divert(MessagePort.prototype, {
    ref: noting((caller, port: MessagePort) => {
      if (!isCalledByNode()) port.once('message', noteCallback(caller, 'worker'));
    }),
  });
}

function noteTimer(caller: SimProcess, timer: RealTimer): void {
  // Node sets timers of its own, for example while it connects a socket.
  if (isCalledByNode()) return;
  const isTest = caller.supervisor === null;
  if (isTest && !isInNewPromise()) return;
  const isRunning = () => timer.hasRef() && !timer._destroyed;
  // Vitest polls with timers that it has copied, and they belong to no handler of a service.
  if (isTest && isCalledByVitest()) {
    caller.pollTimers = [...caller.pollTimers.filter((runs) => runs()), isRunning];
    wakers.set(timer, () => (caller.hasSleptInRealTime = true));
    return;
  }
  let wasOverdue = false;
  caller.timers.set(timer._idleTimeout, () => (wasOverdue = isRunning()));
  const wait = caller.noteRealWait({
    kind: 'timer',
    line: userLine(),
    // A timer of the test may be a watchdog, which only a fault makes overdue.
    isPending: (hasFaults) => isRunning() && (!isTest || (wasOverdue && !hasFaults)),
    wasGivenUp: () => !isTest && wasOverdue && !timer._onTimeout,
  });
  wakers.set(timer, () => {
    if (!timer.hasRef()) return;
    caller.hasSleptInRealTime = true;
    caller.wake(wait);
  });
}

/** A callback that is set inside `new Promise` counts as awaited. Returns the function to call just before the callback. */
function noteCallback(caller: SimProcess, kind: RealWait['kind']): () => void {
  const isAwaited = isInNewPromise();
  const wait: RealWait = { kind, line: userLine(), isUndecided: true, isPending: () => isAwaited && wait.isUndecided! };
  caller.noteRealWait(wait);
  return () => {
    wait.isUndecided = false;
    caller.wake(wait);
  };
}

function noteListener(caller: SimProcess, kind: RealWait['kind'], source: EventEmitter, event: string): void {
  if (!RESULTS.includes(event)) return;
  const wake = noteCallback(caller, kind);
  const onEvent = (): void => {
    wake();
    if (caller.life.alive) beforeEvents(source, [event], onEvent);
  };
  beforeEvents(source, [event], onEvent);
  beforeEvents(source, ['error', kind === 'worker' ? 'exit' : 'close'], wake);
}

function listening(kind: RealWait['kind']): Record<string, Virtual> {
  const on = noting((caller, source, [event]) => noteListener(caller, kind, source, event));
  return { on, addListener: on };
}

/** A worker that was started before the run already has its listener. */
function notePost(caller: SimProcess, worker: Worker): void {
  if (worker.listenerCount('message') > 0) noteListener(caller, 'worker', worker, 'message');
}

function noteChild(caller: SimProcess, child: ChildProcess): void {
  // `promisify(exec)` creates its promise just before it spawns the child, so `isInNewPromise` cannot see that the child is awaited.
  // Node then sets the property `child` of that promise, which identifies it.
  const promise = lastPromise as { child?: ChildProcess } | undefined;
  const isPending = () => promise?.child === child && child.exitCode === null && child.signalCode === null;
  caller.noteRealWait({ kind: 'child process', line: userLine(), isPending });
  const { stdout } = child;
  stdout?.on('newListener', (event) => noteListener(caller, 'child process', stdout, event));
}
