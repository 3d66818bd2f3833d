import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasFiles } from '../../../../src/kube/node/process/volumes/claimed-folders.js';

test('a directory that cannot be read is not taken for an empty one, but a missing one is', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-volume-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  expect([await hasFiles(dir), await hasFiles(join(dir, 'missing'))]).toEqual([false, false]);
  // Root can read any directory, but not through a link to itself.
  symlinkSync('loop', join(dir, 'loop'));
  await expect(hasFiles(join(dir, 'loop'))).rejects.toMatchObject({ code: 'ELOOP' });
});
