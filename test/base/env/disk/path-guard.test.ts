import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RealDisk } from '../../../../src/base/env/disk/real-disk.js';
import { RealEnv } from '../../../../src/base/env/real-env.js';
import type { IoCallback } from '../../../../src/base/util/interfaces/env.js';
import { listing } from '../../../support/slips/files.js';
import { until } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';

let root: string;
let disk: RealDisk;
const at = (...names: string[]): string => join(root, ...names);
const outcomeOf = (call: (cb: IoCallback) => void): Promise<Error | null> => new Promise(call);

beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'keel-guard-')));
  disk = new RealDisk({ guardsPaths: true });
  for (const dir of ['data', 'other']) {
    fs.mkdirSync(at(dir, 'inner'), { recursive: true });
    fs.writeFileSync(at(dir, 'file'), dir);
  }
});

afterEach(async () => {
  await promisify(disk.stop).call(disk);
  fs.rmSync(root, { recursive: true });
});

function swap(): void {
  fs.renameSync(at('data'), at('aside'));
  fs.renameSync(at('other'), at('data'));
}

/** Each change of a name, as a call that ends when the disk has done it or has rejected it. */
const CHANGES: Record<string, () => unknown> = {
  mkdirp: () => disk.mkdirp(at('data', 'new')),
  open: () => disk.open(at('data', 'new'), { create: true }).close(),
  rename: () => disk.rename(at('data', 'file'), at('data', 'new')),
  unlink: () => disk.unlink(at('data', 'file')),
  removeTree: () => disk.removeTree(at('data', 'inner')),
  discard: () => outcomeOf((cb) => disk.discard(at('data', 'file'), cb)),
  shorten: () => outcomeOf((cb) => disk.shorten(at('data', 'file'), 1, cb)),
  openBulk: async () => {
    const file = disk.openBulk(at('data', 'new'));
    await outcomeOf((cb) => file.append(0, [Buffer.from('x')], cb));
    file.close();
  },
};

describe('a disk with a pinned directory', needsSystem('posix'), () => {
  test.each(Object.keys(CHANGES))('notices a replaced directory before %s changes it', async (name) => {
    disk.guard.pin(at('data'));
    swap();
    const before = listing(root);
    await Promise.allSettled([Promise.resolve().then(CHANGES[name])]);
    expect(listing(root)).toEqual(before);
    expect(disk.guard.loss?.message).toContain(`${at('data')} was replaced`);
  });

  test.each(Object.keys(CHANGES))('lets %s follow a symbolic link as it was when it was pinned', async (name) => {
    fs.renameSync(at('data'), at('first'));
    fs.symlinkSync('first', at('data'));
    disk.guard.pin(at('data'));
    fs.unlinkSync(at('data'));
    fs.symlinkSync('other', at('data'));
    const [first, other] = [listing(at('first')), listing(at('other'))];
    await CHANGES[name]!();
    expect(listing(at('first'))).not.toEqual(first);
    expect(listing(at('other'))).toEqual(other);
    expect(disk.guard.check()).toBeNull();
  });

  test('does not carry out a rename that was queued before the directory was replaced', async () => {
    disk.guard.pin(at('data'));
    const file = disk.open(at('data', 'file'), { create: false });
    disk.delaySyncs(600_000);
    file.sync(() => {});
    file.rename(at('data', 'new'));
    const closed = outcomeOf((cb) => file.close(cb));
    swap();
    disk.delaySyncs(0);
    expect((await closed)?.message).toContain('was replaced');
    expect(fs.readdirSync(at('data'))).toEqual(['file', 'inner']);
  });

  test('writes nothing to its open files after a loss, even if the directory is put back', async () => {
    disk.guard.pin(at('data'));
    const file = disk.open(at('data', 'file'), { create: false });
    fs.renameSync(at('data'), at('aside'));
    disk.guard.tick(0);
    await until(() => disk.guard.loss !== null);
    fs.renameSync(at('aside'), at('data'));
    file.write(0, [Buffer.from('late')]);
    expect(await outcomeOf((cb) => file.close(cb))).not.toBeNull();
    expect(fs.readFileSync(at('data', 'file'), 'utf8')).toBe('data');
  });

  test('notices a new directory even if the pinned directories inside were moved into it', async () => {
    for (const dir of [root, at('data'), at('data', 'inner')]) disk.guard.pin(dir);
    fs.renameSync(at('data'), at('aside'));
    fs.mkdirSync(at('data'));
    fs.renameSync(at('aside', 'inner'), at('data', 'inner'));
    for (const now of [0, 1000]) disk.guard.tick(now);
    await until(() => disk.guard.loss !== null);
    expect(disk.guard.loss?.message).toContain(`${at('data')} was replaced`);
  });

  test('shares one fdatasync among waiting syncs, although comparisons and flushes are queued between them', async () => {
    disk.guard.pin(at('data'));
    const [slow, log] = ['slow', 'file'].map((name) => disk.open(at('data', name), { create: true }));
    // The disk's thread takes all that is queued as one batch, so keep it busy until the last sync is queued.
    disk.delaySyncs(600_000);
    await outcomeOf((cb) => slow!.flushed(cb));
    slow!.sync(() => {});
    await sleep(200);
    let fdatasyncs = 0;
    for (let i = 0; i < 5; i++) {
      log!.write(i, [Buffer.from('x')]);
      // Only the first callback of an fdatasync gets its duration.
      log!.sync((_err, diskMs) => (fdatasyncs += diskMs === undefined ? 0 : 1));
      log!.flushed(() => {});
      disk.guard.tick(1000 * i);
    }
    disk.delaySyncs(0);
    for (const file of [slow!, log!]) expect(await outcomeOf((cb) => file.close(cb))).toBeNull();
    expect(fdatasyncs).toBe(1);
  });

  test('takes no other error for a loss than a missing file', () => {
    disk.guard.pin(at('data', 'inner'));
    fs.renameSync(at('data'), at('aside'));
    fs.symlinkSync('data', at('data'));
    expect(() => fs.statSync(at('data', 'inner'))).toThrow('ELOOP');
    expect(disk.guard.check()).toBeNull();
  });

  test('ignores a pin that was released while its comparison waited for a hanging disk', async () => {
    const unpin = disk.guard.pin(at('data', 'inner'));
    const file = disk.open(at('data', 'file'), { create: false });
    disk.delaySyncs(600_000);
    file.sync(() => {});
    disk.guard.tick(0);
    unpin();
    disk.removeTree(at('data', 'inner'));
    disk.delaySyncs(0);
    expect(await outcomeOf((cb) => file.close(cb))).toBeNull();
    expect(disk.guard.loss).toBeNull();
  });
});

test(
  'a store that is being opened changes nothing in a directory that takes the place of its own',
  needsSystem('linux'),
  async () => {
    const env = new RealEnv({ guardsPaths: true });
    env.disk.guard.pin(at('data'));
    const opened = outcomeOf((cb) => env.stores.open(at('data', 'inner'), { create: true }, cb));
    swap();
    const before = listing(at('data'));
    expect((await opened)?.message).toContain('was replaced');
    await promisify(env.close).call(env);
    expect(listing(at('data'))).toEqual(before);
    expect(fs.readdirSync(at('aside'))).toEqual(['file', 'inner']);
  },
);

test(
  'a missing file is no fatal error if its deletion goes on to a pinned directory',
  needsSystem('posix'),
  async () => {
    const failures: Error[] = [];
    const env = new RealEnv({ guardsPaths: true, fatal: (err) => failures.push(err) });
    env.disk.guard.pin(at('data'));
    const deletion = spawn('sh', ['-c', 'rm data/file; echo; read line; sleep 0.1; rm -r data'], { cwd: root });
    await once(deletion.stdout, 'data');
    const missing = await fs.promises.readFile(at('data', 'file')).catch((err) => err);
    deletion.stdin.end('\n');
    env.fatal(missing);
    await once(deletion, 'exit');
    await promisify(env.close).call(env);
    expect(env.disk.guard.loss?.code).toBe('ERR_PATH_LOST');
    expect(failures).toEqual([]);
  },
);

test(
  'a missing file halts the disk at once, and is a fatal error only later if no pinned path is lost',
  needsSystem('posix'),
  async () => {
    const failures: Error[] = [];
    const env = new RealEnv({ guardsPaths: true, fatal: (err) => failures.push(err) });
    env.disk.guard.pin(at('data'));
    const missing = await fs.promises.readFile(at('data', 'missing')).catch((err) => err);
    env.fatal(missing);
    env.fatal(new Error('a consequence of the halt'));
    expect(failures).toEqual([]);
    expect(() => env.disk.mkdirp(at('data', 'new'))).toThrow();
    await promisify(env.close).call(env);
    expect(failures).toEqual([missing]);
    expect(env.disk.guard.loss).toBeNull();
  },
);
