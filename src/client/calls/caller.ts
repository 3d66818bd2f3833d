import type { Input, Rpc } from '../../base/wire/index.js';
import type { ClientCore } from '../core/client-core.js';
import type { Repeat, Status } from '../core/status.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import { encode } from '../messages/encode.js';
import { CALL_ALIASES, CALL_NAMES, optionsOf } from '../messages/option-names.js';
import { readValues, rulesFor } from '../messages/option-values.js';
import { endpointText } from '../transport/endpoint.js';
import { addAbortListener, removeAbortListener } from './abort-listeners.js';
import { observeCall } from './diagnostics.js';
import { Shutdown } from './shutdown.js';
import { Turns } from './turns.js';

/** Settings of one request. */
export interface CallOptions {
  /** Timeout of the request with all its retries; 0 is none. Default: the client's requestTimeoutMs. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the request with ERR_CANCELED. A write that was sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /** A member that knows no leader rejects the request at once instead of waiting for one. */
  readonly requireLeader?: boolean | undefined;
}

const readOptions = optionsOf<CallOptions>('a call', CALL_NAMES, CALL_ALIASES);

const CALL_RULES = rulesFor(CALL_NAMES);

/** Taking its stack is a sixth of a shared call's cost. So with this many calls open, an error shows only who awaits its call. */
const STACKS_MAX = 64;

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
  /** @internal the same for the runs of jobs with `rerunAfterCrash` */
  readonly jobTurns: Turns;
  /** @internal whether each call takes its stack, which costs microseconds. Otherwise an error shows who awaits the call. */
  keepsStacks: boolean;
  /** @internal of the client and all its namespaces */
  readonly shutdown: Shutdown;
  #isForCleanup = false;

  constructor(core: ClientCore, timeoutMs: number, parent?: Caller, prefix = '') {
    this.core = core;
    this.timeoutMs = timeoutMs;
    this.prefix = prefix;
    this.keepsStacks = parent?.keepsStacks ?? true;
    this.turns = parent?.turns ?? new Turns();
    this.jobTurns = parent?.jobTurns ?? new Turns();
    this.shutdown = parent?.shutdown ?? new Shutdown(core);
  }

  /** @internal fires when the client is closed */
  get closed(): AbortSignal {
    return this.shutdown.signal;
  }

  /** @internal returns the caller of a namespace */
  within(prefix: string): Caller {
    return new Caller(this.core, this.timeoutMs, this, this.prefix + prefix);
  }

  /** @internal makes calls that release something, or that a release depends on. A closing client waits for them, and does not cancel them. */
  cleanUp<T>(calls: (caller: Caller) => Promise<T>): Promise<T> {
    const caller = this.within('');
    caller.#isForCleanup = true;
    return this.shutdown.awaits(() => calls(caller));
  }

  /** Sends a request to an RPC, which is given by its entry in the service tables. @throws KeelError, also for a field of the wrong type */
  ask<Req, Res>(
    rpc: Rpc<Req, Res>,
    request: Input<Req>,
    repeat: Repeat,
    options: CallOptions = {},
    endpoint?: string | URL,
  ): Promise<Res> {
    options = readOptions(options);
    return this.call(rpc.path, encode(rpc.request, request), rpc.response, repeat, options, endpoint);
  }

  /**
   * Sends one encoded request, with retries, and decodes the response.
   * @param endpoint the only endpoint to ask
   * @throws KeelError (as a rejection)
   */
  call<T>(
    path: string,
    request: Buffer,
    decoder: Decoder<T>,
    repeat: Repeat,
    options: CallOptions = {},
    endpoint?: string | URL,
  ): Promise<T> {
    const origin = this.keepsStacks && this.core.openCalls < STACKS_MAX ? new Error() : undefined;
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = this.timeoutMs, requireLeader = false } = readValues(options, CALL_RULES);
      if (signal?.aborted) return reject(KeelError.canceled(signal.reason, { sent: false }));
      const url = endpoint === undefined || endpoint === null ? undefined : endpointText(endpoint);
      const observed = observeCall(path);
      const isCleanup = this.#isForCleanup;
      const settings = { repeat, timeoutMs, requireLeader, endpoint: url, isCleanup, onRetry: observed?.retried };
      const fail = (error: KeelError) => {
        // A read changes nothing, and the leases that are granted like reads have no keys yet.
        const known = repeat === 'read' ? error.with({ mayHaveHappened: false }) : error;
        observed?.ended(known);
        if (origin === undefined) resolve(failWhereAwaited(known.deniedTo(this.core.user)));
        else reject(known.deniedTo(this.core.user));
      };
      const onAbort = () => call.cancel();
      const call = this.core.unary(path, request, settings, (status, reply) => {
        removeAbortListener(signal, onAbort);
        if (status.code !== GrpcCode.OK || reply === null) {
          return fail(
            KeelError.fromStatus(status, isAbort(status, signal) ? signal?.reason : undefined).calledAt(origin),
          );
        }
        try {
          resolve(decoder.decode(reply));
          observed?.ended();
        } catch (cause) {
          const detail = { grpcCode: GrpcCode.INTERNAL, cause, mayHaveHappened: true };
          fail(new KeelError('ERR_INTERNAL', `undecodable reply to ${path}`, detail));
        }
      });
      addAbortListener(signal, onAbort);
    });
  }
}

/** Fails with the stack of those who await this. V8 finds them once the promise has been handed on, which takes one more microtask. */
async function failWhereAwaited(error: KeelError): Promise<never> {
  await undefined;
  await undefined;
  throw error.with({}).calledAt(new Error());
}

function isAbort(status: Status, signal: AbortSignal | undefined): boolean {
  return status.code === GrpcCode.CANCELLED && signal?.aborted === true;
}
