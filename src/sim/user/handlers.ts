/** Calls that enter a service from outside, through an exposed function or through the service's client. They run as code of that service. */
import { inspect, types } from 'node:util';
import { madeClient } from '../../client/calls/diagnostics.js';
import type { KeelClient } from '../../client/index.js';
import { Election, GrpcCode, KeelError, Mutex } from '../../client/index.js';
import type { ProcessContext } from './api.js';
import type { Virtual } from './divert.js';
import { divert, replace, restores } from './divert.js';
import type { SimProcess } from './sim-process.js';
import { currentProcess, RESTART_MS, visitor } from './sim-process.js';

type Method = (this: object, ...args: unknown[]) => unknown;

/** A call rejects no sooner than this after a crash. So a loop of retries lets time pass, and usually finds the service running again. */
const REJECT_MS = RESTART_MS + 100;
const TIMEOUT_MS = 10_000;

/** Settles as `result` does, or rejects if the service ends first. A request rejects when its timeout is over. */
function untilCrash<T>(caller: SimProcess, service: SimProcess, result: Promise<T>, timeoutMs = 0): Promise<T> {
  const deadline = caller.clock.now() + timeoutMs;
  caller.beginCall(service);
  return new Promise((resolve, reject) => {
    const settle = (finish: () => void): void => {
      service.calls.delete(abandon);
      caller.life.run(() => {
        caller.endCall();
        finish();
      });
    };
    const abandon = (): void => {
      const detail = { grpcCode: GrpcCode.DEADLINE_EXCEEDED, mayHaveHappened: true };
      const error = new KeelError(
        'ERR_DEADLINE_EXCEEDED',
        `${service.name} has crashed or exited, so the call got no response`,
        detail,
      );
      caller.timers.set(Math.max(REJECT_MS, deadline - caller.clock.now()), () => settle(() => reject(error)));
    };
    if (service.life.alive) service.calls.add(abandon);
    else abandon();
    result.then(
      (value) => settle(() => resolve(value)),
      (error) => settle(() => reject(error)),
    );
  });
}

/** The functions that a process has exposed, in their order. Each start replaces those of the start before it. */
export type Exposed = { readonly service: SimProcess; readonly handler: (...args: never) => unknown }[];

export function exposeIn(process: SimProcess, exposed: Exposed): ProcessContext['expose'] {
  let count = 0;
  return (given) => {
    if (typeof given !== 'function') throw new TypeError('expose needs a function, such as (url) => app.inject(url)');
    const index = count++;
    const first = { service: process, handler: given };
    if (process.life.alive) exposed[index] = first;
    return (...args) => {
      const caller = currentProcess();
      if (!caller?.sharesRunWith(process))
        return Promise.reject(
          new Error(`a function that ${process.name} has exposed can be called only inside its run`),
        );
      const { service, handler } = String(exposed[index]?.handler) === String(given) ? exposed[index]! : first;
      const result = service.start(async () => await handler(...(args as never)));
      const { activity } = service;
      result.then(
        () => service.life.alive && activity.served++,
        (error) => (activity.callError = error?.message ?? inspect(error)),
      );
      // `process.exit` throws, and a framework would make a response of that.
      const unlessExited = result.finally(() => service.life.alive || new Promise(() => {}));
      return untilCrash(caller, service, unlessExited as Promise<never>);
    };
  };
}

interface Owner {
  readonly service: SimProcess;
  readonly timeoutMs: number;
}

/** Maps each client of a service, and each object that its methods return, to that service. */
const owners = new WeakMap<object, Owner>();
const prototypes = new Set<object>();
/** A test may close the client of a service that has crashed. */
const UNWRAPPED: readonly PropertyKey[] = ['constructor', 'close', Symbol.asyncDispose];

export function watchClients(): void {
  madeClient.subscribe(claimClient);
  restores.push(
    () => madeClient.unsubscribe(claimClient),
    () => prototypes.clear(),
  );
  divert(Mutex.prototype, { lock: waitInQueue });
  divert(Election.prototype, { campaign: waitInQueue });
}

function claimClient(message: unknown): void {
  const service = currentProcess();
  if (!service?.supervisor) return;
  const client = message as KeelClient;
  const owner = { service, timeoutMs: client.caller.timeoutMs || TIMEOUT_MS };
  for (const part of [client, client.kv, client.lease]) claim(part, owner);
}

/** The classes are found through their objects, since the package keel-client has its own copy of them. */
function claim(object: object, owner: Owner): void {
  owners.set(object, owner);
  if (types.isGeneratorObject(object)) return void Object.assign(object, { next: inService(object.next as Method) });
  let prototype = Object.getPrototypeOf(object);
  for (; !prototypes.has(prototype) && isOfClient(prototype); prototype = Object.getPrototypeOf(prototype)) {
    prototypes.add(prototype);
    for (const name of Reflect.ownKeys(prototype)) {
      const { value } = Object.getOwnPropertyDescriptor(prototype, name)!;
      if (typeof value === 'function' && !UNWRAPPED.includes(name)) replace(prototype, name, inService(value));
    }
  }
}

/** JavaScript's own types, Buffer and EventEmitter are not written as classes. */
function isOfClient(prototype: object | null): boolean {
  return String(prototype?.constructor).startsWith('class');
}

function inService(method: Method): Method {
  return function (...args) {
    const owner = owners.get(this);
    const caller = currentProcess();
    if (owner === undefined || caller === undefined) return method.apply(this, args);
    const { service } = owner;
    const isVisit = caller.name !== service.name && caller.sharesRunWith(service);
    const result = isVisit
      ? visitor.run(caller, () => service.enter(() => method.apply(this, args)))
      : method.apply(this, args);
    if (types.isPromise(result)) {
      return isVisit ? untilCrash(caller, service, result, Object(args.at(-1)).timeoutMs || owner.timeoutMs) : result;
    }
    if (typeof result === 'object' && result !== null && !owners.has(result)) claim(result, owner);
    return result;
  };
}

/** A Mutex and an Election hide their client, so their first request tells whose they are. */
const waitInQueue: Virtual = (caller, _args, real) => {
  caller.callee = undefined;
  const result = real() as Promise<void>;
  return caller.callee === undefined ? result : untilCrash(caller, caller.callee, result, TIMEOUT_MS);
};
