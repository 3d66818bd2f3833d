/** Files that a later start needs, judged by what a power cut would leave of the calls that wrote them. */
import fs, { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { selfSigned } from '../../../../src/base/env/tls/self-signed.js';
import type { TlsSettings } from '../../../../src/base/env/tls/settings.js';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { writeSnapshotFile } from '../../../../src/cli/keelutl/save.js';
import { openPki } from '../../../../src/kube/app/pki.js';
import { openStorePki } from '../../../../src/kube/app/store-pki.js';
import type { SnapshotFile } from '../../../../src/store/server/index.js';
import type { Progress } from '../../../../src/tools/terminal/progress.js';
import { skipFor } from '../../../support/vitest/tiers.js';

/** Records the syncs and renames of the running test. @returns a function that tells whether a path would survive a power cut */
function recordDisk(): (path: string) => boolean {
  // All three go by the inode, which a rename keeps.
  const syncedSizes = new Map<number, number>();
  const syncedNames = new Map<number, string[]>();
  const renamedWhole = new Set<number>();
  const { renameSync } = fs;
  const spies = [
    vi.spyOn(fs, 'fsyncSync').mockImplementation((fd) => {
      const stat = fs.fstatSync(fd);
      if (stat.isDirectory()) syncedNames.set(stat.ino, fs.readdirSync(`/proc/self/fd/${fd}`));
      else syncedSizes.set(stat.ino, stat.size);
    }),
    vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      const { ino, size } = fs.statSync(from);
      if (syncedSizes.get(ino) === size) renamedWhole.add(ino);
      renameSync(from, to);
    }),
  ];
  // The build is loaded by Node itself, so a mock of the module would not reach it.
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  return (path) => {
    const stat = fs.statSync(path);
    const isNamed = syncedNames.get(fs.statSync(dirname(path)).ino)?.includes(basename(path)) === true;
    return isNamed && (stat.isDirectory() || renamedWhole.has(stat.ino));
  };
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
  const survivesPowerCut = recordDisk();
  await write(dir);
  const written = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  expect(written.length).toBeGreaterThan(0);
  expect(written.filter((name) => !survivesPowerCut(join(dir, name)))).toEqual([]);
});
