import type { StoreKind } from '../programs/binaries.js';
import { hashesAtRest, putKeys } from '../servers/cluster/contents.js';
import { shortLogFlags } from '../servers/cluster/etcd-flags.js';
import { makeLeader } from '../servers/cluster/membership.js';
import { DEFAULT_TIMING } from '../servers/cluster/options.js';
import { Cluster } from '../servers/cluster.js';

export interface CatchUpReport {
  readonly away: StoreKind;
  readonly leader: StoreKind;
  /** Seconds from the member's start until it serves. */
  readonly seconds: number;
  readonly isBySnapshot: boolean;
  /** Distinct hashes: a single one if all members are equal. */
  readonly hashes: readonly string[];
}

/** Members of each kind miss `entries` entries, and catch up from a leader of the other kind. */
export async function runCatchUp(
  entries: number,
  progress: (line: string) => void = () => {},
): Promise<CatchUpReport[]> {
  const count = Math.max(10, Math.floor(entries / 10));
  const flags = entries < 10_000 ? shortLogFlags(count) : [`--snapshot-count=${count}`];
  // The chosen leader must stay. A Keel hands leadership over if its disk hangs for half of this time.
  flags.push('--election-timeout=6000');
  const cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'etcd', 'keel'], flags });
  const reports: CatchUpReport[] = [];
  let keep = true;
  try {
    for (const [name, leader] of [
      ['m1', 'm3'],
      ['m3', 'm2'],
    ] as const) {
      await makeLeader(cluster, leader);
      const { kind, process } = cluster.member(name);
      await process.stop();
      await putKeys(cluster, `${kind}/`, entries);
      const began = performance.now();
      process.start();
      await process.ready(120_000);
      const seconds = Math.round((performance.now() - began) / 100) / 10;
      const hashes = await hashesAtRest(cluster);
      const isBySnapshot = process.log().includes('applied snapshot');
      reports.push({ away: kind, leader: cluster.member(leader).kind, seconds, isBySnapshot, hashes });
      progress(
        `${kind} missed ${entries} entries and served again after ${seconds} s, ` +
          `${isBySnapshot ? 'by a snapshot' : 'without a snapshot'}; ${hashes.length} different hashes`,
      );
    }
    keep = reports.some((report) => !report.isBySnapshot || report.hashes.length !== 1);
    if (keep) progress(`data and logs: ${cluster.dir}`);
    return reports;
  } finally {
    await cluster.dispose({ keep });
  }
}
