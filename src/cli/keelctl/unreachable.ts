import type { TlsOptions } from '../../client/index.js';
import { GrpcDialer } from '../../client/index.js';
import { fitTo } from '../../tools/terminal/fit.js';
import type { Context } from '../common/context.js';
import { DIALING, PROBE_MS } from './no-leader.js';

/** Most commands have ended by then, and cost the members no second connection. */
const PATIENCE_MS = 200;
/** This request needs neither a login nor a leader. */
const HEALTH_CHECK = '/grpc.health.v1.Health/Check';
const NOTHING_LISTENS = /^no connection to (.*): connect (?:ECONNREFUSED|ENOENT)/;

/** Says so if nothing listens at any endpoint, while the command goes on trying. @returns a function that cancels the check */
export function reportUnreachable({ endpoints, io }: Context, tls: TlsOptions | null): () => void {
  const check = async (): Promise<void> => {
    const dialer = new GrpcDialer({ ...DIALING, tls });
    const reasons = await Promise.all(endpoints.map((endpoint) => probe(dialer, endpoint)));
    const closed = reasons.flatMap((reason) => NOTHING_LISTENS.exec(reason)?.[1] ?? []);
    if (closed.length < endpoints.length) return;
    const notice = `keelctl: nothing listens at ${closed.join(', ')}; start a member, or check --endpoints\n`;
    io.err(fitTo(process.stderr, notice));
  };
  const timer = setTimeout(() => void check(), PATIENCE_MS);
  return () => clearTimeout(timer);
}

/** @returns the message of the request's status */
function probe(dialer: GrpcDialer, endpoint: string): Promise<string> {
  const connection = dialer.dial(endpoint);
  return new Promise<string>((resolve) =>
    connection.unary(HEALTH_CHECK, Buffer.alloc(0), { timeoutMs: PROBE_MS, metadata: {} }, ({ message }) =>
      resolve(message),
    ),
  ).finally(() => connection.close());
}
