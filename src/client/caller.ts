import { setMaxListeners } from 'node:events';
import type { Input, Rpc } from '../base/wire/index.js';
import { Turns } from './concurrency/turns.js';
import type { ClientCore } from './core/client-core.js';
import type { Repeat, Status } from './core/status.js';
import { GrpcCode } from './core/status.js';
import { encode, wrongType } from './encode.js';
import { KeelError } from './errors.js';
import { CALL_ALIASES, CALL_NAMES, optionsOf } from './option-names.js';

/** Settings of one call. */
export interface CallOptions {
  /** Timeout of the whole call with its retries; 0 is none. Default: the client's requestTimeoutMs. */
  readonly timeoutMs?: number;
  /** Cancels the call with ERR_CANCELED. A write that was sent may still be applied. */
  readonly signal?: AbortSignal;
  /** A member that knows no leader refuses at once instead of waiting for one. */
  readonly requireLeader?: boolean;
}

const checkOptions = optionsOf<CallOptions>('a call', CALL_NAMES, CALL_ALIASES);

interface Decoder<T> {
  decode(buf: Buffer): T;
}

/** Turns the core's callbacks into promises, for all services. */
export class Caller {
  readonly core: ClientCore;
  readonly timeoutMs: number;
  /** @internal prefix of the namespace, as the wire's latin1 string */
  readonly prefix: string;
  /** @internal turns at locks, of the client and all its namespaces */
  readonly turns: Turns;
  /** @internal whether errors get the stack of their call, which costs every call microseconds */
  keepsStacks: boolean;
  readonly #closing: AbortController;

  constructor(core: ClientCore, timeoutMs: number, parent?: Caller, prefix = '') {
    this.core = core;
    this.timeoutMs = timeoutMs;
    this.prefix = prefix;
    this.keepsStacks = parent?.keepsStacks ?? true;
    this.turns = parent?.turns ?? new Turns();
    this.#closing = parent === undefined ? new AbortController() : parent.#closing;
    setMaxListeners(0, this.closed);
  }

  /** @internal fires when the client is closed */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** @internal returns the caller of a namespace */
  within(prefix: string): Caller {
    return new Caller(this.core, this.timeoutMs, this, this.prefix + prefix);
  }

  /** @internal */
  close(): void {
    this.#closing.abort();
    this.core.close();
  }

  /** Calls an rpc by its entry in the service tables. @throws KeelError, also for a field of the wrong type */
  ask<Req, Res>(
    rpc: Rpc<Req, Res>,
    request: Input<Req>,
    repeat: Repeat,
    options: CallOptions = {},
    endpoint?: string,
  ): Promise<Res> {
    checkOptions(options);
    return this.call(rpc.path, encode(rpc.request, request), rpc.response, repeat, options, endpoint);
  }

  /**
   * Sends one encoded request, with retries, and decodes the reply.
   * @param endpoint the only endpoint to ask
   * @throws KeelError (as a rejection)
   */
  call<T>(
    path: string,
    request: Buffer,
    decoder: Decoder<T>,
    repeat: Repeat,
    options: CallOptions = {},
    endpoint?: string,
  ): Promise<T> {
    const { signal, timeoutMs = this.timeoutMs, requireLeader = false } = options;
    if (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs)) {
      return Promise.reject(wrongType('timeoutMs', 'a number', timeoutMs));
    }
    if (signal?.aborted) return Promise.reject(KeelError.canceled(signal.reason));
    const origin = this.keepsStacks ? new Error() : undefined;
    return new Promise((resolve, reject) => {
      const settings =
        endpoint === undefined ? { repeat, timeoutMs, requireLeader } : { repeat, timeoutMs, requireLeader, endpoint };
      const onAbort = () => call.cancel();
      const call = this.core.unary(path, request, settings, (status, reply) => {
        signal?.removeEventListener('abort', onAbort);
        if (status.code === GrpcCode.OK && reply !== null) {
          try {
            resolve(decoder.decode(reply));
          } catch (err) {
            reject(
              new KeelError('ERR_INTERNAL', `undecodable reply to ${path}`, {
                grpcCode: GrpcCode.INTERNAL,
                cause: err,
                mayHaveHappened: true,
              }),
            );
          }
          return;
        }
        reject(KeelError.fromStatus(status, isAbort(status, signal) ? signal?.reason : undefined).calledAt(origin));
      });
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }
}

function isAbort(status: Status, signal: AbortSignal | undefined): boolean {
  return status.code === GrpcCode.CANCELLED && signal?.aborted === true;
}
