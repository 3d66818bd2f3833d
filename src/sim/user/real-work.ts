/**
 * Hands each request for a file, crypto or zlib to the WorkQueue of its run. It takes the request where Node's JavaScript calls its native
 * code, so the form of the API does not matter, nor whether a module has copied the function.
 */
import { AsyncResource } from 'node:async_hooks';
import type fs from 'node:fs';
import { types } from 'node:util';
import { Worker } from 'node:worker_threads';
import type { Virtual } from './divert.js';
import { divert, diverted, noting } from './divert.js';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';
import { captureStack, stackLines } from './user-line.js';
import type { Delivery } from './work-queue.js';

type Callback = (...args: unknown[]) => unknown;
type Native = Record<string, Callback>;

const ignore = (): void => {};
/** The descriptors of the files that `import()` is reading. */
const moduleFiles = new Set<unknown>();
/** The requests with these callbacks use another binding, or functions that Node has copied from the binding of `fs`. */
const BYPASSING_CALLBACKS = ['opendirCallback', 'readFileAfterRead', 'readFileAfterClose'];
const adopted = new WeakSet<object>();

/** Starts work that ends with a call of `request[key]`. Without that callback, the work returns a promise or is synchronous. */
function started(caller: SimProcess, real: () => unknown, request: unknown, key: string, delivery: Delivery): unknown {
  const callback = (request as Native | undefined)?.[key];
  if (typeof callback !== 'function') return promised(caller, real(), delivery);
  const end = caller.work.begin(caller, delivery);
  const bound = AsyncResource.bind(callback, 'KeelSimWork', request);
  (request as Native)[key] = (...results) => {
    // Node returns every `stat` in the same array.
    const kept = results.map((value) =>
      types.isFloat64Array(value) || types.isBigInt64Array(value) ? value.slice() : value,
    );
    end(() => bound(...kept));
  };
  try {
    return real();
  } catch (error) {
    end(ignore);
    throw error;
  }
}

function promised(caller: SimProcess, result: unknown, delivery: Delivery): unknown {
  if (!types.isPromise(result)) return result;
  const end = caller.work.begin(caller, delivery);
  return new Promise((resolve, reject) =>
    result.then(
      (value) => end(() => resolve(value)),
      (error) => end(() => reject(error)),
    ),
  );
}

function requestIn(args: unknown[]): Native | undefined {
  return (args as (Native | undefined)[]).find((arg) => arg?.oncomplete && !adopted.has(arg));
}

const fileRequest: Virtual = (caller, args, real) =>
  started(caller, real, requestIn(args), 'oncomplete', moduleFiles.has(args[0]) ? 'direct' : 'own');

/** A process that writes to a file which it has not opened shares that file, as it shares the stream of a module's logger. */
const write: Virtual = (caller, args, real) => {
  const isShared = requestIn(args) !== undefined && !caller.descriptors.has(args[0]);
  return started(caller, real, requestIn(args), 'oncomplete', isShared ? 'shared' : 'own');
};

const FILES: Record<string, Virtual> = {
  writeBuffer: write,
  writeBuffers: write,
  writeString: write,
  open(caller, args, real, self) {
    const request = requestIn(args);
    const callback = request?.oncomplete;
    if (callback === undefined) {
      const descriptor = real();
      caller.descriptors.add(descriptor);
      return descriptor;
    }
    request!.oncomplete = (error, descriptor) => {
      caller.descriptors.add(descriptor);
      callback.call(request, error, descriptor);
    };
    return fileRequest(caller, args, real, self);
  },
  openFileHandle(caller, _args, real) {
    const isModule = isInLoader('load');
    const opened = real() as Promise<fs.promises.FileHandle>;
    opened.then((handle) => (isModule ? moduleFiles.add(handle.fd) : caller.fileHandles.add(handle)), ignore);
    return promised(caller, opened, isModule ? 'direct' : 'own');
  },
};

const closeHandle: Virtual = (caller, _args, real, handle: fs.promises.FileHandle) => {
  const delivery = moduleFiles.delete(handle.fd) ? 'direct' : 'own';
  caller.fileHandles.delete(handle);
  return promised(caller, real(), delivery);
};

const load: Virtual = (caller, _args, real) => promised(caller, real(), 'direct');
/** All work of crypto is a job. From Node 26 on, so are the reads and writes of whole files. */
const runJob: Virtual = (caller, _args, real, job) => started(caller, real, job, 'ondone', 'own');

export function divertRealWork(): void {
  const binding = Reflect.get(process, 'binding')('fs');
  const names = Object.keys(binding).filter((name) => /^[a-z]/.test(name) && typeof binding[name] === 'function');
  divert(binding, Object.fromEntries(names.map((name) => [name, FILES[name] ?? fileRequest])));
  divert(binding.FileHandle.prototype, { close: closeHandle });
  divert(Reflect.get(globalThis, 'WebAssembly') ?? {}, { compile: load, instantiate: load });
  divert(Blob.prototype, { arrayBuffer: load, bytes: load, text: load });
  divertRemoteImports();
}

/** Awaits an `import()` that gets its module from another process or thread. */
function divertRemoteImports(): void {
  const ends = new Map<unknown, (deliver: () => void) => void>();
  const begin = (caller: SimProcess, key: unknown) =>
    ends.has(key) || ends.set(key, caller.work.begin(caller, 'direct'));
  const end = (key: unknown): void => {
    ends.get(key)?.(ignore);
    ends.delete(key);
  };
  // Vitest keeps the name of the module in this set meanwhile.
  divert(Reflect.get(globalThis, '__vitest_worker__')?.resolvingModules ?? {}, {
    add: noting((caller, _, [id]) => begin(caller, id)),
    delete: noting((_caller, _, [id]) => end(id)),
  });
  // Node keeps the thread of a loader such as tsx referenced meanwhile.
  divert(Worker.prototype, {
    ref: noting((caller, worker) => isInLoader('hooks') && begin(caller, worker)),
    unref: noting((_caller, worker) => end(worker)),
  });
}

function isInLoader(file: 'load' | 'hooks'): boolean {
  return stackLines().some((line) => line.startsWith(`node:internal/modules/esm/${file}:`));
}

/** Takes over a native object that Node has just made, if that object does work in the thread pool. */
export function adoptResource(type: string, resource: object): void {
  const native = resource as Native;
  if (type === 'ZLIB') adoptZlib(native);
  else if (/REQ/.test(type) && native.run) native.run = diverted(native.run, runJob);
  else if (type === 'FSREQCALLBACK') adoptFileRequest(native);
  else if (type === 'DIRHANDLE')
    for (const name of ['read', 'close']) native[name] = diverted(native[name]!, fileRequest);
}

/** The look-up of localhost, as in `app.listen()`, only reads a file. Whether a request needs one depends on its real pool of sockets. */
export function adoptLocalLookUp(caller: SimProcess, request: object): void {
  if (!captureStack().stack!.includes('lookupAndConnect')) started(caller, ignore, request, 'oncomplete', 'own');
}

/** Other requests are taken at the binding, since Node makes some that it never starts, as for an invalid path. */
function adoptFileRequest(request: Native): void {
  const caller = currentProcess();
  if (caller === undefined) return;
  const set = (value: Callback): void => {
    Object.defineProperty(request, 'oncomplete', { value, writable: true });
    if (!BYPASSING_CALLBACKS.includes(value.name)) return;
    adopted.add(request);
    started(caller, ignore, request, 'oncomplete', 'own');
  };
  Object.defineProperty(request, 'oncomplete', { set, configurable: true });
}

/** Each `write` of the handle ends with the callback that `init` was given, or with `onerror`. */
function adoptZlib(handle: Native): void {
  const { init, write } = handle;
  const call = (callback: unknown) => (callback as Callback)();
  const request = { done: call };
  const held =
    (callback: Callback): Callback =>
    (...results) => {
      const { done } = request;
      request.done = call;
      done(() => callback.apply(handle, results));
    };
  let onError: Callback | undefined;
  Object.defineProperty(handle, 'onerror', { get: () => onError, set: (callback) => (onError = held(callback)) });
  handle.init = (...args) =>
    init!.apply(
      handle,
      args.map((arg) => (typeof arg === 'function' ? held(arg as Callback) : arg)),
    );
  handle.write = diverted(write!, (caller, _args, real) => started(caller, real, request, 'done', 'own'));
}
