// @module-tag extended
/** The test of docs/store/simulation.md, compiled as a project that has installed the package compiles it, and run under node:test. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { blocksOf, printedAs } from '../support/docs/docs.js';
import { findProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { needs } from '../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-sim-page-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function node(...args: string[]): Promise<string> {
  const options = { cwd: dir, env: { ...process.env, TMPDIR: dir } };
  return new Promise((resolve) => execFile(process.execPath, args, options, (_, out, err) => resolve(out + err)));
}

beforeAll(() => {
  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
  mkdirSync(join(dir, 'node_modules'));
  symlinkSync(REPO_ROOT, join(dir, 'node_modules', 'keel'), 'junction');
  symlinkSync(join(REPO_ROOT, 'node_modules', '@types'), join(dir, 'node_modules', '@types'), 'junction');
});

const run = async (text: string, ...flags: string[]): Promise<string> => {
  writeFileSync(join(dir, 'counter.ts'), text);
  const options = '--strict --exactOptionalPropertyTypes --target es2022 --types node --module node16 --ignoreConfig';
  expect(
    await node(join(REPO_ROOT, 'node_modules/typescript/bin/tsc'), ...options.split(' '), ...flags, 'counter.ts'),
  ).toBe('');
  return node('--test-reporter=spec', 'counter.js');
};

test("the page's test fails as the page shows, and passes with the page's mend", { timeout: 300_000 }, async () => {
  const [program, prints, mend] = blocksOf('docs/store/simulation.md').map(({ text }) => text) as [
    string,
    string,
    string,
  ];
  const failed = await run(program.replace('runs: 100', 'seed: 1'));
  const lines = failed.split('\n').map((line) => line.trim());
  expect(
    prints.split('\n').filter((shown) => !lines.some((line) => printedAs(shown, line))),
    failed,
  ).toEqual([]);
  const mended = program.replace(/.*client\.put.*/, mend).replace('runs: 100', 'seed: 1, runs: 20');
  expect(await run(mended)).toContain('pass 1');
});

test("the page's call of app.inject gets its response, or rejects at a crash", needs('service-libraries'), async () => {
  symlinkSync(join(findProgram('service-libraries')!, 'fastify'), join(dir, 'node_modules', 'fastify'), 'junction');
  const program = `
    import Fastify from 'fastify';
    import type { KeelClient } from 'keel/client';
    import { type Simulation, simulate } from 'keel/sim';
    const buildApp = (client: KeelClient) => Fastify().post('/orders', () => client.put('order', '').then(() => 'ok'));
    async function order(sim: Simulation) {
      ${blocksOf('docs/store/simulation.md')[3]!.text}
      return response?.body ?? 'rejected';
    }
    console.log((await simulate(order)).value, (await simulate(order, { faults: [{ kind: 'crash', call: 1 }] })).value);`;
  expect(await run(program, '--skipLibCheck')).toBe('ok rejected\n');
});
