import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import * as api from '../../src/client/index.js';
import { explain, markAnsweredAt } from '../../src/sim/report/explain.js';
import { writePicture } from '../../src/sim/report/picture.js';
import type { Report } from '../../src/sim/report/report.js';
import { copyMutated } from '../../src/sim/selftest/mutants/build-copy.js';
import type { Edit } from '../../src/sim/selftest/mutants/mutant.js';
import { drawOptions } from '../../src/sim/selftest/run/draw-options.js';
import { parseArguments } from '../../src/sim/selftest/runner/arguments.js';
import { replaySeed } from '../../src/sim/selftest/runner/replay.js';
import { runSeed } from '../../src/sim/selftest/runner/seed.js';
import { SimStage } from '../faults/helpers/sim-stage.js';
import { Browser } from '../support/clients/browser.js';
import { extended, needs } from '../support/vitest/tiers.js';

const KEY = '"></div></script><img src=x onerror=alert(1)>&lt;';

function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-report-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

async function writeAndRead(isRecorded: boolean): Promise<SimStage> {
  const stage = new SimStage(api, 1, 'none', false, isRecorded);
  const { client } = stage.actor('<b>app', null);
  await stage.drive(stage.sleep(5000));
  await stage.drive(client.put(KEY, '<b>'));
  await stage.drive(client.put('unrelated', ''));
  stage.recorder?.fault('m2 is <b>down', 1000);
  await stage.drive(stage.takeDown([1], 1000).then(() => stage.sleep(5000)));
  await stage.drive(client.get(KEY));
  await stage.drive(client.close());
  return stage;
}

async function reportOfWrongRead(): Promise<Report> {
  const recording = (await writeAndRead(true)).recorder!.recording();
  const calls = markAnsweredAt(recording.calls, recording.calls.at(-1)!.endMs!);
  const failure = { promise: 'Reads are <b>right.', details: '"unrelated" is only a word here', atMs: recording.endMs };
  return { ...recording, calls, title: '</title><b>', failure, replay: 'again <b>' };
}

describe('recording', () => {
  test('does not change the run of a client', async () => {
    const [plain, recorded] = [await writeAndRead(false), await writeAndRead(true)];
    expect(recorded.cluster.engine.traceHash).toBe(plain.cluster.engine.traceHash);
  });

  test('does not change the history of a seed', extended, () => {
    const options = drawOptions(2, { loadMs: 4000, watchers: 1, leaseHolders: 1, others: { core: 1, lockers: 2 } });
    const { result, report, trace } = replaySeed({ options });
    expect(result).toEqual(runSeed({ options }).result);
    expect(Math.floor(report.endMs)).toBe(result!.virtualMs);
    expect(trace().join('\n')).toMatch(/client \d+ at m\d: put "k.* -> ok, revision \d+$/m);
  });
});

test('the last lines have the calls on the key of the offending call, the faults and the replay', async () => {
  const text = explain(await reportOfWrongRead());
  expect(text).toMatch(
    /^Broken promise: .* put .*m2 is <b>down.*m2 +goes down.*m2 +restarts.*\n>[^\n]* get .*again <b>$/s,
  );
  expect(text).not.toContain('put "unrelated"');
});

test('--report is refused without a single seed', () => {
  expect(() => parseArguments(['--seeds', '5', '--report', 'run.html'])).toThrow('use it with --seed S');
});

describe('the picture', needs('chromium'), () => {
  test('shows keys that look like HTML as text, and zooms in on the offending call', extended, async () => {
    const file = writePicture(await reportOfWrongRead(), join(tempDir(), 'run.html'));
    const browser = await Browser.start();
    onTestFinished(() => browser.close());
    const page = await browser.open(pathToFileURL(file).href);
    expect(await page.locator('img, b').count()).toBe(0);
    expect(await page.locator('#run .label').allTextContents()).toEqual(['<b>app', 'faults', 'm1', 'm2', 'm3', '']);
    expect(await page.locator('#run .leader').first().textContent()).toMatch(/^\d+ Leader$/);
    expect(await page.locator('#steps').textContent()).toContain(`put ${JSON.stringify(KEY)}="<b>"`);

    const marked = page.locator('#run .marked');
    const before = (await marked.boundingBox())!;
    await page.getByLabel('Zoom').fill('9');
    const after = (await marked.boundingBox())!;
    expect(after.width).toBeGreaterThan(5 * before.width);
    expect(after.x).toBeLessThan(page.viewportSize()!.width);
    await marked.click();
    expect(await page.locator('#chosen').textContent()).toContain(`get ${JSON.stringify(KEY)}`);
    expect(browser.errors).toEqual([]);
  });
});

describe('keel sim outside a checkout', extended, () => {
  /** Runs a copy of the build that has these bugs, and neither scripts nor sources. */
  function sim(edits: Edit[], ...args: string[]) {
    const dir = tempDir();
    copyMutated(dir, edits);
    const small = [
      '--set',
      'loadMs=3000,clients=4,others=none',
      '--faults',
      'none',
      '--no-shrink',
      '--ledger',
      devNull,
    ];
    const all = ['dist/sim/selftest/main.js', '--seed', '1', '--report', 'run.html', ...small, ...args];
    const { status, stdout, stderr } = spawnSync(process.execPath, all, { cwd: dir, encoding: 'utf8', maxBuffer: 1e8 });
    expect(stdout + stderr).not.toMatch(/npm run|src\/sim/);
    return { status, stdout, picture: () => readFileSync(join(dir, 'run.html'), 'utf8') };
  }

  test('names no npm script in its help, or for an unknown mutant', () => {
    expect(sim([], '--help').stdout).toMatch(/^keel sim/);
    expect(sim([], '--mutant', 'unknown').status).toBe(2);
  });

  test('draws a run that passes', () => {
    const { status, picture } = sim([]);
    expect(status).toBe(0);
    expect(picture()).toContain('Seed 1 passed');
  });

  test('ends a failure with the entry, the key, the offending call and its own command', () => {
    const { stdout } = sim([{ file: 'store/mvcc/compare.js', from: 'return order === 0;', to: 'return order !== 0;' }]);
    const last = stdout.slice(stdout.indexOf('Broken promise: '));
    expect(last).toMatch(/expected: [^\n]*"k.*seen: .*entry \d+ of term \d+: txn if .*\n>[^\n]*txn if /s);
    expect(last).toMatch(/picture: run.html\nreproduce: keel sim --seed 1 .*\n$/);
  });

  test('traces the cluster of a side scenario if that has failed', () => {
    const bug = {
      file: 'sim/selftest/scenarios/harness.js',
      from: 'this.acked.push(op.key);',
      to: 'throw new HarnessFailure();',
    };
    const { stdout } = sim([bug], '--trace');
    expect(stdout).toContain('A side scenario of seed 1 failed');
    expect(stdout).toMatch(/^ +[\d.]+ callers of m\d put "k0"/m);
    expect(stdout).not.toContain('the load begins');
  });
});
