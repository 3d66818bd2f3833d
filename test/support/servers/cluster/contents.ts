/** Fills a cluster, and compares what its members have. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import type { RawClient } from '../../clients/raw-client.js';
import { PATIENCE_MS } from '../../time/until.js';
import type { Cluster } from '../cluster.js';
import { sleep } from '../member-process.js';
import { tryCtl } from './etcdctl.js';

/** Puts `count` keys. */
export async function putKeys(cluster: Cluster, prefix: string, count: number): Promise<void> {
  const client = cluster.connect(cluster.member(await cluster.leader()).endpoint);
  let next = 0;
  const put = async (): Promise<void> => {
    for (let i = next++; i < count; i = next++) {
      const op = { kind: 'put', key: `${prefix}${i}`, value: `${i}`, lease: '0', prev: false } as const;
      const result = await client.run(op, 10_000);
      if (!result.ok) throw new Error(`put ${prefix}${i}: ${result.error.message}`);
    }
  };
  try {
    await Promise.all(Array.from({ length: 100 }, put));
  } finally {
    client.close();
  }
}

/** Distinct versions of the cluster, as its voters report them. */
export async function clusterVersions(cluster: Cluster): Promise<string[]> {
  const found = cluster.serving.map(async ({ clientUrl }) => {
    const url = `${clientUrl}/version`;
    const request = cluster.caFile ? https.get(url, { ca: readFileSync(cluster.caFile) }) : http.get(url);
    const [response] = await once(request, 'response');
    return ((await json(response)) as { etcdcluster: string }).etcdcluster;
  });
  return [...new Set(await Promise.all(found))];
}

/** Hashes of all voters at the newest revision; one if they are equal. Waits until all have it. */
export async function hashesAtRest(cluster: Cluster): Promise<string[]> {
  for (let tries = 0; ; tries++) {
    const { out } = await tryCtl(cluster, ['endpoint', 'hashkv', '-w', 'json']);
    const all = (out === '' ? [] : JSON.parse(out)) as { HashKV: { header: { revision: number }; hash: number } }[];
    const found = new Set(all.map(({ HashKV }) => `${HashKV.header.revision} ${HashKV.hash}`));
    if ((found.size === 1 && all.length === cluster.endpoints.length) || tries === 20) return [...found];
    await sleep(100);
  }
}

/** Hashes of all voters at the revision of now, which may soon be followed by others; one if they are equal. */
export async function hashesUnderLoad(cluster: Cluster): Promise<string[]> {
  const clients = cluster.endpoints.map((endpoint) => cluster.connect(endpoint));
  try {
    const status = await (clients[0] as RawClient).status(5000);
    if (!status.ok) throw new Error(`no status: ${status.error.message}`);
    const { revision } = status.value;
    const found = new Set<string>();
    for (const client of clients) {
      for (let tries = 0; ; tries++) {
        const result = await client.hashKv(revision);
        if (result.ok) {
          found.add(`${revision} ${result.value.hash}`);
          break;
        }
        // A member that is behind refuses a revision of the future.
        if (tries === 50) throw new Error(`${client.endpoint} has no hash at ${revision}: ${result.error.message}`);
        await sleep(100);
      }
    }
    return [...found];
  } finally {
    for (const client of clients) client.close();
  }
}

/** Waits until the members have one revision, and returns their distinct hashes. @throws Error if a member gives no hash */
export async function convergedHashes(cluster: Cluster): Promise<number[]> {
  const revision = await cluster.converged();
  const hashes = cluster.names.map(async (name) => {
    const result = await cluster.client(name).hashKv(revision, PATIENCE_MS);
    if (!result.ok) throw new Error(`${name} has no hash at ${revision}: ${result.error.message}`);
    return result.value.hash;
  });
  return [...new Set(await Promise.all(hashes))];
}
