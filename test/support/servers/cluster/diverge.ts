import { storeFolder } from '../../../../src/store/embed/offline.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { done, withEnv } from '../../../../src/tools/offline/env.js';
import { until } from '../../time/until.js';
import type { Cluster } from '../cluster.js';

/** Restarts a member whose store has a wrong row in place of the next entry, and writes at another member until the verdict is in. */
export async function diverge(cluster: Cluster, name: string): Promise<void> {
  const { dataDir, process: member } = cluster.member(name);
  const url = `http://${cluster.members.find((other) => other.name !== name)!.endpoint}/v3/kv/put`;
  const put = async () => (await fetch(url, { method: 'POST', body: '{"key":"aw=="}' })).text();
  // After a restart the member is a follower, so the next entry has the term of the last one.
  await cluster.stop(name);
  await cluster.restart(name);
  await cluster.stop(name);
  await put();
  await withEnv(async (env) => {
    const backend = await done<StoredBackend>((cb) => openBackend(env, storeFolder(dataDir), OFFLINE_RULES, cb));
    backend.put(Bucket.meta, Buffer.from('skew'), Buffer.from('skew'));
    backend.setApplied(backend.appliedIndex + 1, backend.appliedTerm);
    await done<null>((cb) => backend.close((err) => cb(err, null)));
  });
  await cluster.restart(name);
  // Members record their hashes at every 64th entry.
  for (let i = 0; i < 70; i++) await put();
  await until(() => member.log().includes('state differs from the majority'), `${name} hears the verdict`);
}
