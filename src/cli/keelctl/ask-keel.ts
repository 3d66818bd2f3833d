import type { Input, Rpc } from '../../base/wire/index.js';
import { GrpcCode, KeelError } from '../../client/index.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Context } from '../common/context.js';

/**
 * Makes a call that only Keel has, and that may be repeated, at the first endpoint that knows it. In a mixed cluster, some
 * endpoints are etcd's.
 * @param command names the command in the error if no endpoint does
 * @param lacking names the servers that do not know the call
 */
export async function askKeel<Req, Res>(
  context: Context,
  rpc: Rpc<Req, Res>,
  request: Input<Req>,
  command: string,
  lacking = 'etcd',
): Promise<Res> {
  const { caller } = context.client;
  const bytes = rpc.request.encode(request);
  const unreachable = new Set<string>();
  for (const endpoint of [undefined, ...(context.endpoints.length > 1 ? context.endpoints : [])]) {
    try {
      return await caller.call(rpc.path, bytes, rpc.response, 'read', {}, endpoint);
    } catch (err) {
      if (!(err instanceof KeelError)) throw err;
      if (err.grpcCode === GrpcCode.UNIMPLEMENTED) continue;
      const isDown = err.grpcCode === GrpcCode.UNAVAILABLE || err.grpcCode === GrpcCode.DEADLINE_EXCEEDED;
      if (endpoint === undefined || !isDown) throw err;
      unreachable.add(endpoint);
    }
  }
  const others = unreachable.size === 0 ? '' : `; there is no response from ${[...unreachable].join(', ')}`;
  throw new Fail(Exit.BAD_FEATURE, `${command} needs Keel, and this server is ${lacking}${others}`);
}
