// @module-tag extended
/** `keelutl backup` on the files of a real member. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { memberDefaults, nullLogger, startMember } from '../../../src/index.js';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { untilPasses } from '../../support/time/until.js';
import { skipFor } from '../../support/vitest/tiers.js';

const POSIX = skipFor(process.platform === 'win32' ? 'Windows has neither signals nor modes' : undefined);

let base: string;
/** A fresh copy of the backup, and an empty folder for the output. */
let dir: string;
let url: string;
let out: string;
let history: string;
/** Time between the revisions 3 and 4. */
let between: string;
let metrics: string;

async function withMember(
  config: object,
  work: (ctl: (...args: string[]) => Promise<string>, origin: string) => Promise<void>,
) {
  const keel = await startMember({
    config,
    listenPeerUrls: [],
    listenClientUrls: ['http://127.0.0.1:0'],
    logger: nullLogger,
  });
  try {
    await keel.ready;
    const origin = keel.clientUrls[0]!;
    await work(async (...args) => {
      const { code, out, err } = await runKeelctl({ args: ['--endpoints', origin, '--command-timeout=60s', ...args] });
      expect(code, err).toBe(0);
      return out;
    }, origin);
    await untilPasses(() => expect(keel.member.metrics().backup?.lagSeconds ?? 0).toBe(0));
  } finally {
    await keel.stop();
  }
}

function files(kind: 'snapshots' | 'log', root = dir): string[] {
  const folder = join(root, 'v2', readdirSync(join(root, 'v2'))[0]!, kind);
  return readdirSync(folder)
    .sort()
    .flatMap((name) => (name.startsWith('.') || name.endsWith('.sum') ? [] : [join(folder, name)]));
}

/** Makes revisions 2 to 6 in five runs of a member, so that each is in a file of its own, and snapshots at revision 1 and at revision 5. */
beforeAll(async () => {
  base = mkdtempSync(join(tmpdir(), 'keelutl-backup-'));
  const made = join(base, 'made');
  const config = { dataDir: join(base, 'data'), backupUrl: pathToFileURL(made).href, bcryptCost: 4 };
  await withMember(config, async (ctl) => {
    await untilPasses(() => expect(files('snapshots', made)).toHaveLength(1));
    await ctl('role', 'add', 'reader');
    await ctl('user', 'add', 'ada:secret');
    const lease = (await ctl('lease', 'grant', '3600')).split(' ')[1]!;
    await ctl('put', 'a', 'x'.repeat(6000), `--lease=${lease}`);
  });
  await withMember(config, async (ctl) => void (await ctl('put', 'b', '1')));
  const now = Date.now();
  between = new Date(now).toISOString();
  await untilPasses(() => expect(Date.now()).toBeGreaterThan(now));
  await withMember(config, async (ctl) => void (await ctl('del', 'a')));
  await withMember(config, async (ctl) => void (await ctl('put', 'b', '2')));
  // A request that changes nothing makes the log larger than the store, so that a snapshot is due.
  await withMember(
    { ...config, tuning: { ...memberDefaults().tuning, backupLogBytes: 50_000 } },
    async (ctl, origin) => {
      await ctl('del', 'x'.repeat(50_000));
      await untilPasses(() => expect(files('snapshots', made)).toHaveLength(2));
      await ctl('put', 'c', '1');
      const scrape = async () => (metrics = await (await fetch(`${origin}/metrics`)).text());
      await untilPasses(async () => expect(await scrape()).toContain('keel_backup_revision 6\n'));
    },
  );
  history = readdirSync(join(made, 'v2'))[0]!;
}, 180_000);
afterAll(() => rmSync(base, { recursive: true, force: true }));

beforeEach(() => {
  const own = mkdtempSync(join(base, 'case-'));
  dir = join(own, 'backup');
  cpSync(join(base, 'made'), dir, { recursive: true });
  url = pathToFileURL(dir).href;
  out = join(own, 'out', 'state.db');
  mkdirSync(dirname(out));
});

const backup = (...args: string[]) => runKeelutl(['backup', ...args]);
const exportTo = (...flags: string[]) => backup('export', url, out, ...flags);
const nameOf = (path: string): string => path.slice(dir.length + 1).replaceAll('\\', '/');

/** The file of the log in which a revision was made. */
function logOf(revision: number): string {
  return files('log').find((path) => new RegExp(`\\d{16}-${revision}-`).test(path))!;
}

function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at % bytes.length]! ^= 1;
  writeFileSync(path, bytes);
}

describe('an intact backup', () => {
  test('is listed as one range, in each format', async () => {
    expect((await backup('list', url)).out).toMatch(
      /^history \S+ \(snapshots: 2, .*\n {2}revisions 1 to 6, from 2\S+Z to 2\S+Z\n$/,
    );
    const [listed] = JSON.parse((await backup('list', url, '-w', 'json')).out);
    expect(listed).toMatchObject({ history, ranges: [{ firstRevision: 1, lastRevision: 6 }] });
    expect((await backup('list', url, '-w', 'table')).out).toContain('LAST REVISION');
    expect(await backup('verify', url)).toMatchObject({ code: 0, out: expect.stringContaining('no file is missing') });
  });

  test('has its age in the metrics', () => {
    expect(metrics).toMatch(/^keel_backup_newest_write_age_seconds [\d.]+$/m);
    expect(metrics).toMatch(/^keel_backup_lag_seconds 0$/m);
  });

  test('gives the keys, history, leases, users and roles of a time', async () => {
    expect((await exportTo('--time', between)).out).toMatch(/^Snapshot of revision 3 /);
    expect(readdirSync(dirname(out))).toEqual(['state.db']);
    const dataDir = join(dirname(out), 'restored');
    expect((await runKeelutl(['snapshot', 'restore', out, '--data-dir', dataDir])).code).toBe(0);
    await withMember({ dataDir }, async (ctl) => {
      expect(await ctl('get', '', '--prefix', '--keys-only')).toBe('a\n\nb\n\n');
      expect(await ctl('get', '', '--prefix', '--keys-only', '--rev=2')).toBe('a\n\n');
      expect(await ctl('lease', 'list')).toContain('found 1 leases');
      expect([await ctl('user', 'list'), await ctl('role', 'list')]).toEqual(['ada\n', 'reader\n']);
    });
  });

  test.each([2, 4, 5, 6])('gives revision %d', async (revision) => {
    expect((await exportTo(`--revision=${revision}`)).code).toBe(0);
    expect(JSON.parse((await runKeelutl(['snapshot', 'status', out, '-w', 'json'])).out).revision).toBe(revision);
  });

  test('shows progress on a terminal', async () => {
    const { err } = await runKeelutl(['backup', 'export', url, out], true);
    expect(err).toMatch(/Reading the snapshot \[.*Applying the log \[.*Saving \[/s);
  });

  test('gives a file that only its owner can read', POSIX, async () => {
    await exportTo();
    expect(statSync(out).mode & 0o777).toBe(0o600);
  });
});

describe('a damaged backup', () => {
  test('has each flipped bit and each cut named by verify', async () => {
    const all = [...files('snapshots'), ...files('log')];
    const damage = fc.tuple(fc.constantFrom(...all), fc.nat(), fc.boolean());
    const property = fc.asyncProperty(damage, async ([path, at, isCut]) => {
      const bytes = readFileSync(path);
      if (isCut) writeFileSync(path, bytes.subarray(0, at % bytes.length));
      else flip(path, at);
      const result = await backup('verify', url).finally(() => writeFileSync(path, bytes));
      expect(result).toMatchObject({ code: 1, out: expect.stringContaining(`\n  ${nameOf(path)} `) });
    });
    await fc.assert(property, { numRuns: 20 });
  });

  test('is exported from an older snapshot if the newest is damaged', async () => {
    const newest = files('snapshots')[1]!;
    flip(newest, 300);
    const { out, err } = await exportTo();
    expect(out).toMatch(/^Snapshot of revision 6 /);
    expect(err).toContain(`Warning: ${nameOf(newest)} fails its checksum`);
  });

  test.each([
    ['missing', (path: string) => rmSync(path), 'is missing, between'],
    ['damaged', (path: string) => flip(path, 40), 'fails its checksum'],
  ])('has the states around a %s file of the log', async (_, spoil, text) => {
    spoil(logOf(4));
    const ranges = /revisions 1 to 3, .*\n {2}revisions 5 to 6, /;
    const verified = await backup('verify', url);
    expect(verified).toMatchObject({ code: 1, out: expect.stringContaining(text) });
    expect(verified.out).toMatch(ranges);
    const refused = await exportTo('--revision=4');
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('revision 4 cannot be restored') });
    expect(refused.err).toMatch(ranges);
    expect(readdirSync(dirname(out))).toEqual([]);
    expect((await exportTo()).out).toMatch(/^Snapshot of revision 6 /);
  });

  test('does not pass an older state off as the newest', async () => {
    rmSync(files('snapshots')[1]!);
    rmSync(logOf(4));
    expect(await exportTo()).toMatchObject({
      code: 1,
      err: expect.stringContaining('the newest write cannot be restored'),
    });
    expect((await backup('list', url)).err).toContain('Warning: the log from entry');
  });

  test('says so if it has no snapshot', async () => {
    for (const path of files('snapshots')) rmSync(path);
    for (const result of [await exportTo(), await backup('verify', url)]) {
      expect(result.code).toBe(1);
      expect(result.out + result.err).toMatch(/has no snapshot.*Nothing can be restored/s);
    }
  });
});

describe('keelutl backup export', () => {
  test.each([
    [['--revision=7'], 1, /does not have revision 7.\nThese can be restored:\n {2}revisions 1 to 6/],
    [['--time=2001-01-01T01:00:00+01:00'], 1, /does not have the state at 2001-01-01T00:00:00.000Z/],
    [['--revision=0'], 128, /must be 1 or more/],
    [['--revision=2', '--time=2001-01-01T00:00:00Z'], 128, /not both/],
    [['--time=2001-01-01T00:00:00'], 128, /no time with a zone/],
    [['--time=2001-02-30T00:00:00Z'], 128, /no time with a zone/],
    [['--time=2001-01-01 01:00 UTC'], 1, /does not have the state at 2001-01-01T01:00:00.000Z/],
    [['--time=2001-01-01 01:00:00.5 +0000 UTC'], 1, /does not have the state at 2001-01-01T01:00:00.500Z/],
    [['--history=other'], 1, /has no history other. It has:\nhistory /],
  ])('refuses %s', async (flags, code, text) => {
    expect(await exportTo(...flags)).toMatchObject({ code, err: expect.stringMatching(text) });
    expect(readdirSync(dirname(out))).toEqual([]);
  });

  test('leaves a file that exists', async () => {
    writeFileSync(out, 'mine');
    expect(await exportTo()).toMatchObject({ code: 1, err: `Error: ${out} exists; remove it, or name another file\n` });
    expect(readFileSync(out, 'utf8')).toBe('mine');
  });

  test('names a URL without a backup, and one of a newer layout', async () => {
    expect((await backup('export', `${url}/none`, out)).err).toContain('/none has no backup');
    renameSync(join(dir, 'v2'), join(dir, 'v3'));
    expect((await exportTo()).err).toContain('layout version 3; read it with a newer keelutl');
  });

  test('asks which of several histories is meant', async () => {
    cpSync(join(dir, 'v2', history), join(dir, 'v2', 'copy'), { recursive: true });
    const { code, err } = await exportTo();
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/choose one with --history NAME:\nhistory .*\nhistory copy /s),
    ]);
    expect((await exportTo('--history', history)).code).toBe(0);
  });

  test('leaves nothing behind after Ctrl-C', POSIX, async () => {
    // Thousands of damaged snapshots keep it busy, and their warnings fill the pipe that nobody reads.
    const newest = files('snapshots')[1]!;
    for (let i = 0; i < 2000; i++) writeFileSync(newest.replace(/-\w+\.snap$/, `-ffffffff${i}.snap`), '');
    const child = spawn(process.execPath, [join(dirname(KEEL_PROGRAM), 'keelutl.js'), 'backup', 'export', url, out]);
    const closed = once(child, 'close');
    await once(child.stderr, 'readable');
    child.kill('SIGINT');
    child.stderr.resume();
    expect(await closed).toEqual([5, null]);
    expect(readdirSync(dirname(out))).toEqual([]);
  });
});
