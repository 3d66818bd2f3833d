/** What the client publishes on node:diagnostics_channel. No message has a key, a value, a password or a token. */
import { channel } from 'node:diagnostics_channel';
import type { ClientEnv } from '../core/env.js';
import type { Dialer } from '../core/transport.js';
import { KeelError } from '../errors.js';
import { withoutUser } from '../transport/endpoint.js';

/** Message of `keel:call:start` and `keel:call:end`. Both get the same object. */
export interface CallMessage {
  /** Service and method, such as `etcdserverpb.KV/Put`. */
  readonly method: string;
  /** Set at the end of a request that has failed. */
  error?: KeelError;
}

/** Message of `keel:call:retry`: an attempt has failed or is too slow, and the client makes another. */
export interface RetryMessage {
  readonly call: CallMessage;
  /** Endpoint of the attempt that failed. */
  readonly endpoint: string;
  readonly reason: string;
}

/** Message of `keel:reconnect`: the client replaces a connection, or the stream of its watches or lease renewals. */
export interface ReconnectMessage {
  /** Endpoint of the old connection or stream. */
  readonly endpoint: string;
  readonly reason: string;
}

/** Message of `keel:session:lost`: a Session, a lock, a leadership or a registration has lost its lease. */
export interface SessionLostMessage {
  readonly lease: bigint;
  readonly error: KeelError;
}

const start = channel('keel:call:start');
const end = channel('keel:call:end');
const retry = channel('keel:call:retry');
const reconnect = channel('keel:reconnect');
const sessionLost = channel('keel:session:lost');

/** @internal keel/sim answers for the clients that are made inside of a run. A channel also reaches the other package's copy of this code. */
export const newClient = channel('keel:sim:client');
/** @internal The message is the finished client. keel/sim runs its methods in the process that has made it. */
export const madeClient = channel('keel:sim:client:made');

export interface NewClientMessage {
  overrides?: { readonly endpoints: readonly string[]; readonly dialer: Dialer; readonly env: ClientEnv };
}

export interface ObservedCall {
  retried(url: string, reason: string): void;
  ended(error?: KeelError): void;
}

/** Publishes the start of a call, in its caller's async context. @returns undefined if nobody subscribes to calls */
export function observeCall(path: string): ObservedCall | undefined {
  if (!start.hasSubscribers && !end.hasSubscribers && !retry.hasSubscribers) return undefined;
  const call: CallMessage = { method: path.slice(1) };
  start.publish(call);
  return {
    retried: (url, reason) => retry.publish({ call, endpoint: withoutUser(url), reason } satisfies RetryMessage),
    ended(error) {
      if (error !== undefined) call.error = withoutData(error);
      end.publish(call);
    },
  };
}

export function publishReconnect(url: string, reason: string): void {
  if (reconnect.hasSubscribers) reconnect.publish({ endpoint: withoutUser(url), reason } satisfies ReconnectMessage);
}

export function publishSessionLost(message: SessionLostMessage): void {
  sessionLost.publish({ ...message, error: withoutData(message.error) });
}

/** A cause may have a key too: the error of an earlier call can be the reason of an abort, or of a lost lock. */
function withoutData(error: KeelError): KeelError {
  const cause = error.cause instanceof KeelError ? withoutData(error.cause) : error.cause;
  return error.with({ key: undefined, condition: undefined, cause });
}
