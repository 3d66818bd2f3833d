// @module-tag extended
/**
 * All three members are restarted, one after the other and twice over, while clients read, write, watch and hold a
 * lease. A stop lets the calls under way come to their end, hands leadership on and tells the clients to go elsewhere:
 * nothing that the client may try again comes out as an error, and nothing is lost.
 */

import { expect, onTestFinished, test } from 'vitest';
import { KEEL_VERSION, minorPlus, STORAGE_VERSION } from '../../src/base/release/versions.js';
import { KeelClient, KeelError } from '../../src/client/index.js';
import { findProgram, KEEL_PROGRAM, kindUnderTest, missing } from '../support/programs/binaries.js';
import { PREVIOUS_VERSION } from '../support/releases/versions.js';
import { hashesAtRest } from '../support/servers/cluster/contents.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, until, untilPasses } from '../support/time/until.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const kind = kindUnderTest();
const WORKERS = 8;
/** The number of writes that must be acknowledged before each restart. */
const WRITES_BETWEEN = 300;
const OPTIONS = { timeout: 480_000 };

test(`${kind}: a rolling restart under load`, { ...OPTIONS, ...skipFor(missing(kind)) }, () =>
  restartTwice(process.env.KEEL_TEST_UPGRADE_FROM),
);

test(
  'a rolling upgrade from the previous release and back loses no write',
  { ...OPTIONS, ...needs('keel-previous') },
  () => restartTwice(findProgram('keel-previous')),
);

test('members tell each other their Keel version, beside the previous release and an etcd', {
  ...OPTIONS,
  ...needs('keel-previous', 'etcd-3.7'),
}, async () => {
  await using cluster = await Cluster.start({ kinds: ['keel', 'keel', 'keel-previous', 'etcd-3.7'] });
  const told = (version: string) => () =>
    cluster.member('m1').process.log().includes(`"remote-keel-version":"${version}"`);
  await until(told(KEEL_VERSION), 'the other member of this release has told its version');
  await until(told(PREVIOUS_VERSION === '0.12.0' ? 'unknown' : PREVIOUS_VERSION), 'the previous release is connected');
  // Without the etcd, the quorum needs all three Keels. Without a Keel of this release, it needs the etcd.
  for (const away of ['m4', 'm2']) {
    await cluster.stop(away);
    for (const { name, endpoint } of cluster.members.filter(({ name }) => name !== away)) {
      await using client = new KeelClient({ endpoints: [endpoint] });
      await untilPasses(() => client.put(name, away));
    }
    await cluster.restart(away);
  }
  expect(await hashesAtRest(cluster)).toHaveLength(1);
});

/** @param old the program of an earlier build: the first restart upgrades its members, the second returns to it */
async function restartTwice(old: string | undefined): Promise<void> {
  const cluster = await Cluster.start({ kind: old ? 'keel' : kind, program: old, electionMs: 1000 });
  onTestFinished(() => cluster.dispose());
  const client = new KeelClient({ endpoints: cluster.endpoints });
  onTestFinished(() => client.close());
  const needsDowngrade =
    old !== undefined && minorPlus((await client.maintenance.status()).version, 0) !== STORAGE_VERSION;
  let stopped = false;
  const failures: string[] = [];
  let reads = 0;
  let writes = 0;
  const note = (what: string, err: unknown) =>
    void failures.push(`${what}: ${err instanceof KeelError ? `${err.code} ${err.message}` : String(err)}`);

  // Each worker has a key of its own, which it counts up: what it reads is what it wrote last, or what it could not
  // know the end of, since that was sent and not answered. Such a write is the only thing that may fail.
  const acked = Array.from({ length: WORKERS }, (): number[] => []);
  const revisions = new Map<string, number>();
  const unsure = Array.from({ length: WORKERS }, () => new Set<number>());
  const work = async (worker: number): Promise<void> => {
    const key = `count/${worker}`;
    for (let n = 1; !stopped; n++) {
      try {
        const { header } = await client.kv.put(key, String(n));
        revisions.set(`${key} ${n}`, header.revision);
        writes++;
        acked[worker]?.push(n);
      } catch (err) {
        if (err instanceof KeelError && err.mayHaveHappened) unsure[worker]?.add(n);
        else note(`put ${key} ${n}`, err);
      }
      try {
        const { kvs } = await client.kv.get(key);
        reads++;
        const value = Number(kvs[0]?.value.toString() ?? 0);
        if (value !== (acked[worker]?.at(-1) ?? 0) && !unsure[worker]?.has(value))
          failures.push(`get ${key}: ${value}, not ${n}`);
      } catch (err) {
        note(`get ${key} ${n}`, err);
      }
      await new Promise((done) => setTimeout(done, 2));
    }
  };

  const seen = Array.from({ length: WORKERS }, (): number[] => []);
  const watch = client.watch('count/', { prefix: true });
  const watching = (async () => {
    for await (const { events } of watch) {
      for (const { kv } of events)
        seen[Number(kv.key.toString().slice('count/'.length))]?.push(Number(kv.value.toString()));
    }
  })().catch((err: unknown) => note('watch', err));
  const { id } = await client.lease.grant(5);
  const alive = client.lease.keepAlive(id);

  const workers = Array.from({ length: WORKERS }, (_, worker) => work(worker));
  for (let round = 0; round < 2; round++) {
    // An upgraded cluster has risen; a downgrade then lets the older build return.
    if (needsDowngrade && round === 1) {
      const storageVersion = async () => {
        const all = await Promise.all(cluster.endpoints.map((endpoint) => client.maintenance.status(endpoint)));
        return [...new Set(all.map((status) => status.storageVersion))].join();
      };
      await expect.poll(storageVersion).toBe(STORAGE_VERSION);
      await client.maintenance.downgrade('enable', minorPlus(STORAGE_VERSION, -1));
      await expect.poll(storageVersion).toBe(minorPlus(STORAGE_VERSION, -1));
    }
    for (const name of cluster.names) {
      const before = writes;
      await expect.poll(() => writes).toBeGreaterThanOrEqual(before + WRITES_BETWEEN);
      expect(await cluster.stop(name)).toBe('was ended by SIGTERM');
      if (old) cluster.member(name).process.spec.program = round === 0 ? KEEL_PROGRAM : old;
      await cluster.restart(name);
    }
  }
  stopped = true;
  await Promise.all(workers);
  expect((await client.lease.timeToLive(id)).ttl).toBeGreaterThan(0);
  const missed = () =>
    acked.flatMap((list, worker) => list.filter((n) => !seen[worker]?.includes(n)).map((n) => `count/${worker} ${n}`));
  const until = Date.now() + PATIENCE_MS;
  while (missed().length > 0 && Date.now() < until) await new Promise((done) => setTimeout(done, 50));
  // For each missed event, find out whether the watch or the store lost it.
  for (const name of missed()) {
    const [key = '', n = ''] = name.split(' ');
    const revision = revisions.get(name) ?? 0;
    const kv = (await client.kv.get(key, { revision })).kvs[0];
    const there = kv?.value.toString() === n && kv.modRevision === revision;
    failures.push(`watch: no ${name} of revision ${revision}, which is ${there ? '' : 'not '}in the store`);
  }
  expect(failures).toEqual([]);
  for (const [worker, list] of seen.entries()) {
    expect(new Set(list).size, `count/${worker} without repetition`).toBe(list.length);
    const known = new Set([...(acked[worker] ?? []), ...(unsure[worker] ?? [])]);
    expect(list.filter((n) => !known.has(n))).toEqual([]);
  }
  watch.cancel();
  await watching;
  alive.stop();
  console.info(
    `${writes} writes and ${reads} reads beside ${2 * cluster.names.length} restarts, ${unsure.flatMap((set) => [...set]).length} writes without an answer`,
  );
  expect(failures).toEqual([]);
}
