import { storeFolder } from '../../../../src/store/embed/offline.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { done, withEnv } from '../../../../src/tools/offline/env.js';
import { PATIENCE_MS, until } from '../../time/until.js';
import type { Cluster } from '../cluster.js';

/** Restarts a member whose store has a wrong row in place of the next entry, and writes at another member until it is in quarantine. */
export async function diverge(cluster: Cluster, name: string): Promise<void> {
  await plantWrongRow(cluster, name);
  await writeUntilQuarantined(cluster, name);
}

/** The member serves afterwards. The last of the three members is left stopped, so that no majority can find the row yet. */
export async function plantWrongRow(cluster: Cluster, name: string): Promise<void> {
  // After a restart the member is a follower, so the next entry has the term of the last one.
  await cluster.stop(name);
  await cluster.restart(name);
  await until(async () => {
    const statuses = [...(await cluster.statuses(PATIENCE_MS)).values()];
    return new Set(statuses.map(({ raftAppliedIndex }) => raftAppliedIndex)).size === 1;
  }, 'all members have applied the same entries');
  await cluster.stop(name);
  await putBeside(cluster, name);
  await withEnv(async (env) => {
    const folder = storeFolder(cluster.member(name).dataDir);
    const backend = await done<StoredBackend>((cb) => openBackend(env, folder, OFFLINE_RULES, cb));
    backend.put(Bucket.meta, Buffer.from('skew'), Buffer.from('skew'));
    backend.setApplied(backend.appliedIndex + 1, backend.appliedTerm);
    await done<null>((cb) => backend.close((err) => cb(err, null)));
  });
  await cluster.stop(cluster.names.at(-1)!);
  await cluster.restart(name);
}

export async function writeUntilQuarantined(cluster: Cluster, name: string): Promise<void> {
  const { process: member } = cluster.member(name);
  await cluster.restart(cluster.names.at(-1)!);
  await until(async () => {
    await putBeside(cluster, name);
    return member.log().includes('state differs from the majority');
  }, `the quarantine of ${name}`);
}

async function putBeside(cluster: Cluster, name: string): Promise<void> {
  const other = cluster.client(cluster.names.find((other) => other !== name)!);
  await other.call('KV/Put', 'PutRequest', 'PutResponse', { key: Buffer.from('k') }, PATIENCE_MS);
}
