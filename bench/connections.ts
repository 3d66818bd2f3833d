/** Rounds in which each call opens a new TLS connection with a client certificate. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { get } from 'node:https';
import type { SecureContext } from 'node:tls';
import { createSecureContext } from 'node:tls';
import { Histogram } from '../src/tools/bench/histogram.js';
import type { Metrics } from './metrics.js';
import { quantiles } from './metrics.js';
import type { BenchOptions } from './options.js';
import type { Stage } from './stage.js';
import { CONNECTION } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const CONNECTIONS_PER_SLICE = 100;
const WARM_UP = 500;
const AT_ONCE = 4;
/** A gRPC message with a serializable range of the key `a`. */
const RANGE = Buffer.from([0, 0, 0, 0, 5, 0x0a, 1, 0x61, 0x38, 1]);

export interface TlsTarget {
  readonly port: number;
  /** Has the client's certificate. All connections share it, since making it costs more than a handshake. */
  readonly secureContext: SecureContext;
}

export function connectionStage(options: BenchOptions): Stage<System> {
  const run = (system: System, count?: number): Promise<Metrics> => {
    const { endpoints, tls } = system.target();
    const secureContext = createSecureContext(tls);
    return newConnections(system, () => rangeOnce(endpoints[0]!, secureContext), count);
  };
  const warm = (system: System) => run(system, WARM_UP);
  return storeStage(options, [{ group: 'range', name: CONNECTION, isReadOnly: true, warm, run }], { hasTls: true });
}

/** @param call opens a connection, makes one call, and closes the connection */
export async function newConnections(
  system: { cpu(): number },
  call: () => Promise<void>,
  count = CONNECTIONS_PER_SLICE,
): Promise<Metrics> {
  const latency = new Histogram();
  const [before, began] = [system.cpu(), performance.now()];
  let left = count;
  const client = async (): Promise<void> => {
    while (left-- > 0) {
      const sent = performance.now();
      await call();
      latency.record(performance.now() - sent);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, client));
  return {
    perSecond: (1000 * count) / (performance.now() - began),
    operations: count,
    failed: 0,
    cpuMicros: (system.cpu() - before) / count,
    latency: quantiles(latency),
    generator: 'own',
  };
}

/** Asks over HTTP/1.1, as Kubernetes' JavaScript client does. The server's certificate is self-signed. */
export async function getOnce(target: TlsTarget, path: string): Promise<void> {
  const request = get({ ...target, host: '127.0.0.1', path, agent: false, rejectUnauthorized: false });
  const [response] = await once(request, 'response');
  await once(response.resume(), 'end');
  if (response.statusCode !== 200) throw new Error(`GET ${path}: ${response.statusCode}`);
}

async function rangeOnce(url: string, secureContext: SecureContext): Promise<void> {
  // An error of the session also ends its stream.
  const session = connect(url, { secureContext }).on('error', () => {});
  try {
    const head = { ':method': 'POST', ':path': '/etcdserverpb.KV/Range', 'content-type': 'application/grpc' };
    const stream = session.request(head).end(RANGE).resume();
    const [trailers] = await Promise.race([once(stream, 'trailers'), once(stream, 'close')]);
    if (trailers?.['grpc-status'] !== '0') throw new Error(`a range at ${url} has failed`);
  } finally {
    session.close();
  }
}
