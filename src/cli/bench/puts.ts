import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcMessage } from '../../base/h2/client-frames.js';
import { encodePutRequest, KV, makePutRequest } from '../../base/wire/index.js';
import { connect } from './connect.js';
import type { Call, LoadConnection } from './connection.js';
import { Histogram } from './histogram.js';
import type { PutsLoad, Target } from './options.js';
import { LAST_ANSWERS_MS, Refused, SILENCE_MS } from './work.js';

const WARM_UP_MS = 2000;
const CLIENTS_PER_CONNECTION = 20;
const KEYS = 10_000;
const KEY_DIGITS = 4;

export interface PutsOptions {
  readonly target: Target;
  readonly token: string | undefined;
  readonly prefix: string;
  /** Puts after which the measurement ends early, with those of the warm-up. */
  readonly putsMax: number;
  readonly signal: AbortSignal;
  /** Called about once a second. */
  readonly progress: (result: PutsResult) => void;
}

export interface PutsResult {
  readonly latency: Histogram;
  readonly elapsedMs: number;
  /** Part of a core that this process took. */
  readonly ownCpu: number;
}

/** Lets each client send its next put when it has its answer. Returns when none is in flight. */
export async function measurePuts(load: PutsLoad, options: PutsOptions): Promise<PutsResult> {
  const { target, token, prefix, putsMax, signal } = options;
  const key = prefix + '0'.repeat(KEY_DIGITS);
  // Random bytes, so that compression flatters no store.
  const message = grpcMessage(encodePutRequest({ ...makePutRequest(), key, value: randomBytes(load.valueBytes) }));
  const digitsAt = message.indexOf(key, 0, 'latin1') + prefix.length;
  let [issued, inFlight, answeredAt] = [0, 0, performance.now()];
  let failure = null as Error | null;
  const latency = new Histogram();
  const warmAt = answeredAt + Math.min(WARM_UP_MS, load.durationMs);
  /** End of the warm-up, and the CPU time until then. */
  let [began, cpu] = [0, process.cpuUsage()];
  let running = true;
  const issue = (connection: LoadConnection, call: Call): void => {
    if (!running || failure !== null || issued >= putsMax) return;
    message.write(String(issued++ % KEYS).padStart(KEY_DIGITS, '0'), digitsAt, 'latin1');
    inFlight++;
    call.at = performance.now();
    call.gotData = false;
    connection.call(KV.Put.path, message, call);
  };
  const connections = Array.from({ length: Math.ceil(load.clients / CLIENTS_PER_CONNECTION) }, (_, i) => {
    const endpoint = target.endpoints[i % target.endpoints.length]!;
    const connection = connect(endpoint, target, token);
    connection.onError = (err) => {
      failure ??= new Error(`${endpoint}: ${err.message}`);
    };
    connection.onEnd = (call) => {
      inFlight--;
      answeredAt = performance.now();
      if (call.failed) failure ??= new Refused(`${endpoint} has refused a put`);
      else if (began > 0) latency.record(answeredAt - call.at);
      else if (answeredAt >= warmAt || issued >= putsMax / 4) [began, cpu] = [answeredAt, process.cpuUsage()];
      issue(connection, call);
    };
    return connection;
  });
  const wait = async (until: () => boolean): Promise<void> => {
    while (!until() && inFlight > 0 && failure === null) {
      if (performance.now() - answeredAt > SILENCE_MS)
        throw new Error(`no put was answered for ${SILENCE_MS / 1000} s`);
      await sleep(5);
    }
    if (failure !== null) throw failure;
  };
  try {
    for (let i = 0; i < load.clients; i++)
      issue(connections[i % connections.length]!, { at: 0, tag: 0, gotData: false, failed: false, onData: null });
    await wait(() => signal.aborted || began > 0);
    const result = (): PutsResult => {
      const [elapsedMs, { user, system }] = [performance.now() - began, process.cpuUsage(cpu)];
      return { latency, elapsedMs, ownCpu: (user + system) / 1000 / elapsedMs };
    };
    for (let ms = 0; ms < load.durationMs && inFlight > 0 && !signal.aborted; ) {
      ms = Math.min(ms + 1000, load.durationMs);
      await wait(() => signal.aborted || performance.now() >= began + ms);
      if (!signal.aborted) options.progress(result());
    }
    running = false;
    await wait(() => signal.aborted);
    const givenUpAt = performance.now() + LAST_ANSWERS_MS;
    await wait(() => performance.now() >= givenUpAt);
    return result();
  } finally {
    running = false;
    // A put that is still on its way would outlive the removal of the prefix.
    if (failure instanceof Refused) for (let i = 0; inFlight > 0 && i < 1000 && !signal.aborted; i++) await sleep(10);
    for (const connection of connections) connection.close();
  }
}
