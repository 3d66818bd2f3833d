import * as http from 'node:http';
import { DEFAULT_TIMING } from '../../../support/servers/cluster/options.js';
import type { Cluster, ClusterOptions } from '../../../support/servers/cluster.js';
import { sleep } from '../../../support/servers/member-process.js';
import { PATIENCE_MS } from '../../../support/time/until.js';

/** Resources that a member holds after a garbage collection. */
export interface ResourceUsage {
  readonly heapBytes: number;
  /** Outside of V8's heap: buffers. */
  readonly externalBytes: number;
  readonly rssBytes: number;
  readonly files: number;
  /** Calls that were begun and are not over, health checks not counted. */
  readonly openCalls: number;
  readonly watchers: number;
}

/** The options of a single member with a separate port for inspecting its process. */
export function inspectable({ flags = [], ...options }: ClusterOptions = {}): ClusterOptions {
  const all = ['--enable-pprof=true', '--bcrypt-cost=4', ...flags];
  return { ...DEFAULT_TIMING, size: 1, metricsListener: true, flags: all, ...options };
}

/** Disposes of the cluster. @throws unless its member was still running, and has shut down in order */
export async function mustStopCleanly(cluster: Cluster): Promise<void> {
  const how = await cluster.first.process.stop();
  await cluster.dispose();
  if (how !== 'exited with code 0' && !/SIGTERM/.test(how)) throw new Error(`the member ${how}`);
}

/** The member's log lines with this message. */
export function logged(cluster: Cluster, msg: string): Record<string, unknown>[] {
  const lines = cluster.first.process
    .log()
    .split('\n')
    .filter((line) => line.includes(msg));
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

export async function metrics(cluster: Cluster): Promise<(name: string) => number> {
  const text = (await get(`${cluster.first.metricsUrl}/metrics`)).toString();
  return (name) => {
    let sum = 0;
    for (const line of text.split('\n')) {
      if (line.startsWith(`${name} `) || line.startsWith(`${name}{`)) sum += Number(line.slice(line.lastIndexOf(' ')));
    }
    return sum;
  };
}

/** @param collects whether its garbage is collected first, which takes it a moment */
export async function resourceUsage(cluster: Cluster, collects = true): Promise<ResourceUsage> {
  if (collects) {
    for (let i = 0; i < 2; i++) await get(`${cluster.first.metricsUrl}/debug/pprof/heap?gc=1&seconds=0.01`);
  }
  const vars = JSON.parse((await get(`${cluster.first.metricsUrl}/debug/vars`)).toString()) as {
    memstats: { Alloc: number; Sys: number; External: number };
  };
  const metric = await metrics(cluster);
  return {
    heapBytes: vars.memstats.Alloc,
    externalBytes: vars.memstats.External,
    rssBytes: vars.memstats.Sys,
    files: metric('process_open_fds'),
    openCalls: metric('grpc_server_started_total') - metric('grpc_server_handled_total'),
    watchers: metric('etcd_debugging_mvcc_watcher_total'),
  };
}

/** Waits until resource use is back near `before`, and returns it. @throws with the resources that leaked */
export async function recovered(
  cluster: Cluster,
  before: ResourceUsage,
  ms = PATIENCE_MS,
  roomBytes = 32 << 20,
): Promise<ResourceUsage> {
  const until = Date.now() + ms;
  for (;;) {
    const now = await resourceUsage(cluster);
    const kept = now.heapBytes + now.externalBytes - before.heapBytes - before.externalBytes;
    const left = now.files - before.files;
    // The honest client has a call under way most of the time.
    const calls = now.openCalls - before.openCalls;
    if (kept <= roomBytes && left <= 4 && calls <= 2 && now.watchers <= before.watchers) {
      return now;
    }
    if (Date.now() > until) throw new Error(`not as before: ${JSON.stringify({ before, now })}`);
    await sleep(1000);
  }
}

const agent = new http.Agent({ keepAlive: false });

function get(url: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const request = http.get(url, { agent }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => resolve(Buffer.concat(chunks)));
    });
    request.on('error', reject);
  });
}
