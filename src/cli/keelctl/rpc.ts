import { setLongTimeout } from '../../base/util/time/timeout.js';
import type * as wire from '../../base/wire/index.js';
import { KeelError } from '../../client/index.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import { fitTo } from '../../tools/terminal/fit.js';
import type { Context } from '../common/context.js';
import { statusText } from '../common/context.js';

export interface CallSettings {
  /** The only endpoint to ask. */
  readonly endpoint?: string;
}

/**
 * Calls an rpc with its wire messages, which the output formats need.
 * @param repeat `read` if the call changes nothing, so that it may be retried
 */
export function call<Req, Res>(
  context: Context,
  rpc: wire.Rpc<Req, Res>,
  request: wire.Input<Req>,
  repeat: 'read' | 'write',
  { endpoint }: CallSettings = {},
): Promise<Res> {
  const { caller } = context.client;
  return logLastFailure(
    context,
    caller.call(rpc.path, rpc.request.encode(request), rpc.response, repeat, {}, endpoint),
  );
}

/** Calls an rpc whose answer is a stream, and collects it within --command-timeout. */
export function callStream<Req, Res>(
  context: Context,
  rpc: wire.Rpc<Req, Res>,
  request: wire.Input<Req>,
): Promise<Res[]> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<Res[]>((resolve, reject) => {
    const replies: Res[] = [];
    const stream = context.client.caller.core.stream(rpc.path, rpc.request.encode(request), null, {
      message: (reply) => void replies.push(rpc.response.decode(reply)),
      end: (status) => (status.code === 0 ? resolve(replies) : reject(KeelError.fromStatus(status))),
    });
    if (context.timeoutMs === 0) return;
    timer = setLongTimeout(() => {
      reject(new Fail(Exit.ERROR, 'context deadline exceeded'));
      stream.cancel();
    }, context.timeoutMs);
  }).finally(() => clearTimeout(timer));
}

/** Logs the last failure before a "context deadline exceeded", which does not tell the cause. etcdctl logs it too. */
async function logLastFailure<T>(context: Context, promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (err) {
    if (err instanceof KeelError && err.code === 'ERR_DEADLINE_EXCEEDED' && err.cause instanceof KeelError) {
      const line = {
        level: 'warn',
        ts: new Date().toISOString(),
        caller: 'cli/keelctl/rpc.ts',
        msg: 'last attempt failed',
      };
      const { io } = context;
      if (io.isTerminal) io.err(fitTo(process.stderr, `keelctl: ${line.msg}: ${err.cause.message}\n`));
      else io.err(`${JSON.stringify({ ...line, error: statusText(err.cause) })}\n`);
    }
    throw err;
  }
}
