/** Backups that earlier builds wrote stay readable. Never write test/testdata/backup again: add to it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runKeelutl } from '../../support/programs/utl.js';

/** One history. Keel 0.3.0 wrote revisions 1 to 3 in layout 1. Revisions 4 and 5 are in layout 2, with a snapshot at 4. */
const URL_OF_BACKUP = new URL('../../testdata/backup', import.meta.url).href;

test('a stored history with files of both layouts is whole', async () => {
  expect(await runKeelutl(['backup', 'verify', URL_OF_BACKUP])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/no file is missing or damaged\n.*\n {2}revisions 1 to 5, .*\n$/),
  });
});

test('its exports go from one layout to the next, and the last one has the hash that the member had', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keelutl-layouts-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  for (const revision of ['4', '5']) {
    const { out } = await runKeelutl(['backup', 'export', URL_OF_BACKUP, join(dir, revision), '--revision', revision]);
    expect(out).toContain(`Snapshot of revision ${revision} `);
  }
  expect((await runKeelutl(['hashkv', join(dir, '5')])).out).toContain('1552270801');
});
