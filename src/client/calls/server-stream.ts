import type { Status } from '../core/status.js';
import { CANCELED, deadlineExceeded, GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import { endpointText } from '../transport/endpoint.js';
import { addAbortListener, removeAbortListener } from './abort-listeners.js';
import type { Caller } from './caller.js';
import { observeCall } from './diagnostics.js';

export interface ServerStreamOptions {
  /** The only endpoint to ask. */
  readonly endpoint?: string | URL | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Longest wait for the next message; 0 is none. */
  readonly timeoutMs: number;
}

/** Bytes of queued messages from which the stream is paused. */
const AHEAD_BYTES = 512 << 10;

/** Yields the responses to one request as they are taken. The stream is not resumed after a failure. @throws KeelError */
export async function* serverStream(
  { core }: Caller,
  path: string,
  request: Buffer,
  { endpoint, signal, timeoutMs }: ServerStreamOptions,
): AsyncGenerator<Buffer> {
  if (signal?.aborted) throw KeelError.canceled(signal.reason, { sent: false });
  const queue: Buffer[] = [];
  let queuedBytes = 0;
  let end = null as Status | null;
  let wake = (): void => {};
  const url = endpoint === undefined || endpoint === null ? null : endpointText(endpoint);
  const observed = observeCall(path);
  let failure: KeelError | undefined;
  const stream = core.stream(path, request, url, {
    message: (reply) => {
      queue.push(reply);
      queuedBytes += reply.length;
      if (queuedBytes >= AHEAD_BYTES) stream.pause();
      wake();
    },
    end: (status) => {
      end = status;
      wake();
    },
  });
  const release = (): void => {
    queue.length = 0;
    stream.abort(CANCELED);
  };
  addAbortListener(signal, release);
  try {
    for (;;) {
      if (signal?.aborted) throw KeelError.canceled(signal.reason, { sent: false });
      const reply = queue.shift();
      if (reply !== undefined) {
        queuedBytes -= reply.length;
        if (queue.length === 0) stream.resume();
        yield reply;
      } else if (end !== null) {
        if (end.code !== GrpcCode.OK)
          throw KeelError.fromStatus(end).with({ mayHaveHappened: false }).deniedTo(core.user);
        return;
      } else {
        const { timers } = core.env;
        const timer =
          timeoutMs > 0
            ? timers.set(timeoutMs, () => stream.abort(deadlineExceeded({ sent: true, cause: null })))
            : null;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        if (timer !== null) timers.clear(timer);
      }
    }
  } catch (err) {
    failure = err as KeelError;
    throw err;
  } finally {
    observed?.ended(failure);
    removeAbortListener(signal, release);
    release();
  }
}
