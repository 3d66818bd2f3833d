/** keel/testing as users have it: a packed tarball, installed outside the checkout beside Vitest and Jest. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { NPM_ENV } from '../support/programs/npm-env.js';

const run = promisify(execFile);
const dir = mkdtempSync(join(tmpdir(), 'keel-runners-'));
const shell = process.platform === 'win32';
afterAll(() => rmSync(dir, { recursive: true, force: true }));

beforeAll(async () => {
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', dir];
  const tarball = (await run('npm', pack, { cwd: REPO_ROOT, shell })).stdout.trim().split('\n').at(-1);
  writeFileSync(join(dir, 'package.json'), '{}');
  const install = ['install', '--no-audit', '--no-fund', '--legacy-peer-deps', `./${tarball}`, 'vitest@4', 'jest@30'];
  await run('npm', install, { cwd: dir, shell, env: NPM_ENV });
}, 600_000);

type Moment = 'before the import' | 'before the start' | 'after the start';

/** Every fault, with a client of the test's own and a watch that must come through them. */
const story = (fake: string, moment: Moment) => {
  const at = (now: Moment) => (now === moment ? fake : '');
  return `test('keel/testing', async () => {
    const { strict: assert } = await import('node:assert');
    ${at('before the import')}
    const { startTestCluster, startTestKube } = await import('keel/testing');
    const { KeelClient } = await import('keel/client');
    const { NAMESPACES } = await import('keel/kube');
    ${at('before the start')}
    const cluster = await startTestCluster();
    const client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 60000 });
    const { header } = await client.put('k', '1');
    ${at('after the start')}
    const events = client.watch('k', { startRevision: header.revision + 1 })[Symbol.asyncIterator]();
    const first = await cluster.leader();
    await cluster.cut(first);
    assert.notEqual((await cluster.leader()).name, first.name);
    await cluster.heal();
    for (const member of cluster.members) await member.kill();
    for (const member of cluster.members) await member.restart();
    await client.get('k');
    await client.put('k', '2');
    assert.equal((await events.next()).done, false);
    assert.equal(String((await cluster.client.get('k')).kvs[0].value), '2');
    await client.close();
    await cluster[Symbol.asyncDispose]();
    const kube = await startTestKube();
    assert.equal((await kube.client.resource(NAMESPACES).get('', 'default')).status.phase, 'Active');
    await kube.stop();
  });`;
};

const NODE = ['--test'];
const VITEST = ['node_modules/vitest/vitest.mjs', 'run', '--testTimeout=100000'];
const JEST = ['--experimental-vm-modules', 'node_modules/jest/bin/jest.js', '--testTimeout=100000'];
const IN_NODE = "import { mock, test } from 'node:test';";
const IN_VITEST = "import { test, vi } from 'vitest';";
const IN_JEST = "import { jest } from '@jest/globals';";
const [NODE_FAKE, VI_FAKE, JEST_FAKE] = ['mock.timers.enable();', 'vi.useFakeTimers();', 'jest.useFakeTimers();'];

let count = 0;

test.each<[string, Moment, string[], string, string, string]>([
  ['node:test', 'before the start', NODE, 'mjs', IN_NODE, NODE_FAKE],
  ['Vitest', 'before the import', VITEST, 'mjs', IN_VITEST, VI_FAKE],
  ['Vitest', 'before the start', VITEST, 'mjs', IN_VITEST, VI_FAKE],
  ['Vitest in a thread', 'after the start', [...VITEST, '--pool=threads'], 'mjs', IN_VITEST, VI_FAKE],
  ['Jest', 'before the import', JEST, 'mjs', IN_JEST, JEST_FAKE],
  ['Jest', 'after the start', JEST, 'mjs', IN_JEST, JEST_FAKE],
  ['Jest with CommonJS', 'before the start', [...JEST, '--transform={}'], 'cjs', '', JEST_FAKE],
])('keel/testing works in %s with fake timers %s, and leaves no folder', async (_, moment, args, type, head, fake) => {
  const file = `story${++count}.test.${type}`;
  writeFileSync(join(dir, file), `${head}\n${story(fake, moment)}`);
  const temporary = join(dir, `temporary${count}`);
  mkdirSync(temporary);
  const outer = Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_)/.test(name));
  const env = { ...Object.fromEntries(outer), TMPDIR: temporary, TEMP: temporary };
  const { stdout, stderr } = await run(process.execPath, [...args, file], { cwd: dir, env, timeout: 110_000 }).catch(
    (err) => expect.fail(`${err.message}\n${err.stdout}`),
  );
  expect(stdout + stderr).toMatch(/pass 1|1 passed/);
  expect(readdirSync(temporary).filter((name) => name.startsWith('keel-'))).toEqual([]);
});
