import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { MemberConfig } from '../../../src/index.js';
import { memberDefaults } from '../../../src/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { listing, pathOf } from '../../support/slips/files.js';
import { LARGE, Ledger, readKeys, TINY } from '../../support/slips/ledger.js';
import { until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { useMembers } from './members.js';

const { path, start } = useMembers();

/** Each large write then begins a new segment of the log and a new value file, and the member deletes old segments. */
const SMALL_FILES = {
  maxWals: 1,
  snapshotCount: 2,
  snapshotCatchUpEntries: 1,
  tuning: { ...memberDefaults().tuning, walSegmentBytes: 200_000, valueFileBytes: 200_000 },
};

async function startWatched(config: Partial<MemberConfig> = {}) {
  const failures: Error[] = [];
  const keel = await start('data', { config, onFatal: (err) => failures.push(err) });
  await keel.ready;
  const url = keel.clientUrls[0]!;
  const client = new RawClient(new URL(url).host);
  onTestFinished(() => client.close());
  return { keel, url, client, failures, ledger: new Ledger() };
}

describe('an embedded member', needsSystem('posix'), () => {
  test.each(['data', 'store', 'segment'] as const)(
    'fails once, and can be stopped, if its %s is deleted',
    async (target) => {
      const { keel, client, failures, ledger } = await startWatched(SMALL_FILES);
      for (let i = 0; i < 3; i++) await ledger.mustWrite(client, LARGE);
      // This write is synced after the last segment has got its name.
      await ledger.mustWrite(client, TINY);
      rmSync(pathOf(target, path('data')), { recursive: true, maxRetries: 5 });
      await until(() => failures.length > 0);
      await keel.stop();
      expect(failures).toMatchObject([{ code: 'ERR_PATH_LOST', message: expect.stringContaining('deleted or moved') }]);
    },
  );

  test('whose --wal-dir is moved ends its watches, rejects requests, and reports that it has no leader', async () => {
    const { url, client } = await startWatched({ walDir: path('wal') });
    const watchEnd = await new Promise<string>((resolve) => {
      const created = (): void => renameSync(path('wal'), path('aside'));
      const handlers = { created, batch: () => {}, end: ({ message }: { message: string }) => resolve(message) };
      client.watch({ key: 'a', rangeEnd: '', startRevision: 0 }, handlers);
    });
    const message = 'keel: this member has lost its data directory; use another member';
    expect(watchEnd).toBe(message);
    expect(await client.status(60_000)).toEqual({ ok: false, error: { code: 14, message } });
    const page = async (name: string): Promise<string> => (await fetch(`${url}/${name}`)).text();
    expect(await page('health?serializable=true')).toContain('"health":"false","reason":"DATA DIRECTORY LOST"');
    expect(await page('readyz')).toContain('the data directory was deleted, moved or replaced');
    expect(await page('livez')).toBe('ok\n');
    expect(await page('metrics')).toMatch(/^etcd_server_has_leader 0$[\s\S]*^etcd_server_is_leader 0$/m);
  });

  test('that is stopped right after its directory was replaced leaves the new directory alone, and does not fail', async () => {
    const { keel, client, failures, ledger } = await startWatched();
    await ledger.mustWrite(client, LARGE);
    cpSync(path('data'), path('copy'), { recursive: true, filter: (name) => !name.endsWith('.wal') });
    renameSync(path('data'), path('aside'));
    renameSync(path('copy'), path('data'));
    const copy = listing(path('data'));
    await new Promise<void>((done) => keel.member.stop(done));
    await keel.stop();
    expect(listing(path('data'))).toEqual(copy);
    expect(failures).toEqual([]);
    const again = await startWatched({ dataDir: path('aside') });
    expect(await readKeys(again.client)).toEqual(new Set(ledger.acknowledged));
  });

  test('goes on after its lock files are deleted and its symbolic links are changed', async () => {
    for (const dir of ['disk/member', 'wal-disk', 'other']) mkdirSync(path(dir), { recursive: true });
    symlinkSync(path('disk'), path('data'));
    symlinkSync(path('wal-disk'), path('disk/member/wal'));
    const { keel, client, failures, ledger } = await startWatched(SMALL_FILES);
    for (const name of ['disk/member/lock', 'disk/member/keel/db-1/LOCK', 'data', 'disk/member/wal'])
      unlinkSync(path(name));
    for (const link of ['data', 'disk/member/wal']) symlinkSync(path('other'), path(link));
    for (let i = 0; i < 10; i++) await ledger.mustWrite(client, LARGE);
    // The member compares its paths within this time.
    await sleep(1000);
    await ledger.mustWrite(client, TINY);
    await keel.stop();
    expect(failures).toEqual([]);
    expect(readdirSync(path('other'))).toEqual([]);
    unlinkSync(path('disk/member/wal'));
    symlinkSync(path('wal-disk'), path('disk/member/wal'));
    const again = await startWatched({ dataDir: path('disk') });
    expect(await readKeys(again.client)).toEqual(new Set(ledger.acknowledged));
  });
});
