/** Files that a later start needs, judged by what a power cut would leave of the calls that wrote them. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { selfSigned } from '../../../src/base/env/tls/self-signed.js';
import type { TlsSettings } from '../../../src/base/env/tls/settings.js';
import { nullLogger } from '../../../src/base/util/log.js';
import type { Progress } from '../../../src/cli/ctl/progress.js';
import { writeSnapshotFile } from '../../../src/cli/utl/save.js';
import type { SnapshotFile } from '../../../src/index.js';
import { openPki } from '../../../src/kube/app/pki.js';
import { openStorePki } from '../../../src/kube/app/store-pki.js';
import { skipFor } from '../../support/tiers.js';

/** By inode, which a rename keeps. */
const disk = vi.hoisted(() => ({
  /** Sizes of files at their last sync. */
  sizes: new Map<number, number>(),
  /** Names in folders at their last sync. */
  names: new Map<number, string[]>(),
  /** Files that got their name by a rename after their sync. */
  renamedWhole: new Set<number>(),
}));

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  return {
    ...fs,
    fsyncSync(fd: number) {
      const stat = fs.fstatSync(fd);
      if (stat.isDirectory()) disk.names.set(stat.ino, fs.readdirSync(`/proc/self/fd/${fd}`));
      else disk.sizes.set(stat.ino, stat.size);
    },
    renameSync(from: string, to: string) {
      const { ino, size } = fs.statSync(from);
      if (disk.sizes.get(ino) === size) disk.renamedWhole.add(ino);
      fs.renameSync(from, to);
    },
  };
});

function survivesPowerCut(path: string): boolean {
  const stat = statSync(path);
  const isNamed = disk.names.get(statSync(dirname(path)).ino)?.includes(basename(path)) === true;
  return isNamed && (stat.isDirectory() || disk.renamedWhole.has(stat.ino));
}

const hosts = ['127.0.0.1'];
const emptySnapshot = { size: 0, next: (done: (err: null, pages: null) => void) => done(null, null) };

test.each<[string, (dir: string) => unknown]>([
  ['the keys of keel kube', (dir) => openPki({ dir: join(dir, 'data', 'pki'), hosts, now: Date.now() })],
  ['the keys of its store', (dir) => openStorePki({ dir: join(dir, 'pki', 'etcd'), hosts, now: Date.now() })],
  [
    'the keys of --auto-tls',
    (dir) => selfSigned({} as TlsSettings, { dir: join(dir, 'fixtures', 'peer'), hosts, years: 1, log: nullLogger }),
  ],
  [
    'the bytes of a saved snapshot',
    (dir) =>
      writeSnapshotFile(
        join(dir, 'db'),
        emptySnapshot as unknown as SnapshotFile,
        { show() {} } as unknown as Progress,
      ),
  ],
])('%s survive a power cut', skipFor(process.platform !== 'linux' && 'it needs Linux'), async (_, write) => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-durable-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const known of Object.values(disk)) known.clear();
  await write(dir);
  const written = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  expect(written.length).toBeGreaterThan(0);
  expect(written.filter((name) => !survivesPowerCut(join(dir, name)))).toEqual([]);
});
