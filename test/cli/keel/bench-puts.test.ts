// @module-tag extended

import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Result } from '../../../src/tools/bench/results/result.js';
import { StandIn } from '../../bench/stand-in.js';
import { Browser } from '../../support/clients/browser.js';
import { findProgram, KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { needs } from '../../support/vitest/tiers.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-bench-test-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function bench(flags: string, nodeArgs: string[] = []): Promise<{ code: unknown; out: string; err: string }> {
  const args = [...nodeArgs, KEEL_PROGRAM, 'bench', ...flags.split(' ')];
  return new Promise((resolve) =>
    execFile(process.execPath, args, { cwd: dir }, (failure, out, err) =>
      resolve({ code: failure ? failure.code : 0, out, err }),
    ),
  );
}

async function resultOf(flags: string, nodeArgs?: string[]): Promise<Result> {
  const { code, out, err } = await bench(`${flags} --json`, nodeArgs);
  expect(code, err).toBe(0);
  return JSON.parse(out);
}

async function openReport() {
  const browser = await Browser.start();
  onTestFinished(() => browser.close());
  const page = await browser.open(pathToFileURL(join(dir, 'report.html')).href);
  const requests: string[] = [];
  page.on('request', (request) => requests.push(request.url()));
  await page.reload();
  expect([browser.errors, requests]).toEqual([[], [page.url()]]);
  return page;
}

/** Tells for each chart whether it has a pixel in the color of the first store. */
const HAS_LINES = `[...document.querySelectorAll('canvas')].map((canvas) =>
  new Uint32Array(canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data.buffer).includes(0xffc4620b))`;

describe('the puts of keel bench', () => {
  test('reach all endpoints, over the given connections and keys', async () => {
    const store = new StandIn();
    const endpoints = await Promise.all([store.listen(), store.listen(), store.listen()]);
    await resultOf(`--endpoints=${endpoints} --clients=20 --duration=200ms --keys=7`);
    expect([store.putsByEndpoint.size, store.versions.size]).toEqual([3, 7]);
    store.connections.clear();
    await resultOf(`--endpoints=${endpoints} --clients=20 --duration=200ms --connections=5`);
    expect(store.connections.size).toBe(5);
  });

  test('go on over a new connection, and end with figures and an error status', async () => {
    const store = new StandIn((n) => ({ closesConnection: n === 0 }));
    const { code, out, err } = await bench(`--endpoints=${await store.listen()} --clients=1 --duration=1s`);
    expect([code, store.connections.size]).toEqual([1, 2]);
    expect(out).toMatch(/^acknowledged puts +[1-9].*\nfailed puts +0\nmissing puts +0$/m);
    expect(err).toContain('Error: the endpoints: puts failed during the warm-up');
  });

  test('need no memory for the backlog of a rate that the store cannot take', async () => {
    const store = new StandIn(() => sleep(50, {}));
    const flags = `--endpoints=${await store.listen()} --clients=5 --rate=2000000 --duration=2s`;
    const { figures } = (await resultOf(flags, ['--max-old-space-size=40'])).stores[0]!;
    expect(figures.acknowledged! + figures.unsent!).toBe(4_000_000);
    expect(figures.p99Ms).toBeGreaterThan(1900);
  });

  test('go beyond the limit of bytes with --compact', async () => {
    const store = Object.assign(new StandIn(), { quotaBytes: 4_000_000 });
    await resultOf(
      `--endpoints=${await store.listen()} --clients=2 --value-size=100KB --keys=2 --duration=2s --compact`,
    );
    expect(store.puts).toBeGreaterThan(10);
    expect(store.compactions).toBeGreaterThanOrEqual(store.puts / 10);
  });

  test('lose nothing when the only member is killed', async () => {
    const { stores } = await resultOf('--members=1 --rate=100 --duration=3s --fault=kill:leader@1s --dir=.');
    expect(stores[0]!.figures.missing).toBe(0);
    expect(stores[0]!.figures.acknowledged).toBeLessThan(300);
    expect(readdirSync(dir)).toEqual([]);
  });

  test('are delayed by a slow leader, and follow the next leader when it is cut off', async () => {
    const { stores } = await resultOf(
      '--clients=2 --duration=12s --fault=slow=150ms:leader@0s+1s --fault=cut:leader@3s',
    );
    const { figures, faults, seconds } = stores[0]!;
    expect(figures.missing).toBe(0);
    expect(figures.maxMs).toBeGreaterThan(150);
    const duringCut = seconds.slice(Math.ceil(faults[1]!.fromSecond) + 1, 12);
    expect(duringCut.some(({ perSecond }) => perSecond > 0)).toBe(true);
  });
});

describe('the report of keel bench', () => {
  test('draws Keel beside etcd, with the faults of both', needs('chromium', 'etcd-3.7'), async () => {
    const faults = '--fault=pause:leader@0s+300ms --fault=kill:follower@1s';
    const { stores } = await resultOf(
      `--rate=100 --duration=4s ${faults} --etcd=${findProgram('etcd-3.7')} --report=report.html`,
    );
    const page = await openReport();
    const hasFailures = stores.some(({ seconds }) => seconds.some(({ failed }) => failed > 0));
    expect(await page.evaluate(HAS_LINES)).toEqual(Array(hasFailures ? 5 : 4).fill(true));
    expect(await page.textContent('h1')).toMatch(/^Keel handled \d+ puts\/s .*paused for up to .*; etcd handled .*\.$/);
    expect(await page.textContent('code')).toMatch(
      /--duration 4000ms .*--fault pause:leader@0s\+300ms --fault kill.* --etcd .*etcd$/,
    );
    for (const { name, figures } of stores) {
      expect(figures.longestPauseMs).toBeGreaterThan(100);
      expect(await page.textContent('ul')).toContain(`${name}: kill follower m`);
      expect(await page.textContent('figure')).toContain(name);
    }
    expect(await page.textContent('table')).toMatch(/missing puts00$/);
  });

  test('names the reads of a mix, and draws no sweep for a limit at a fixed rate', needs('chromium'), async () => {
    const to = `--endpoints=${await new StandIn().listen()}`;
    await bench(`${to} --work=mixed --keys=3 --rate=50 --duration=1s --p99=1us --report=report.html`);
    const page = await openReport();
    expect(await page.textContent('h1')).toMatch(/handled \d+ requests\/s .*missed the limit/);
    expect(await page.textContent('code')).toMatch(/--work mixed .*--read-percent 90 /);
    expect(await page.textContent('code')).not.toContain('--sweep');
    expect(await page.textContent('table')).toMatch(/reads\/s.*puts\/s/);
    expect(await page.evaluate(HAS_LINES)).toEqual(Array(4).fill(true));
  });

  test('draws the puts that have failed', needs('chromium'), async () => {
    const store = new StandIn((n) => (n % 2 === 0 ? { applied: 0, error: [14, 'etcdserver: no leader'] } : {}));
    await bench(`--endpoints=${await store.listen()} --clients=4 --duration=1s --report=report.html`);
    const page = await openReport();
    expect(await page.textContent('h1')).toMatch(/^The run had errors: .* failed [\d,]+ of the puts\.$/);
    expect(await page.locator('figure', { hasText: 'Failed puts' }).locator('canvas').count()).toBe(1);
  });

  test("draws a sweep beside a baseline, and keeps the baseline's text as text", needs('chromium'), async () => {
    const store = Object.assign(new StandIn(), { quotaBytes: 100_000 });
    const flags = `--endpoints=${await store.listen()} --clients=1 --sweep --duration=500ms`;
    const text = '</script><b>bold</b>';
    const earlier = await resultOf(flags);
    expect(earlier.notes.join('\n')).toMatch(/the steps are short.* --rate \d+ --duration 2m/);
    writeFileSync(join(dir, 'old.json'), JSON.stringify({ ...earlier, errors: [text] }));
    const { out, err } = await bench(`${flags} --keys=5 --baseline=old.json --report=report.html`);
    expect(out).toMatch(/the endpoints +baseline +ratio\nputs\/s within a p99 of 100 ms/);
    expect(err).toMatch(/only roughly comparable.*\n.*--keys was 10000 and is 5/);
    const page = await openReport();
    const legend = await page.locator('figure').first().locator('tr').allTextContents();
    expect(legend).toEqual(['the endpoints', 'the endpoints, baseline', 'limit of 100 ms']);
    expect(await page.textContent('ul')).toContain(text);
    expect(await page.textContent('h1')).toMatch(/^The endpoints sustained .* within a p99 of 100 ms\.$/);
    expect(await page.getByRole('cell', { name: 'acknowledged puts' }).count()).toBe(1);
    writeFileSync(join(dir, 'old.json'), JSON.stringify({ ...earlier, stores: [{ name: 'Keel' }] }));
    expect((await bench(`${flags} --baseline=old.json`)).code).toBe(2);
  });
});
