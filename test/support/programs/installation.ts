/** The checks of `npm run suite -- package` for what a package manager makes of Keel's package. Each throws if it fails. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, lstatSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { REPO_ROOT } from './binaries.js';

const BYTES_MAX = 125_000_000;
const BLOCK_BYTES = 4096;

/** @param project has installed Keel without a lock file, and nothing else */
export function checkSize(project: string): void {
  const modules = join(project, 'node_modules');
  const sizes = readdirSync(modules, { recursive: true, encoding: 'utf8' }).map(
    (path) => lstatSync(join(modules, path)).size,
  );
  // Small files take whole blocks of the disk.
  const bytes = sizes.reduce((sum, size) => sum + Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES, 0);
  console.log(`keel installs ${(bytes / 1e6).toFixed(1)} MB`);
  assert.ok(bytes < BYTES_MAX, `keel must take less than ${BYTES_MAX} bytes; look for copies with npm ls --all`);
}

/** Installs the package in Yarn's default mode, in which packages stay in archives, and runs a program on it. */
export async function checkUnderYarn(project: string, file: string, yarn: string, registry: string): Promise<void> {
  const env = {
    ...process.env,
    YARN_ENABLE_TELEMETRY: '0',
    YARN_ENABLE_IMMUTABLE_INSTALLS: '0',
    YARN_GLOBAL_FOLDER: join(project, 'global'),
    YARN_NPM_REGISTRY_SERVER: registry,
    YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
  };
  const run = (...args: string[]) => promisify(execFile)(process.execPath, [yarn, ...args], { cwd: project, env });
  writeFileSync(join(project, 'yarn.lock'), '');
  copyFileSync(file, join(project, 'keel.tgz'));
  copyFileSync(join(REPO_ROOT, 'test', 'testdata', 'threads.mjs'), join(project, 'threads.mjs'));
  await run('add', 'keel@file:./keel.tgz');
  assert.ok(!existsSync(join(project, 'node_modules')), "Yarn did not use Plug'n'Play");
  assert.equal((await run('node', 'threads.mjs')).stdout, 'user: 200\nYAML: 201\n');
  console.log('keel takes passwords and long YAML under Yarn');
}
