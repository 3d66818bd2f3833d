import { expect } from 'vitest';
import { hasVersionOfEtcd, untilVersionOfEtcd } from '../chaos/checks.js';
import { summaryOf, total } from '../chaos/report.js';
import { runScenario } from '../chaos/run.js';
import type { Scene } from '../chaos/scenario.js';
import { hashesUnderLoad } from '../servers/cluster/contents.js';
import { corruptionChecks, shortLogFlags } from '../servers/cluster/etcd-flags.js';
import { ctl } from '../servers/cluster/etcdctl.js';
import { idOf } from '../servers/cluster/membership.js';
import { DEFAULT_TIMING } from '../servers/cluster/options.js';
import { APP } from '../servers/cluster/users.js';
import type { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';

/** Id of a lease that must outlive all three imports. */
const LEASE = '4242';

/**
 * Ends each etcd in turn, and starts Keel with the same flags and the import. The first is stopped, the others are killed.
 * @param meanwhile called before the first import and after each
 */
export async function importEach(cluster: Cluster, meanwhile: () => Promise<void>): Promise<void> {
  await meanwhile();
  for (const [i, { name, process }] of cluster.members.entries()) {
    const id = await idOf(cluster, name);
    await (i === 0 ? process.stop() : process.kill9());
    await cluster.startAs(name, 'keel', { flags: ['--import-etcd-data'] });
    expect(cluster.member(name).process.log()).toContain("imported etcd's data");
    expect(await idOf(cluster, name)).toBe(id);
    await meanwhile();
  }
  expect(await ctl(cluster, 'alarm', 'list')).toBe('');
}

/** Imports three etcds with TLS and users, while clients write, hold leases and watch. Checks all that they saw. */
export async function importUnderLoad(revisionsBetween: number): Promise<void> {
  const report = await runScenario({
    cluster: {
      ...DEFAULT_TIMING,
      kind: 'etcd',
      tls: 'both',
      users: true,
      flags: [...corruptionChecks(), ...shortLogFlags(100)],
      readyTimeoutMs: 120_000,
    },
    traffic: { clients: 6, user: APP, intervalMs: 40, deadlineMs: 5000 },
    beforeEpoch: [untilVersionOfEtcd, grantLease],
    faults: [({ cluster }) => importEach(cluster, () => compareAfter(cluster, revisionsBetween))],
    checks: [leaseLives, hasVersionOfEtcd],
  });
  expect(report.violations.slice(0, 5), summaryOf(report)).toEqual([]);
  expect(total(report, 'acknowledged')).toBeGreaterThan(3 * revisionsBetween);
}

async function grantLease({ cluster }: Scene): Promise<void> {
  const granted = await cluster.client('m1').run({ kind: 'grant', lease: LEASE, ttl: 3600e6 }, 30_000);
  expect(granted.ok).toBe(true);
}

async function leaseLives({ cluster }: Scene): Promise<void> {
  expect(await ctl(cluster, 'lease', 'keep-alive', '--once', Number(LEASE).toString(16))).toContain('TTL(3600)');
}

/** Waits for so many new revisions, and then compares the members. */
async function compareAfter(cluster: Cluster, revisions: number): Promise<void> {
  const revision = async (): Promise<number> => {
    const status = await cluster.client('m1').status(5000);
    return status.ok ? status.value.revision : sleep(100).then(revision);
  };
  for (const goal = (await revision()) + revisions; (await revision()) < goal; ) await sleep(100);
  expect(await hashesUnderLoad(cluster)).toHaveLength(1);
}
