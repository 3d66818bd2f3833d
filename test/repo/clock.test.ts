import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasModuleTag } from '../support/vitest/file-tiers.js';
import { clockOffences } from './clock.js';
import { filesUnder, root } from './house.js';

/** Suites, and the long tests that only `test:all` runs with their helpers, may measure speed. */
function mayMeasure(path: string): boolean {
  if (path.endsWith('.long.test.ts')) return !hasModuleTag(join(root, path));
  return path.startsWith('test/suites/') || /^test\/e2e\/attacks\/(hogs|neighbours)-suite/.test(path);
}

const offencesIn = (text: string) => clockOffences({ path: 'x.ts', text });

test('no test has a short time limit or an upper bound on wall time', () => {
  // Parsing takes most of the time, so files without any of the rule's words are left out.
  const words = /timeout:|\.now\(\)|vi\.wait|Ms\b|until\(|, [\dA-Z_]+\);|^ +[\dA-Z_]+,$/m;
  const files = filesUnder('test', '.ts').filter(({ path, text }) => words.test(text) && !mayMeasure(path));
  expect(files.length).toBeGreaterThan(200);
  expect(files.flatMap(clockOffences)).toEqual([]);
});

test.each([
  ["test('a', () => {}, 60_000);", 'a timeout below the default'],
  ["test.each([1])('a', { timeout: 90_000 }, () => {});", 'a timeout below the default'],
  ["const SLOW = { timeout: 90_000 }; describe('a', SLOW, () => {});", 'a timeout below the default'],
  ['const MS = 5000; beforeAll(start, MS);', 'a timeout below the default'],
  ['await vi.waitFor(check);', 'vi.waitFor; use until or untilPasses'],
  ['await expect.poll(read, { timeout: 5000 }).toBe(1);', 'a short time limit'],
  ["await until(isReady, 'ready', 5000);", 'a short time limit'],
  ['spawnSync(program, { timeout: 20_000 });', 'a short time limit'],
  ['const late = Date.now() + 15_000;', 'a short deadline'],
  ['function wait(ms = 2000) { const deadline = performance.now() + ms; }', 'a short deadline'],
  ['expect(performance.now() - start).toBeLessThan(1500);', 'an upper bound on wall time'],
  ['const took = Date.now() - start; expect(took).toBeLessThanOrEqual(9);', 'an upper bound on wall time'],
  ['expect(seen.worstMs).toBeLessThan(5000);', 'an upper bound on wall time'],
])('the rule catches %s', (text, what) => {
  expect(offencesIn(`// on line two\n${text}`)).toEqual([`x.ts:2: ${what}`]);
});

test.each([
  "test('a', { timeout: 300_000 }, () => {});",
  "await until(isReady, 'ready', 90_000);",
  'world.until(isReady, 5000);',
  'it.backend.setApplied(index, 1);',
  'timeout *= 2; run({ timeout });',
  'expect(world.now - began).toBeLessThan(500);',
  'expect(process.cpuUsage(started).user).toBeLessThan(1e6);',
  'expect(performance.now() - start).toBeGreaterThan(1000);',
])('the rule allows %s', (text) => {
  expect(offencesIn(text)).toEqual([]);
});

test('a comment exempts the lines up to the next empty one', () => {
  const limit = 'run({ timeout: 1 });\n';
  const text = `// The time limit is the subject here.\n${limit}${limit}\n${limit}`;
  expect(offencesIn(text)).toEqual(['x.ts:5: a short time limit']);
});
