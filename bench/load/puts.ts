/** Sends puts with the generator of `keel bench`. */
import { KeelClient } from '../../src/client/index.js';
import type { RequestLoad } from '../../src/tools/bench/options.js';
import type { Burst } from '../../src/tools/bench/requests/generator.js';
import { RequestGenerator } from '../../src/tools/bench/requests/generator.js';
import { Timeline } from '../../src/tools/bench/timeline.js';
import type { Site } from '../../src/tools/bench/work.js';
import { acknowledgedIn } from '../../src/tools/bench/work.js';
import type { DriveResult } from '../../test/support/load/drive.js';

/** The keys are the prefix and a number of at least four digits. They are written in turn, all with the same value. */
export interface Puts extends Pick<RequestLoad, 'keys' | 'valueBytes' | 'clients' | 'connections'> {
  readonly prefix: string;
}

/** Loads the member that listens on this port. A put that was due and never sent counts as failed. */
export async function sendPuts(
  port: number,
  puts: Puts,
  burst: Burst,
  ofSite: Partial<Site> = {},
): Promise<DriveResult> {
  const site = { ...siteAt(`http://127.0.0.1:${port}`, puts.prefix), ...ofSite };
  const load: RequestLoad = { work: 'puts', ...puts, ...burst, p99LimitMs: null, faults: [], compacts: false };
  const generator = new RequestGenerator(load, site);
  try {
    await generator.pool.opened();
    const [reason] = generator.pool.unreached.values();
    if (reason !== undefined) throw new Error(`the member on port ${port} is unreachable: ${reason}`);
    const slice = (await generator.send(burst))[0]!;
    const { latency, elapsedMs, failed = 0, unsent = 0 } = slice;
    return { done: acknowledgedIn(slice), failed: failed + unsent, elapsedMs, latency };
  } finally {
    await generator.close();
    await site.client.close();
  }
}

/** The members belong to the benchmark, so they have no users, and the load may take all their space. */
function siteAt(endpoint: string, prefix: string): Site {
  const target = { endpoints: [endpoint] };
  return {
    client: new KeelClient(target),
    target,
    prefix,
    token: undefined,
    members: undefined,
    timeline: new Timeline('puts/s', console.error),
    bytesMax: Infinity,
    signal: new AbortController().signal,
    tell: console.error,
    note: console.error,
    fail: console.error,
    logIn: async () => undefined,
    freeQuota: async () => Infinity,
  };
}
