/** `--guided`: Jazzer.js (libFuzzer) makes the inputs, and keeps those that reach new code in dist/. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import fc from 'fast-check';
import type { FuzzTarget } from './target.js';

/** Installed on demand: it has 100 packages and a native addon that older systems cannot load. */
const PACKAGE = '@jazzer.js/core@4.0.0';
const SEEDS = 200;
const INPUT_BYTES_MAX = 1 << 16;

function programIn(folder: string): string {
  return resolve(folder, 'node_modules/@jazzer.js/core/dist/cli.js');
}

/** @throws if Jazzer.js cannot be installed into the folder, or does not run here */
export function installJazzer(folder: string): void {
  if (!existsSync(programIn(folder))) {
    const npm = process.env.npm_execpath;
    if (npm === undefined) throw new Error('--guided installs a package: start it with `npm run suite -- fuzz`');
    const args = [
      npm,
      'install',
      '--prefix',
      folder,
      '--no-save',
      '--no-audit',
      '--no-fund',
      '--ignore-scripts',
      PACKAGE,
    ];
    if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0)
      throw new Error(`cannot install ${PACKAGE}`);
  }
  const { status, stderr } = spawnSync(process.execPath, [programIn(folder), '--version'], { encoding: 'utf8' });
  if (status === 0) return;
  throw new Error(
    `${PACKAGE} does not run here (Linux needs glibc 2.38): ${/^\w*Error: .*/m.exec(stderr)?.[0] ?? stderr}`,
  );
}

/** Adds generated inputs to the target's corpus, which lasts between runs. @returns Node's arguments to fuzz `module` */
export function jazzerArgs(folder: string, module: string, target: FuzzTarget, seed: number): string[] {
  const corpus = join(folder, 'corpus', target.name);
  mkdirSync(corpus, { recursive: true });
  for (const [i, input] of fc.sample(target.inputs, { seed, numRuns: SEEDS }).entries()) {
    writeFileSync(join(corpus, `generated-${i}`), input);
  }
  const words = (target.words ?? [])
    .map((word) => Buffer.from(word))
    .filter(({ length }) => length > 0 && length <= 64);
  writeFileSync(`${corpus}.dict`, words.map((word) => `"${word.toString('hex').replace(/../g, '\\x$&')}"\n`).join(''));
  const jazzer = ['--includes', resolve('dist') + sep, '--disableBugDetectors', '.*', '--timeout', '600000'];
  // The watchdog bounds time and memory.
  const libFuzzer = [`-seed=${seed}`, `-max_len=${INPUT_BYTES_MAX}`, '-rss_limit_mb=0', '-verbosity=0'];
  if (words.length > 0) libFuzzer.push(`-dict=${corpus}.dict`);
  return [programIn(folder), module, corpus, ...jazzer, '--', ...libFuzzer, `-artifact_prefix=${folder}${sep}`];
}
