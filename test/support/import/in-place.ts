import { expect } from 'vitest';
import { etcdMinor } from '../binaries.js';
import { Authority } from '../certificates.js';
import { BEGINNING, Epoch } from '../cycles/epoch.js';
import { sleep } from '../member-process.js';
import { APP, addUsers, corruptionChecks } from '../mixed/move.js';
import { MovingCluster } from '../mixed/moving-cluster.js';
import { MixedCluster, shortLogFlags } from '../mixed-cluster.js';

/** Id of a lease that must outlive all three imports. */
const LEASE = '4242';

/**
 * Ends each etcd in turn, and starts Keel with the same flags and the import. The first is stopped, the others are killed.
 * @param meanwhile called before the first import and after each
 */
export async function importEach(cluster: MixedCluster, meanwhile: () => Promise<void>): Promise<void> {
  await meanwhile();
  for (const [i, { name, process }] of cluster.members.entries()) {
    const id = await cluster.idOf(name);
    await (i === 0 ? process.stop() : process.kill9());
    await cluster.startAsKeel(name, ['--import-etcd-data']);
    expect(cluster.member(name).process.log()).toContain("imported etcd's data");
    expect(await cluster.idOf(name)).toBe(id);
    await meanwhile();
  }
  expect(await cluster.ctl('alarm', 'list')).toBe('');
}

/** Imports three etcds with TLS and users, while clients write, hold leases and watch. Checks all that they saw. */
export async function importUnderLoad(revisionsBetween: number): Promise<void> {
  const authority = Authority.make();
  const flags = [...corruptionChecks(), ...shortLogFlags(100), '--bcrypt-cost=4'];
  const cluster = await MixedCluster.start(['etcd', 'etcd', 'etcd'], { flags, authority });
  const moving = new MovingCluster(cluster, APP);
  const version = `3.${etcdMinor()}.0`;
  let keep = true;
  try {
    await addUsers(cluster);
    while ((await cluster.versions()).join() !== version) await sleep(100);
    const granted = await moving.client('m1').run({ kind: 'grant', lease: LEASE, ttl: 3600e6 }, 30_000);
    expect(granted.ok).toBe(true);
    const revision = async (): Promise<number> => {
      const status = await moving.client('m1').status(5000);
      return status.ok ? status.value.revision : sleep(100).then(revision);
    };
    const epoch = new Epoch(moving, BEGINNING, { clients: 6, seed: 1, intervalMs: 40, deadlineMs: 5000 });
    await importEach(cluster, async () => {
      for (const goal = (await revision()) + revisionsBetween; (await revision()) < goal; ) await sleep(100);
      expect(await cluster.hashesAt()).toHaveLength(1);
    }).catch(async (err) => {
      await epoch.abandon();
      throw new Error(`${err.message}; logs are in ${cluster.dir}`, { cause: err });
    });
    const { violations, acknowledged } = await epoch.finish();
    expect(violations.slice(0, 5), `data, logs and history are in ${cluster.dir}`).toEqual([]);
    expect(acknowledged).toBeGreaterThan(3 * revisionsBetween);
    expect(await cluster.ctl('lease', 'keep-alive', '--once', Number(LEASE).toString(16))).toContain('TTL(3600)');
    expect(await cluster.versions()).toEqual([version]);
    keep = false;
  } finally {
    moving.close();
    await cluster.dispose({ keep });
    authority.remove();
  }
}
