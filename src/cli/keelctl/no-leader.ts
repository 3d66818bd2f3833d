import * as wire from '../../base/wire/index.js';
import { GrpcDialer } from '../../client/index.js';
import type { Context } from '../common/context.js';

export const PROBE_MS = 1000;
export const DIALING = {
  dialTimeoutMs: PROBE_MS,
  keepaliveTimeMs: 10_000,
  keepaliveTimeoutMs: PROBE_MS,
  requestBytesMax: 1024,
};

/**
 * Explains a time-out: names each endpoint that has no leader. A login needs a leader, so the probe has no token. A member refuses a call
 * with the header `hasleader` before it looks for one.
 */
export async function reportMissingLeader(context: Context): Promise<void> {
  const { tls = null } = context.clientOptions();
  const dialer = new GrpcDialer({ ...DIALING, tls });
  const options = { timeoutMs: PROBE_MS, metadata: { hasleader: 'true' } };
  const probe = async (endpoint: string): Promise<string> => {
    const connection = dialer.dial(endpoint);
    const answer = await new Promise<string>((resolve) =>
      connection.unary(wire.Maintenance.Status.path, Buffer.alloc(0), options, ({ message }) => resolve(message)),
    );
    connection.close();
    if (answer !== 'etcdserver: no leader') return '';
    return `The member at ${endpoint} has no leader. Check that a majority of the members run and can reach each other.\n`;
  };
  context.io.err((await Promise.all(context.endpoints.map(probe))).join(''));
}
