// @module-tag extended
/** The programs of docs/store/testing.md, compiled as a project that has installed the package compiles them, and run. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { blocksOf } from '../support/docs/docs.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const run = promisify(execFile);
const dir = mkdtempSync(join(tmpdir(), 'keel-testing-page-'));
const blocks = blocksOf('docs/store/testing.md');
const programs = blocks.flatMap(({ language, line, text }, i) => {
  const prints = blocks[i + 1]?.language === 'text' ? blocks[i + 1]!.text : '';
  return language === 'text' ? [] : [{ file: `line${line}.${language}`, text, prints }];
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

beforeAll(async () => {
  for (const { file, text } of programs) writeFileSync(join(dir, file), text);
  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
  mkdirSync(join(dir, 'node_modules'));
  symlinkSync(REPO_ROOT, join(dir, 'node_modules', 'keel'), 'junction');
  symlinkSync(join(REPO_ROOT, 'node_modules', '@types'), join(dir, 'node_modules', '@types'), 'junction');
  const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = '--strict --target es2022 --types node --module node16 --ignoreConfig'.split(' ');
  const files = programs.map(({ file }) => file).filter((file) => file.endsWith('.ts'));
  const compiled = run(process.execPath, [tsc, ...options, ...files], { cwd: dir });
  await compiled.catch((err: { stdout: string }) => expect(err.stdout).toBe(''));
});

test.each(programs)('$file of docs/store/testing.md runs and prints what the page says', async ({ file, prints }) => {
  const { stdout } = await run(process.execPath, [file.replace(/ts$/, 'js')], { cwd: dir });
  if (prints === '') expect(stdout).toContain('pass 1');
  else expect(stdout.trim()).toBe(prints);
});
