// @module-tag extended
/** The flags on backups, compaction and limits have their effect in the real program. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { runKeelutl } from '../support/programs/utl.js';
import { ctlFlags } from '../support/servers/cluster/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, until, untilPasses } from '../support/time/until.js';

const QUOTA = '--quota-backend-bytes=2000000';
const LARGE_VALUE = 'x'.repeat(50_000);
const NO_SPACE = 'database space exceeded';

async function startMember(...flags: string[]) {
  const cluster = await Cluster.start({ size: 1, flags });
  onTestFinished(() => cluster.dispose());
  const client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(() => client.close());
  return {
    cluster,
    client,
    put: async (key: string, value: string) => (await client.put(key, value)).header.revision,
    get: async (key: string, revision = 0) => (await client.get(key, { revision })).kvs[0]?.value.toString(),
  };
}

function backupDirectory(): { dir: string; url: string } {
  const dir = mkdtempSync(join(tmpdir(), 'keel-data-flags-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, url: pathToFileURL(join(dir, 'backup')).href };
}

async function backedUp({ first }: Cluster, revision: number): Promise<void> {
  await until(async () => {
    const metrics = await (await fetch(`${first.clientUrl}/metrics`)).text();
    return Number(/^keel_backup_revision (\d+)$/m.exec(metrics)?.[1]) >= revision;
  }, `revision ${revision} in the backup`);
}

test('each key of --backup-encrypt-to restores the cluster, to the newest state or to --restore-time', async () => {
  const { dir, url } = backupDirectory();
  const identities = [await generateIdentity(), await generateIdentity()];
  const recipients = await Promise.all(identities.map(identityToRecipient));
  const lost = await startMember(`--backup-url=${url}`, `--backup-encrypt-to=${recipients.join()}`);
  await backedUp(lost.cluster, 1);
  await backedUp(lost.cluster, await lost.put('key', 'good'));
  // The state of a time may lack the writes of the two seconds before that time.
  await sleep(2100);
  const beforeMistake = new Date().toISOString();
  await sleep(100);
  const lastRevision = await lost.put('key', 'mistake');
  await backedUp(lost.cluster, lastRevision);
  await lost.cluster.kill9('m1');

  const otherKey = await generateIdentity();
  const restore = (identity: string, ...flags: string[]) => {
    writeFileSync(join(dir, 'key'), `${otherKey}\n${identity}\n`);
    return startMember('--auto-rejoin', `--restore-from=${url}`, `--restore-identity-file=${dir}/key`, ...flags);
  };
  const newest = await restore(identities[0]!);
  expect(await newest.get('key')).toBe('mistake');
  const earlier = await restore(identities[1]!, `--restore-time=${beforeMistake}`);
  expect(await earlier.get('key')).toBe('good');

  await expect(earlier.get('key', lastRevision)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
  expect(await earlier.put('key', 'restored')).toBe(lastRevision + 1_000_000_001);
  await earlier.cluster.kill9('m1');
  await earlier.cluster.restart('m1');
  expect(await untilPasses(() => earlier.get('key'))).toBe('restored');
});

test('--backup-retention deletes the files of older states, and the newest state stays restorable', async () => {
  const { dir, url } = backupDirectory();
  const { cluster, put } = await startMember(`--backup-url=${url}`, '--backup-retention=2s');
  const snapshots = () =>
    readdirSync(join(dir, 'backup'), { recursive: true, encoding: 'utf8' }).filter((name) => name.includes('.snap'));
  await backedUp(cluster, 1);
  const [oldest] = snapshots();
  expect(oldest).toBeDefined();
  const revision = await put('key', 'value');
  expect(await runKeelctl({ args: [...ctlFlags(cluster), 'backup', 'now'] })).toMatchObject({ code: 0 });
  await until(() => !snapshots().includes(oldest!), 'the deletion of the oldest snapshot');
  await cluster.stop('m1');

  expect(await runKeelutl(['backup', 'verify', url])).toMatchObject({ code: 0 });
  expect(await runKeelutl(['backup', 'export', url, join(dir, 'newest.db')])).toMatchObject({ code: 0 });
  const { out } = await runKeelutl(['snapshot', 'status', join(dir, 'newest.db'), '-w', 'json']);
  expect(JSON.parse(out)).toMatchObject({ revision, totalKey: 1 });
});

test('--auto-compaction-retention drops old revisions but no current value, and nothing else compacts', async () => {
  const members = await Promise.all([startMember(), startMember('--auto-compaction-retention=1s')]);
  for (const { put } of members) {
    await put('untouched', 'current');
    for (const value of ['old', 'new']) await put('key', value);
  }
  const [plain, compacting] = members;
  await untilPasses(() => expect(compacting.get('key', 3)).rejects.toMatchObject({ code: 'ERR_COMPACTED' }));
  expect([await compacting.get('untouched'), await compacting.get('key')]).toEqual(['current', 'new']);
  expect(await plain.get('key', 3)).toBe('old');
});

test('--adaptive-compaction keeps the history while there is room, and then lets a writer go on', async () => {
  const { put, get } = await startMember(QUOTA, '--adaptive-compaction');
  const first = await put('key', 'old');
  await put('key', 'new');
  expect(await get('key', first)).toBe('old');
  // These values take twice the quota.
  for (let i = 0; i < 80; i++) await untilPasses(() => put('key', LARGE_VALUE));
  await expect(get('key', first)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
});

test('--auto-defrag clears the NOSPACE alarm after a compaction', async () => {
  const { client, put } = await startMember(QUOTA, '--auto-defrag');
  const fill = async () => {
    for (let i = 0; i < 80; i++) await put('key', LARGE_VALUE);
  };
  await expect(fill()).rejects.toThrow(NO_SPACE);
  await expect.poll(async () => (await client.maintenance.alarms()).alarms).toMatchObject([{ alarm: 'NOSPACE' }]);
  await client.compact((await client.get('key')).header.revision);
  await untilPasses(() => put('key', LARGE_VALUE));
  expect((await client.maintenance.alarms()).alarms).toEqual([]);
});

test('--max-txn-ops and --max-request-bytes admit a request within the limit, and none beyond it', async () => {
  const { client, put } = await startMember('--max-txn-ops=200', '--max-request-bytes=10000');
  const txn = (length: number) => client.txn({ success: Array.from({ length }, (_, i) => Op.put(`k${i}`, '')) });
  await txn(200);
  await expect(txn(201)).rejects.toThrow('too many operations');
  await put('key', 'x'.repeat(9000));
  await expect(put('key', 'x'.repeat(10_001))).rejects.toThrow('request is too large');
  expect((await client.get('key')).header.revision).toBe(3);
});
