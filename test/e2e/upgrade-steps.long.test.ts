/** Follows the upgrade steps of docs/store/versions.md on a cluster as production has it: with TLS, users and a backup. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient, KeelError } from '../../src/client/index.js';
import { expectNoneLost, Writers } from '../support/clients/writers.js';
import { runKeelctlProgram } from '../support/programs/ctl.js';
import { hashesAtRest } from '../support/servers/cluster/contents.js';
import { ctl, ctlFlags } from '../support/servers/cluster/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { untilPasses } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const KEY_PREFIX = 'app/';

test('an upgrade with TLS, users and a backup, and the way back, keep every write, watch event and lease', {
  timeout: 900_000,
  ...needs('keel-previous', 'etcdctl'),
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-upgrade-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  mkdirSync(join(dir, 'backup'));
  const backup = pathToFileURL(join(dir, 'backup')).href;
  await using cluster = await Cluster.start({
    kind: 'keel-previous',
    tls: 'both',
    users: true,
    appPrefix: KEY_PREFIX,
    keelFlags: [`--backup-url=${backup}`],
  });
  await using client = new KeelClient({
    endpoints: cluster.endpoints,
    tls: { ca: readFileSync(cluster.caFile as string) },
    auth: { name: 'app', password: 'secret' },
    requestTimeoutMs: 60_000,
  });
  await using live = await client.namespace(KEY_PREFIX).text().live();
  const seen = new Set<string>();
  await using watch = client.watch(KEY_PREFIX, { prefix: true });
  watch.on('event', ({ kv }) => seen.add(String(kv.key)));
  await watch.created();
  await using registration = await client.namespace(KEY_PREFIX).text().register('service', 'up', { ttl: 60 });
  let losses = 0;
  registration.on('lost', () => losses++);
  const writers = new Writers(
    async (n, writer) => {
      const key = `${KEY_PREFIX}${writer}/${n}`;
      try {
        await client.put(key, 'x'.repeat(n % 10 === 0 ? 5000 : 100));
        return key;
      } catch (err) {
        if (err instanceof KeelError && err.mayHaveHappened) return undefined;
        throw err;
      }
    },
    { count: 8, pauseMs: 5 },
  );

  for (const [kind, snapshot] of [
    ['keel', 'before-upgrade.db'],
    ['keel-previous', 'before-going-back.db'],
  ] as const) {
    const save = [...ctlFlags(cluster, [cluster.first]), 'snapshot', 'save', join(dir, snapshot)];
    expect(await runKeelctlProgram({ args: save })).toMatchObject({ code: 0 });
    for (const name of cluster.names) {
      await writers.waitForMore(300);
      await cluster.stop(name);
      await cluster.startAs(name, kind);
      await untilPasses(() => ctl(cluster, 'endpoint', 'health'));
    }
    await writers.waitForMore(300);
    await expectInBackup(backup, [...writers.acknowledged]);
  }
  await writers.stop();

  const { acknowledged } = writers;
  const stored = await client.get(KEY_PREFIX, { prefix: true, keysOnly: true });
  const keys = stored.kvs.map(({ key }) => String(key));
  expectNoneLost(acknowledged, keys, 'the cluster');
  await untilPasses(async () => expectNoneLost(acknowledged, seen, 'the watch'));
  await live.reached(stored.header.revision);
  expect([live.size, losses]).toEqual([keys.length, 0]);
  expect(await hashesAtRest(cluster)).toHaveLength(1);
});

/** Waits until the backup has caught up with these writes, and gives them to a new member. */
async function expectInBackup(url: string, acknowledged: readonly string[]): Promise<void> {
  await untilPasses(async () => {
    await using restored = await Cluster.start({ size: 1, keelFlags: ['--auto-rejoin', `--restore-from=${url}`] });
    await using root = new KeelClient({ endpoints: restored.endpoints, auth: { name: 'root', password: 'secret' } });
    const { kvs } = await root.get(KEY_PREFIX, { prefix: true, keysOnly: true });
    expectNoneLost(
      acknowledged,
      kvs.map(({ key }) => String(key)),
      'the restored backup',
    );
  });
}
