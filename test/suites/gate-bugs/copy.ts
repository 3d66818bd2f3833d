import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import type { GateBug } from './bug.js';

export interface TestRun {
  /** The lines of the tests that have passed, each as `FILE > TITLE`. */
  readonly passed: readonly string[];
  /** The lines of the tests that have failed, each as `FILE > TITLE: REASON`. */
  readonly failed: readonly string[];
  readonly output: string;
}

/** @returns why the bug cannot be planted in today's source, or undefined if it can */
export function whyNotApplicable({ file, from }: GateBug): string | undefined {
  const path = join(REPO_ROOT, file);
  if (!existsSync(path)) return `${file} does not exist`;
  const places = readFileSync(path, 'utf8').split(from).length - 1;
  return places === 1 ? undefined : `${file} has its text ${places} times, and must have it once`;
}

/** A temporary copy of the working tree, in which bugs are planted and tests are run as the gate runs them. */
export class RepositoryCopy {
  readonly #root = mkdtempSync(join(tmpdir(), 'keel-gate-bugs-'));

  constructor() {
    const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    const files = execFileSync('git', listing, { cwd: REPO_ROOT, encoding: 'utf8', maxBuffer: 1 << 26 }).split('\0');
    for (const path of [...files, 'node_modules', 'dist']) {
      if (path === '' || !existsSync(join(REPO_ROOT, path))) continue;
      cpSync(join(REPO_ROOT, path), join(this.#root, path), { recursive: true, verbatimSymlinks: true });
    }
  }

  /** Runs the bug's test on the source as it is. */
  runWithout(bug: GateBug): Promise<TestRun> {
    return this.#run(bug);
  }

  async runWith(bug: GateBug): Promise<TestRun> {
    const path = join(this.#root, bug.file);
    const source = readFileSync(path, 'utf8');
    const planted = source.replace(bug.from, () => bug.to);
    writeFileSync(path, planted);
    try {
      return await this.#run(bug);
    } finally {
      writeFileSync(path, source);
    }
  }

  remove(): void {
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #run({ test, title }: GateBug): Promise<TestRun> {
    const passedFile = join(this.#root, 'passed.txt');
    writeFileSync(passedFile, '');
    // The gate runs the quick tests of every file, and the extended tests only of the files that it lists.
    const tier = this.#listedInGate().includes(test) ? [] : ['--quick'];
    const pattern = title.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
    const env = {
      ...process.env,
      KEEL_TOOLS: resolve(REPO_ROOT, process.env.KEEL_TOOLS || '.tools'),
      KEEL_TEST_PASSED: passedFile,
    };
    const args = ['scripts/test.mjs', ...tier, test, `--testNamePattern=${pattern}`, '--bail=1'];
    const child = spawn(process.execPath, args, { cwd: this.#root, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (output += text));
    await once(child, 'close');
    const passed = readFileSync(passedFile, 'utf8').split('\n').filter(Boolean);
    const failed = [...output.matchAll(/^failed: (test\/.*)$/gm)].map(([, line]) => line as string);
    return { passed, failed, output };
  }

  #listedInGate(): string[] {
    return readFileSync(join(this.#root, '.ci', 'tests'), 'utf8')
      .replace(/#.*/g, '')
      .split(/\s+/);
  }
}
