// @module-tag extended

import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { missing, REPO_ROOT } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const run = promisify(execFile);
const lacking = missing('keel');
const dir = mkdtempSync(join(tmpdir(), 'keel-package-'));
const modules = join(dir, 'node_modules');
const keel = join(modules, 'keel');
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/** Set up a project that has the package and its dependencies, but none of the development ones. */
beforeAll(async () => {
  if (lacking) return;
  mkdirSync(modules);
  // The scripts would build, which is done.
  await run('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', dir], { cwd: REPO_ROOT });
  await run('sh', ['-c', 'tar -xzf *.tgz && mv package node_modules/keel'], { cwd: dir });
  const { dependencies } = JSON.parse(readFileSync(join(keel, 'package.json'), 'utf8'));
  for (const name of [...Object.keys(dependencies), '@types/node']) {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(join(REPO_ROOT, 'node_modules', name), join(modules, name));
  }
  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
});

const PROGRAM = `
import { JsonLogger, nullLogger, startMember, type RunningMember, type StartOptions } from 'keel';
import { type KeyValue, KeelClient, KeelError } from 'keel/client';
import { fromKubeconfig, HttpApiClient, type KubeObject } from 'keel/kube';

const options: StartOptions = { logger: nullLogger, listenClientUrls: ['http://localhost:0'] };
const keel: RunningMember = await startMember({ ...options, config: { dataDir: './data', listenPeerUrls: [] } });
await keel.ready;
const client = new KeelClient({ endpoints: [...keel.clientUrls] });
await client.put('greeting', 'hello');
export type Pod = KubeObject;
const found: KeyValue | undefined = (await client.get('greeting')).kvs[0];
console.log(found?.value.toString(), [JsonLogger, KeelError, fromKubeconfig, HttpApiClient].map((it) => typeof it).join());
await client.close();
await keel.stop();
`;

const COMMONJS_PROGRAM = `
import { startMember } from 'keel';
import { KeelClient, type KeyValue } from 'keel/client';
import { HttpApiClient } from 'keel/kube';
import { simulate } from 'keel/sim';
import { startTestMember } from 'keel/testing';

// @ts-expect-error: the types are known, so a number is no list of endpoints.
export const wrong = () => new KeelClient({ endpoints: 1 });

startTestMember().then(async ({ client, stop }) => {
  await client.put('greeting', (await simulate(() => 'hello')).value);
  const found: KeyValue | undefined = (await client.get('greeting')).kvs[0];
  console.log(String(found?.value), client instanceof KeelClient, typeof startMember, typeof HttpApiClient);
  await stop();
});
`;

describe('the package, installed in a project', skipFor(lacking), () => {
  test.each([
    ['node16', 'node16'],
    ['esnext', 'bundler'],
  ])('has types for strict TypeScript (module %s, resolution %s), and the program runs', async (module, resolution) => {
    writeFileSync(join(dir, 'app.ts'), PROGRAM);
    const options = ['--strict', '--exactOptionalPropertyTypes', '--target', 'es2022', '--types', 'node'];
    const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
    await run(
      process.execPath,
      [tsc, ...options, '--module', module, '--moduleResolution', resolution, '--ignoreConfig', 'app.ts'],
      { cwd: dir },
    ).catch((err: { stdout: string }) => expect(err.stdout).toBe(''));
    const { stdout } = await run(process.execPath, ['app.js'], { cwd: dir });
    expect(stdout).toBe('hello function,function,function,function\n');
  });

  test.each(['commonjs', 'node16', 'nodenext'])(
    'a CommonJS project with module %s has the types of every entry point, and runs',
    async (module) => {
      const project = join(dir, module);
      mkdirSync(project);
      writeFileSync(join(project, 'package.json'), '{"type":"commonjs"}');
      writeFileSync(join(project, 'app.ts'), COMMONJS_PROGRAM);
      const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
      const options = ['--strict', '--target', 'es2022', '--types', 'node', '--module', module, '--ignoreConfig'];
      await run(process.execPath, [tsc, ...options, 'app.ts'], { cwd: project }).catch((err: { stdout: string }) =>
        expect(err.stdout).toBe(''),
      );
      expect(readFileSync(join(project, 'app.js'), 'utf8')).toContain('require("keel/client")');
      const { stdout } = await run(process.execPath, ['app.js'], { cwd: project });
      expect(stdout).toBe('hello true function function\n');
    },
  );

  test("the package's types compile with the oldest supported TypeScript", async () => {
    const types = readdirSync(keel, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.d.ts'));
    expect(types.length).toBeGreaterThan(100);
    // Generic since 5.7.
    expect(types.filter((file) => /<ArrayBuffer/.test(readFileSync(join(keel, file), 'utf8')))).toEqual([]);
  });

  test('has every file that its README links to', () => {
    const links = readFileSync(join(keel, 'README.md'), 'utf8').matchAll(/\]\((?!https?:|#)([^)#]+)/g);
    const targets = [...links].map(([, path]) => path!);
    expect(targets).toContain('docs/tutorial.md');
    expect(targets.filter((path) => !existsSync(join(keel, path)))).toEqual([]);
  });

  test('has the licences of the packages that its web UI contains, and NOTICE names them', () => {
    const licences = readFileSync(join(keel, 'dist/ui/licenses.txt'), 'utf8');
    expect(licences.match(/(?<=^== )\S+/gm)).toEqual([
      '@preact/signals',
      '@preact/signals-core',
      'diff',
      'jsonc-parser',
      'preact',
      'uplot',
    ]);
    expect(licences.match(/Permission is hereby granted/g)).toHaveLength(5);
    expect(licences).toContain('Redistribution and use in source and binary forms');
    expect(readFileSync(join(keel, 'NOTICE'), 'utf8')).toMatch(
      /Preact, Preact Signals, uPlot and jsonc-parser.*jsdiff/s,
    );
  });

  test.each([
    ['keel', ['version'], /^etcd Version: /],
    ['keel', ['kube', '--help'], /--secure-port/],
    ['keel', ['sim', '--help'], /--seeds N/],
    ['keelctl', ['version'], /^etcdctl version: /],
    ['keelutl', ['version'], /^etcdutl version: /],
  ])('%s %j', async (name, args, text) => {
    const { stdout } = await run(process.execPath, [join(keel, 'dist', 'cli', `${name}.js`), ...args], { cwd: dir });
    expect(stdout).toMatch(text);
  });
});
