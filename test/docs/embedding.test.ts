// @module-tag extended
/** The programs and the bundlers' command lines of docs/store/embedding.md, in a project that has installed the package. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { blocksOf } from '../support/docs/docs.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-embedding-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const blocks = blocksOf('docs/store/embedding.md');
const texts = (wanted: string): string[] =>
  blocks.filter(({ language }) => language === wanted).map(({ text }) => text);
const installed = (name: string): string => join(REPO_ROOT, 'node_modules', name);

function project(...packages: string[]): string {
  const cwd = mkdtempSync(join(dir, 'project-'));
  mkdirSync(join(cwd, 'node_modules'));
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}');
  for (const name of packages)
    symlinkSync(name === 'keel' ? REPO_ROOT : installed(name), join(cwd, 'node_modules', name));
  return cwd;
}

async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  const ran = promisify(execFile)(program, args, { cwd });
  return (await ran.catch(({ stdout, stderr }) => expect.fail(stdout + stderr))).stdout.trim();
}

const [program = ''] = texts('js');

test('the program of docs/store/embedding.md prints what the page says, also at a second run', async () => {
  const cwd = project('keel');
  writeFileSync(join(cwd, 'hello.mjs'), program);
  for (let i = 0; i < 2; i++) expect([await run(cwd, process.execPath, 'hello.mjs')]).toEqual(texts('text'));
});

test('with `await using`, the program of docs/store/embedding.md compiles without the lib esnext.disposable, and exits', async () => {
  const cwd = project('keel', '@types');
  const lines = program.replaceAll('const ', 'await using ').split('\n');
  writeFileSync(join(cwd, 'hello.ts'), lines.slice(0, -2).join('\n'));
  const options = '--strict --target es2022 --lib es2022 --types node --module node16 --ignoreConfig'.split(' ');
  await run(cwd, process.execPath, installed('typescript/bin/tsc'), ...options, 'hello.ts');
  expect([await run(cwd, process.execPath, 'hello.js')]).toEqual(texts('text'));
});

/** Uses the disk's thread, the passwords' thread, the metrics and a port. */
const APP = `
  import { get } from 'node:http';
  import { nullLogger, startMember } from 'keel';
  import { KeelClient } from 'keel/client';
  (async () => {
  const keel = await startMember({
    config: { dataDir: 'data', bcryptCost: 4 }, listenClientUrls: ['http://127.0.0.1:0'], listenPeerUrls: [], logger: nullLogger,
  });
  const client = new KeelClient({ endpoints: keel.clientUrls });
  await client.put('greeting', 'hello');
  await client.auth.userAdd('alice', 'secret');
  const status = await new Promise((done) => get(keel.clientUrls[0] + '/metrics', (got) => done(got.resume().statusCode)));
  console.log(String((await client.get('greeting')).kvs[0].value), status);
  await client.close();
  await keel.stop();
  })();`;

const [esbuild = '', rolldown = ''] = texts('sh')[0]!.split('\n');
const asCommonJs = (line: string): string => line.replace('=esm', '=cjs').replace('.mjs', '.cjs');

test.each([
  esbuild,
  `${esbuild} --keep-names`,
  `${asCommonJs(esbuild)} --minify`,
  `${rolldown} --minify`,
  asCommonJs(rolldown),
])('a bundled member runs beside the externals of docs/store/embedding.md alone: %s', async (line) => {
  const [, bundler, ...args] = line.split(' ');
  const cwd = project('keel', 'classic-level', 'bcryptjs', 'fs-native-extensions');
  writeFileSync(join(cwd, 'app.js'), APP);
  await run(cwd, installed(`.bin/${bundler}`), ...args);
  rmSync(join(cwd, 'node_modules', 'keel'));
  expect(await run(cwd, process.execPath, join('out', /app\.[cm]js/.exec(line)![0]))).toBe('hello 200');
});
