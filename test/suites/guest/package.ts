/** The npm package of this build, and what npm needs to install it without a network. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { cached, runProgram } from './host.js';

const read = (path: string): string => readFileSync(join(REPO_ROOT, path), 'utf8');

/** Changes whenever the package or the image would. */
export const buildInputs = (): string[] =>
  ['dist/.build-stamp', 'package-lock.json', 'deploy/Dockerfile', 'deploy/Dockerfile.dockerignore'].map(read);

/** Packs the build that exists. @returns the path of the archive in `dir` */
export async function pack(dir: string): Promise<string> {
  const args = ['pack', '--silent', '--ignore-scripts', `--pack-destination=${dir}`];
  return join(dir, await runProgram('npm', args, REPO_ROOT));
}

/** Files to lay over a system, with which npm installs the package, or all of the lock file, offline. */
export function offlineNpm(): Promise<string> {
  return cached('npm', [read('package-lock.json')], async (root) => {
    const clone = join(root, 'clone');
    mkdirSync(clone);
    for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(REPO_ROOT, file), join(clone, file));
    const flags = ['--ignore-scripts', '--no-audit', `--cache=${join(root, 'npm-cache')}`];
    await runProgram('npm', ['ci', ...flags], clone);
    await runProgram('npm', ['install', '--global', `--prefix=${join(clone, 'global')}`, ...flags, await pack(clone)]);
    rmSync(clone, { recursive: true });
    // The cache holds packages under the address that they came from.
    const registry = await runProgram('npm', ['config', 'get', 'registry']);
    mkdirSync(join(root, 'usr/local/etc'), { recursive: true });
    writeFileSync(join(root, 'usr/local/etc/npmrc'), `offline=true\ncache=/npm-cache\nregistry=${registry}\n`);
  });
}
