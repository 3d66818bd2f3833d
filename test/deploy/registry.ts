/** A real registry on loopback, and `npm run release` as a test calls it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { findProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import { until } from '../support/time/until.js';

/** Makes a folder that lasts as long as the test. */
export function testFolder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-release-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Starts Debian's docker-registry until the end of the test. @returns its host and port */
export async function startRegistry(): Promise<string> {
  const dir = testFolder();
  const addr = `127.0.0.1:${(await freePorts(1))[0]}`;
  const config = join(dir, 'config.yaml');
  writeFileSync(
    config,
    JSON.stringify({ version: '0.1', storage: { filesystem: { rootdirectory: dir } }, http: { addr } }),
  );
  const child = spawn(findProgram('docker-registry')!, ['serve', config], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  await until(() => fetch(`http://${addr}/v2/`).catch(() => undefined), 'the registry listens');
  return addr;
}

/** @param path the value of PATH, which decides what builders the script finds */
export function release(args: readonly string[], path = process.env.PATH ?? '') {
  const env = { PATH: path, HOME: testFolder(), KEEL_TOOLS: process.env.KEEL_TOOLS ?? '', npm_config_offline: 'true' };
  return runProgram(process.execPath, { args: [join(REPO_ROOT, 'scripts/release.mjs'), ...args], env }, 1_500_000);
}
