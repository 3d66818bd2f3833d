/** Notes the requests of simulated code that reach a real socket. A stand-in reaches none, whichever function it replaces. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { ClientRequest } from 'node:http';
import http2 from 'node:http2';
import { Socket } from 'node:net';
import type { Virtual } from './divert.js';
import { beforeEvents, divert, diverted, noting, restores } from './divert.js';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';
import { captureStack, stackLines, userLine } from './user-line.js';

interface Request {
  readonly origin?: Error | undefined;
  socket(): Socket | null | undefined;
  isPending(): boolean;
  wasGivenUp?(): boolean;
}

interface UndiciMessage {
  readonly request: { readonly completed: boolean; readonly aborted: boolean };
  readonly socket?: Socket;
}

/** The call of the global `fetch` on whose behalf the code runs. */
const fetchCall = new AsyncLocalStorage<{ readonly origin: Error; isAwaited: boolean; isAborted: boolean }>();
const undiciListeners = new WeakMap<object, (socket?: Socket) => void>();

export function watchRealRequests(): void {
  divert(globalThis, { fetch: watchedFetch });
  divert(ClientRequest.prototype, { end: noting(noteHttpRequest) });
  divert(Socket.prototype, { write: noting(noteSocketWrite), connect: noting(noteConnect) });
  divert(http2, { connect: watchedSession });
  onUndici('request:create', noteUndiciRequest);
  for (const event of ['client:sendHeaders', 'request:headers', 'request:trailers', 'request:error'])
    onUndici(event, ({ request, socket }) => undiciListeners.get(request)?.(socket));
}

function onUndici(event: string, listener: (message: UndiciMessage) => void): void {
  subscribe(`undici:${event}`, listener as never);
  restores.push(() => unsubscribe(`undici:${event}`, listener as never));
}

/** A stand-in such as msw has sockets too, but the system has never opened them. Windows has no descriptors for sockets. */
function isOpen(socket: Socket): boolean {
  const handle = Reflect.get(socket, '_handle');
  return handle?.fd >= 0 || (handle?._parent ?? handle)?.bytesWritten > 0;
}

/** Returns the function to call when a response or an error is about to reach the program. */
function noteRequest(caller: SimProcess, request: Request): () => void {
  const { origin = captureStack() } = request;
  const { dials } = caller;
  let wasReal = false;
  const isReal = (): boolean => {
    const socket = request.socket();
    const isConnected = socket && !socket.connecting && !socket.destroyed;
    wasReal ||= Boolean(socket && isOpen(socket)) || (!isConnected && caller.dials > dials);
    return wasReal;
  };
  isReal();
  const wait = caller.noteRealWait({
    kind: 'response',
    get line() {
      return userLine(stackLines(origin));
    },
    isPending: () => request.isPending() && isReal(),
    wasGivenUp: () => request.wasGivenUp?.() === true && isReal(),
  });
  return () => void (isReal() && caller.wake(wait));
}

/** Covers `fetch`, also where a module has copied it, and the package undici. */
function noteUndiciRequest({ request }: UndiciMessage): void {
  const caller = currentProcess();
  if (caller === undefined) return;
  const call = fetchCall.getStore();
  const isAwaited = () => call?.isAwaited ?? true;
  let socket: Socket | undefined;
  const wake = noteRequest(caller, {
    origin: call?.origin,
    socket: () => socket,
    isPending: () => isAwaited() && !request.completed && !request.aborted && !call?.isAborted,
    wasGivenUp: () => isAwaited() && call?.isAborted === true,
  });
  undiciListeners.set(request, (chosen) => {
    if (chosen !== undefined) socket = chosen;
    else if (isAwaited()) wake();
  });
}

/** A `fetch` whose result nobody takes, as for metrics, is no wait. A subclass of Promise sees each `await` as a call of `then`. */
const watchedFetch: Virtual = (_caller, _args, real) => {
  const call = { origin: captureStack(), isAwaited: false, isAborted: false };
  class WatchedPromise<T> extends Promise<T> {
    // biome-ignore lint/suspicious/noThenProperty: this is a promise.
    override then<A, B>(...handlers: Parameters<Promise<T>['then']>): Promise<A | B> {
      call.isAwaited ||= typeof handlers[0] === 'function';
      return super.then(...handlers) as Promise<A | B>;
    }
  }
  const response = Promise.resolve(fetchCall.run(call, real));
  response.catch((error) => (call.isAborted = /^(Abort|Timeout)Error$/.test(error?.name)));
  return WatchedPromise.resolve(response);
};

function noteHttpRequest(caller: SimProcess, request: ClientRequest): void {
  const isPending = () =>
    !request.destroyed && request.listenerCount('response') > 0 && !Reflect.get(request, 'res')?.complete;
  const wake = noteRequest(caller, { socket: () => request.socket, isPending });
  beforeEvents(request, ['response', 'error'], wake);
  beforeEvents(request, ['response'], () => beforeEvents(Reflect.get(request, 'res'), ['end'], wake));
}

/** The client of a database writes a query, and listens for data. The socket of an HTTP request has its own rule above. */
function noteSocketWrite(caller: SimProcess, socket: Socket): void {
  if ('_httpMessage' in socket || '_isStdio' in socket) return;
  const { bytesRead } = socket;
  const isPending = () => socket.listenerCount('data') > 0 && !socket.destroyed && socket.bytesRead === bytesRead;
  beforeEvents(socket, ['data'], noteRequest(caller, { socket: () => socket, isPending }));
}

/** The code after a real connect, or after its failure, runs at a time that no seed decides. */
function noteConnect(caller: SimProcess, socket: Socket): void {
  beforeEvents(socket, ['connect', 'error'], noteRequest(caller, { socket: () => socket, isPending: () => false }));
}

/** HTTP/2, and so gRPC, writes to its socket from native code. */
const watchedSession: Virtual = (_caller, _args, real) => {
  const session = real() as http2.ClientHttp2Session;
  session.request = diverted(session.request, (caller, _args, request) => {
    const stream = request() as http2.ClientHttp2Stream;
    const isPending = () => !stream.closed && stream.listenerCount('response') + stream.listenerCount('data') > 0;
    beforeEvents(stream, ['response', 'end'], noteRequest(caller, { socket: () => session.socket, isPending }));
    return stream;
  }) as typeof session.request;
  return session;
};
