/** The release check runs parts of a few shell commands here, in a repository of their own. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { describe, expect, test, vi } from 'vitest';
import { testFolder } from '../deploy/registry.js';
import { reportKnown } from '../suites/known-failures.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { extended } from '../support/vitest/tiers.js';

type Parts = Record<string, { steps: string[]; programs?: string[]; tools?: string }>;

const RUN = pathToFileURL(join(REPO_ROOT, 'scripts', 'release-check', 'run.mjs'));

/** Returns a part that notes its name in the file `ran`, beside the repository, and then runs a command. */
const noted = (name: string, command = 'true') => ({ steps: [`echo ${name} >>../ran; ${command}`] });

class Repository {
  readonly outside = testFolder();
  readonly root = join(this.outside, 'repository');

  constructor() {
    mkdirSync(this.root);
    this.#git('init', '--quiet');
    this.commit('one');
  }

  commit(content: string): void {
    writeFileSync(join(this.root, 'file'), content);
    this.#git('add', '--all');
    this.#git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '--allow-empty', '-qm', content);
  }

  get ran(): string[] {
    const file = join(this.outside, 'ran');
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  }

  /** Returns the text of all logs. */
  get logs(): string {
    const directory = join(this.outside, 'logs');
    const files = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
    const logs = files.filter((file) => file.endsWith('.log'));
    return logs.map((file) => readFileSync(join(directory, file), 'utf8')).join();
  }

  recordOf(part: string): unknown {
    const file = join(this.root, 'test', 'records', `${part}.json`);
    return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  }

  start(parts: Parts) {
    const list = Object.entries(parts).map(([name, part]) => ({ name, ...part }));
    const args = JSON.stringify([list, { root: this.root, logs: join(this.outside, 'logs'), version: '1.2.3' }]);
    const program = `import('${RUN}').then(async ({ runParts }) => { process.exitCode = await runParts(...${args}); })`;
    const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
    const result = Promise.all([text(child.stdout), once(child, 'exit')]).then(([output, [status]]) => {
      const rows = [...output.matchAll(/^(\S+) +(passed|failed|not run)(?: +\d+\.\d)? *(.*)$/gm)];
      return { status, table: rows.map(([, ...cells]) => cells) };
    });
    return { child, result };
  }

  check(parts: Parts) {
    return this.start(parts).result;
  }

  #git(...args: string[]): void {
    execFileSync('git', args, { cwd: this.root });
  }
}

describe('the release check', { ...extended, ...needsSystem('linux') }, () => {
  test('goes on after a failure, and repeats only the parts that have not passed', async () => {
    const repository = new Repository();
    const parts = { first: noted('first', 'echo it broke; exit 3'), second: noted('second') };
    expect(await repository.check(parts)).toEqual({
      status: 1,
      table: [
        ['first', 'failed', expect.stringMatching(/^"echo first.* ended with 3: it broke$/)],
        ['second', 'passed', ''],
      ],
    });
    expect((await repository.check(parts)).table[1]).toEqual(['second', 'passed', 'in an earlier run']);
    expect(repository.ran).toEqual(['first', 'second', 'first']);
  });

  test.for(['SIGINT', 'SIGTERM'] as const)('prints its table after %s, and then resumes', async (signal) => {
    const repository = new Repository();
    const parts = { a: noted('a'), b: noted('b', '[ -e ../resumed ] || sleep 600'), c: noted('c') };
    const { child, result } = repository.start(parts);
    await until(() => repository.ran.includes('b'));
    child.kill(signal);
    expect(await result).toEqual({
      status: 1,
      table: [
        ['a', 'passed', ''],
        ['b', 'not run', 'the check was interrupted'],
        ['c', 'not run', 'the check was interrupted'],
      ],
    });

    writeFileSync(join(repository.outside, 'resumed'), '');
    expect((await repository.check(parts)).status).toBe(0);
    expect(repository.ran).toEqual(['a', 'b', 'b', 'c']);
  });

  test('remembers a pass for the same files, also once its record is committed', async () => {
    const repository = new Repository();
    for (const content of ['one', 'one', 'two', 'two']) {
      repository.commit(content);
      await repository.check({ part: noted(content) });
    }
    expect(repository.ran).toEqual(['one', 'two']);
  });

  test('records each part that has passed or failed, with its commit and its known failures', async () => {
    const repository = new Repository();
    const known = { input: 'seed 7', reason: 'the link is full', release: '1.0.0' };
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    reportKnown(known);
    const line = write.mock.calls[0]![0];
    write.mockRestore();
    await repository.check({
      good: { steps: [`printf '${line}'`] },
      bad: { steps: ['echo "failed: see $PWD/log"; false'] },
      absent: { steps: ['true'], programs: ['no-such-program'] },
    });
    const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: repository.root, encoding: 'utf8' }).slice(0, 8);
    expect(['good', 'bad', 'absent'].map((part) => repository.recordOf(part))).toMatchObject([
      { part: 'good', version: '1.2.3', commit, result: 'passed', knownFailures: [known] },
      { part: 'bad', commit, result: 'failed', reason: expect.stringMatching(/: see \.\.\.\/log$/) },
      undefined,
    ]);
  });

  test.for(['file', 'untracked'])(
    'neither reuses nor remembers a pass while %s differs from the commit',
    async (file) => {
      const repository = new Repository();
      await repository.check({ a: noted('a') });
      writeFileSync(join(repository.root, file), 'changed');
      await repository.check({ a: noted('a'), b: noted('b') });
      execFileSync('sh', ['-c', 'git checkout --quiet . && git clean -qf untracked'], { cwd: repository.root });
      await repository.check({ a: noted('a'), b: noted('b') });
      expect(repository.ran).toEqual(['a', 'a', 'b', 'b']);
    },
  );

  test.for([
    ['is edited', 'echo changed >file'],
    ['is edited and put back', 'echo changed >file; sleep 0.1; git checkout --quiet file'],
  ])('counts no part as passed once a file %s during the check', async ([, edit]) => {
    const repository = new Repository();
    const { status, table } = await repository.check({ a: noted('a', edit), b: noted('b') });
    expect([status, table.map(([, result]) => result)]).toEqual([1, ['not run', 'not run']]);
    repository.commit('one');
    await repository.check({ a: noted('a') });
    expect(repository.ran).toEqual(['a', 'a']);
  });

  test('keeps the log of a failure, and mentions it when the part passes later', async () => {
    const repository = new Repository();
    await repository.check({ part: noted('part', 'echo seed $((6 * 7)); false') });
    const { table } = await repository.check({ part: noted('part') });
    expect(table).toEqual([['part', 'passed', expect.stringContaining('has also failed')]]);
    expect(repository.logs).toContain('seed 42');
  });

  test('reuses no pass that is older than a failure on the same files', async () => {
    const repository = new Repository();
    await repository.check({ part: noted('part') });
    repository.commit('one');
    rmSync(join(repository.root, 'test', 'records'), { recursive: true });
    await repository.check({ part: noted('part', 'false') });
    execFileSync('git', ['checkout', '--quiet', '.'], { cwd: repository.root });
    await repository.check({ part: noted('part') });
    expect([repository.ran.length, repository.recordOf('part')]).toMatchObject([3, { hasFailedBefore: true }]);
  });

  test('brings back the record of the latest failure, even over a second try and for a part that is not chosen', async () => {
    const repository = new Repository();
    await repository.check({ part: noted('part', 'false') });
    await repository.check({ part: noted('part') });
    repository.commit('one');
    rmSync(join(repository.root, 'test', 'records'), { recursive: true });
    await repository.check({ part: noted('part', 'false') });
    execFileSync('git', ['checkout', '--quiet', '.'], { cwd: repository.root });
    await repository.check({ other: noted('other') });
    expect(repository.recordOf('part')).toMatchObject({ result: 'failed' });

    await repository.check({ part: noted('part') });
    await repository.check({ other: noted('other') });
    expect(repository.recordOf('part')).toMatchObject({ result: 'passed', hasFailedBefore: true });
  });

  test('keeps the log of an interrupted part, which may have the seed of a failure', async () => {
    const repository = new Repository();
    const { child, result } = repository.start({ part: { steps: ['echo seed $((6 * 7)); sleep 600'] } });
    await until(() => repository.logs.includes('seed 42'));
    child.kill('SIGINT');
    await result;
    await repository.check({ part: noted('part') });
    expect(repository.logs).toContain('seed 42');
  });

  test('reports a failure from before an interruption, and kills a step at the second signal', async () => {
    const repository = new Repository();
    const stubborn = 'trap "echo interrupted >>../ran" INT; echo waiting >>../ran; while :; do sleep 0.1; done';
    const { child, result } = repository.start({ part: { steps: ['false', stubborn] } });
    for (const sign of ['waiting', 'interrupted']) {
      await until(() => repository.ran.includes(sign));
      child.kill('SIGINT');
    }
    expect((await result).table).toEqual([['part', 'failed', expect.stringContaining('"false" ended with 1')]]);
  });

  test('makes a second check wait for the first, and reuse its passes', async () => {
    const repository = new Repository();
    const parts = { part: noted('part', 'sleep 1') };
    const results = await Promise.all([repository.check(parts), repository.check(parts)]);
    expect([results.map(({ status }) => status), repository.ran]).toEqual([[0, 0], ['part']]);
  });

  test('counts no part as passed that lacks a program or a tool, or that has skipped a test', async () => {
    const repository = new Repository();
    const scripts = { tools: 'echo "keel: helm could not be installed: no conda"; exit 1; :' };
    writeFileSync(join(repository.root, 'package.json'), JSON.stringify({ scripts }));
    const { status, table } = await repository.check({
      program: { ...noted('program'), programs: ['sh', 'no-such-program'] },
      tool: { ...noted('tool'), tools: 'helm' },
      skips: noted('skips', 'echo "skipped: a test: no IPv6"'),
    });
    expect(table).toEqual([
      ['program', 'not run', 'it needs these programs on PATH: no-such-program'],
      ['tool', 'not run', 'helm could not be installed: no conda'],
      ['skips', 'not run', 'incomplete, with 1 skipped: a test: no IPv6'],
    ]);
    expect(status).toBe(1);
    expect(repository.ran).toEqual(['skips']);
  });

  test('kills a process that a part leaves behind, and fails that part', async () => {
    const { table } = await new Repository().check({ part: { steps: ['setsid sleep 601 &'] } });
    expect(table).toEqual([['part', 'failed', 'a process was left behind: sleep 601']]);
  });
});
