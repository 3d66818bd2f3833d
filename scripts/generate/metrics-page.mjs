/** Makes the page of metrics from the registry of a member that it starts. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { code, importBuilt, page, table } from './pages.mjs';

/** Explanations beyond the help texts, which are etcd's where the name is. */
const NOTES = {
  etcd_server_heartbeat_send_failures_total:
    'Heartbeats that this leader sent more than one interval late because its event loop was busy.',
  etcd_server_slow_apply_total:
    'Applies and reads that took longer than `--warning-apply-duration`. A Range counts with its wait for a quorum, as in etcd.',
  etcd_disk_wal_fsync_duration_seconds: 'Measured by the thread that syncs, so a busy main thread does not add to it.',
  etcd_disk_backend_commit_duration_seconds:
    'Time of a flush from memory to the store. A busy main thread adds at most 30 ms.',
  etcd_mvcc_db_total_size_in_bytes:
    "The size that etcd's file would have: the highest size in use since the last `defrag`.",
  keel_eventloop_lag_seconds: '`quantile="1"` is the longest.',
  etcd_server_read_indexes_failed_total: 'Leader changes while reads waited for the leader. Keel retries those reads.',
  etcd_server_request_duration_seconds: 'A proposal that times out has `success="false"`.',
  keel_client_connections_cut_off_total:
    "Connections closed because of what their clients did. `reason` is one of `frames`, `cancellations`, `pings`, `unread`, `memory`, `headers`, `silence`, `protocol`, or `error` for a request that ended with an exception in Keel; the log says `closed a client connection`, with the client's address, the cause and the remedy.",
  keel_backend_overlay_bytes:
    'It grows if the disk cannot keep up. At its limit, the member waits before it applies more entries.',
  keel_wal_batch_entries: 'A value near 1 under load means that every write needs its own fsync.',
  keel_apply_batch_entries: 'A value near 1 under load means that every write needs its own fsync.',
};

export async function metricsPage() {
  const families = [...(await scrape()).matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)$/gm)];
  const unknown = Object.keys(NOTES).find((noted) => !families.some(([, name]) => name === noted));
  if (unknown !== undefined) throw new Error(`metrics-page.mjs explains ${unknown}, which a member does not report`);
  const rows = families
    .sort(([, a], [, b]) => (a < b ? -1 : 1))
    .map(([, name, help, type]) => [code(name), type, name in NOTES ? `${help} **In Keel:** ${NOTES[name]}` : help]);
  return page('metrics', { metrics: table(['metric', 'type', 'meaning'], rows) });
}

async function scrape() {
  const { nullLogger, startMember } = await importBuilt('src/index.ts');
  const dataDir = mkdtempSync(join(tmpdir(), 'keel-generate-'));
  let member;
  try {
    member = await startMember({
      config: { dataDir },
      listenPeerUrls: [],
      listenClientUrls: ['http://127.0.0.1:0'],
      extensiveMetrics: true,
      logger: nullLogger,
    });
    await member.ready;
    return await (await fetch(`${member.clientUrls[0]}/metrics`)).text();
  } finally {
    await member?.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
}
