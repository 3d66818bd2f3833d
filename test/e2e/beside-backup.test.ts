// @module-tag extended
/** Real members with empty volumes beside their backup. test/store/server/start/beside-backup.test.ts has every way of founding. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, until } from '../support/time/until.js';

/** Returns a stopped member whose volume was moved away after its key has reached the backup. */
async function afterLoss(...flags: string[]) {
  const dir = mkdtempSync(join(tmpdir(), 'keel-beside-backup-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const backup = join(dir, 'backup');
  const options = { size: 1, metricsListener: true, flags: [`--backup-url=${pathToFileURL(backup)}`, ...flags] };
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.dispose());
  const member = cluster.first;
  const withClient = async <T>(work: (client: KeelClient) => Promise<T>): Promise<T> => {
    await using client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: PATIENCE_MS });
    return await work(client);
  };
  await withClient((client) => client.put('owner', 'ann'));
  const metrics = async () => (await fetch(`${member.clientUrl}/metrics`)).text();
  await until(async () => /^keel_backup_revision 2$/m.test(await metrics()), 'the key in the backup');
  await cluster.kill9('m1');
  const volume = `${member.dataDir}.unmounted`;
  renameSync(member.dataDir, volume);

  /** Starts the member, and checks that it stays alive and not ready. */
  const waitsWith = async (reason: RegExp): Promise<RegExpExecArray> => {
    if (!member.process.running) member.process.start();
    const found = await until(() => reason.exec(member.process.log()) ?? undefined, `the reason ${reason}`);
    for (const url of [member.clientUrl, member.metricsUrl]) {
      const statuses = ['livez', 'readyz', 'health'].map(async (path) => (await fetch(`${url}/${path}`)).status);
      expect(await Promise.all(statuses)).toEqual([200, 503, 503]);
    }
    return found;
  };
  const owner = async () => (await withClient((client) => client.get('owner'))).kvs[0]?.value.toString();
  return { cluster, member, backup, volume, waitsWith, owner };
}

test.each([[[]], [['--auto-rejoin']]])(
  'a member without its volume stays alive and not ready, and serves by itself when the volume is back (%j)',
  async (flags) => {
    const { member, volume, waitsWith, owner } = await afterLoss(...flags);
    await waitsWith(/the backup has the keys of an earlier cluster/);
    const { pid } = member.process;
    renameSync(member.dataDir, `${member.dataDir}.empty`);
    renameSync(volume, member.dataDir);
    await member.process.ready();
    expect([await owner(), member.process.pid]).toEqual(['ann', pid]);
  },
);

test('a member waits while its backup cannot be listed, and starts empty with the setting that it logs', async () => {
  const { cluster, member, backup, waitsWith, owner } = await afterLoss();
  renameSync(backup, `${backup}.away`);
  writeFileSync(backup, 'a file in the place of the directory');
  await waitsWith(/cannot be listed \(.*ENOTDIR/);
  // Swap the two while the member is paused, since a missing directory counts as an empty backup.
  cluster.pause('m1');
  rmSync(backup);
  renameSync(`${backup}.away`, backup);
  cluster.resume('m1');
  const [flag] = await waitsWith(/--backup-ignore-history=[\w-]+/);
  await cluster.stop('m1');
  member.process.spec.flags.push(flag);
  await cluster.restart('m1');
  expect(await owner()).toBeUndefined();
});
