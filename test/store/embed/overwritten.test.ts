/** An embedded member over whose files an old copy is written in place, so that every path keeps its inode. */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { MemberConfig } from '../../../src/index.js';
import { memberDefaults } from '../../../src/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { overwrite, pathOf } from '../../support/slips/files.js';
import { LARGE, Ledger, readKeys, SMALL, TINY } from '../../support/slips/ledger.js';
import { PATIENCE_MS, until, untilPasses } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { useMembers } from './members.js';

const { path, start } = useMembers();

/** Each large write then begins a new segment of the log. */
const tuning = { ...memberDefaults().tuning, flushIntervalMs: 20, walSegmentBytes: 200_000, valueFileBytes: 200_000 };

async function startWatched(config: Partial<MemberConfig> = {}, ledger = new Ledger()) {
  const failures: Error[] = [];
  const keel = await start('data', { config: { tuning, ...config }, onFatal: (err) => failures.push(err) });
  await keel.ready;
  const client = new RawClient(new URL(keel.clientUrls[0]!).host);
  onTestFinished(() => client.close());
  const call = async (rpc: string, message: string, request = {}) =>
    expect(await client.call(rpc, `${message}Request`, `${message}Response`, request, PATIENCE_MS)).toMatchObject({
      ok: true,
    });
  return {
    keel,
    client,
    ledger,
    failures,
    flush: () => ledger.mustFlush(client, keel.clientUrls[0]!),
    compact: (revision: number) => call('KV/Compact', 'Compaction', { revision, physical: true }),
    defragment: () => call('Maintenance/Defragment', 'Defragment'),
  };
}

type Watched = Awaited<ReturnType<typeof startWatched>>;

/** `cp` fails if the member deletes a file meanwhile. */
const copyOf = (from: string, to: string) => untilPasses(() => overwrite(from, to));

const OVERWRITTEN = [{ code: 'ERR_PATH_LOST', message: expect.stringMatching(/was overwritten.*runbook/) }];

/** What a member does between the copy and the overwrite. Each leaves other files that the copy lacks. */
const SINCE_THE_COPY: Record<string, (member: Watched) => Promise<Watched>> = {
  'a flush': async (member) => member,
  'a cut of the log': async (member) => {
    for (let i = 0; i < 2; i++) await member.ledger.mustWrite(member.client, LARGE);
    return member;
  },
  'a defragmentation': async (member) => {
    await member.defragment();
    return member;
  },
  'a cut and a restart': async ({ keel, client, ledger }) => {
    await ledger.mustWrite(client, LARGE);
    await keel.stop();
    return startWatched({ walDir: keel.member.config.walDir }, ledger);
  },
};

const PARTS = {
  'its data directory': () => path('data'),
  'its log': () => pathOf('wal', path('data')),
  'its store': () => path('data/member/keel'),
  'its --wal-dir': () => path('wal'),
  'the data directory beside its --wal-dir': () => path('data'),
};

describe('a member over whose files an old copy is written', needsSystem('posix'), () => {
  const cases = Object.keys(PARTS).flatMap((part) => Object.keys(SINCE_THE_COPY).map((since) => [part, since]));

  test.each(cases)('acknowledges no further write, if the copy is of %s before %s', async (part, since) => {
    const first = await startWatched(part.includes('--wal-dir') ? { walDir: path('wal') } : {});
    const dir = PARTS[part as keyof typeof PARTS]();
    await first.ledger.mustWrite(first.client, TINY);
    await copyOf(dir, path('old'));
    const { client, ledger, failures, flush } = await SINCE_THE_COPY[since]!(first);
    await flush();
    await overwrite(path('old'), dir);
    expect(await ledger.write(client, TINY)).toBe(false);
    await until(() => failures.length > 0);
    expect(failures).toMatchObject(OVERWRITTEN);
  });

  test('acknowledges no further write after tar has replaced them', async () => {
    const { client, ledger, flush } = await startWatched();
    await copyOf(path('data'), path('old'));
    await flush();
    await promisify(execFile)('tar', ['-C', path('old'), '-cf', path('old.tar'), '.']);
    await promisify(execFile)('tar', ['-C', path('data'), '-xf', path('old.tar')]);
    expect(await ledger.write(client, TINY)).toBe(false);
  });

  test('has all its keys at its next start, if only its store was overwritten', async () => {
    const [ledger, store] = [new Ledger(), path('data/member/keel')];
    // With the usual sizes, the store has no value files and no tables before its restart.
    const config = { tuning: { ...memberDefaults().tuning, flushIntervalMs: 20 } };
    const first = await startWatched(config, ledger);
    await first.flush();
    await copyOf(store, path('old'));
    await first.flush();
    await first.keel.stop();
    const second = await startWatched(config, ledger);
    await second.flush();
    await overwrite(path('old'), store);
    await second.keel.stop();
    expect(await readKeys((await startWatched()).client)).toEqual(new Set(ledger.acknowledged));
  });

  test('notices it without a request', async () => {
    const { failures, flush } = await startWatched();
    await copyOf(path('data'), path('old'));
    await flush();
    await overwrite(path('old'), path('data'));
    await until(() => failures.length > 0);
    expect(failures).toMatchObject(OVERWRITTEN);
  });
});

test('a member whose files are intact goes on', needsSystem('posix'), async () => {
  const config = { maxWals: 2, snapshotCount: 2, snapshotCatchUpEntries: 1 };
  const { keel, client, ledger, failures, compact, defragment } = await startWatched(config);
  const touch = ['-exec', 'touch', '-c', '-t', '200101010000', '{}', '+'];
  let isOver = false;
  const load = [SMALL, LARGE, TINY].map(async (shape) => {
    for (let i = 0; i < 60 && !isOver; i++) expect(await ledger.write(client, shape)).toBe(true);
  });
  for (let round = 0; round < 3; round++) {
    await ledger.mustWrite(client, LARGE);
    await untilPasses(() => promisify(execFile)('find', [path('data'), ...touch]));
    await copyOf(path('data'), path(`copy-${round}`));
    await compact(2 + round);
    await defragment();
  }
  isOver = true;
  await Promise.all(load);
  await ledger.mustWrite(client, TINY);
  await keel.stop();
  expect(failures).toEqual([]);
  expect(readdirSync(pathOf('wal', path('data')))).not.toContain('0000000000000000-0000000000000000.wal');
  expect(await readKeys((await startWatched()).client)).toEqual(new Set(ledger.acknowledged));
});
