/** `npm run suite -- guest`, with fewer mixes and crash states than the nightly run has. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { guestMissing } from '../../suites/guest/host.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { NPM_ENV } from '../../support/programs/npm-env.js';
import { skipFor } from '../../support/vitest/tiers.js';

async function suite(options: string, ...more: string[]): Promise<{ status: number; output: string }> {
  const args = ['guest', ...options.split(' '), ...more];
  const child = spawn(process.execPath, [join(REPO_ROOT, 'scripts', 'suite.mjs'), ...args], { env: NPM_ENV });
  const [stdout, stderr, [status]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { status, output: stderr + stdout };
}

describe('in a guest with a real kernel', { timeout: 3_600_000, ...skipFor(guestMissing()) }, () => {
  test.each([
    ["the manual's steps for systemd work", '--only systemd,etcd-unit'],
    ["the manual's steps for the image and for Compose work", '--only image,compose,compose-tls'],
    ['members survive stalled readers under a memory limit', '--only memory --mixes 3'],
    ['a power cut loses no acknowledged write', '--only crash --states 5'],
    ['the package for ARM64 uses a data directory from x64', '--only arm'],
  ])('%s', async (_, options) => {
    const { status, output } = await suite(options);
    expect(status, output).toBe(0);
  });

  test("without the WAL's sync, the suite finds a lost write", async () => {
    // LevelDB has synced most writes soon after their acknowledgement, so only some states show the fault.
    const options = '--only crash --scenarios puts --file-systems ext4 --states 100 --without-wal-sync';
    const dir = mkdtempSync(join(tmpdir(), 'keel-guest-'));
    const { status, output } = await suite(options, '--dir', dir).finally(() => rmSync(dir, { recursive: true }));
    expect({ status, output }).toEqual({ status: 1, output: expect.stringContaining('was acknowledged, but') });
  });
});
