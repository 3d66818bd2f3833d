import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { applyEdit } from '../../src/sim/selftest/mutants/mutant.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { extended } from '../support/vitest/tiers.js';
import { LAYER_NAMES, LAYERS } from './search/layers.js';
import { PLANTED_BUGS } from './search/planted-bugs.js';
import type { PoolOptions } from './search/pool.js';
import { SearchPool } from './search/pool.js';
import { Schedule } from './search/schedule.js';

test('each bug of test/faults/search/planted-bugs.ts matches the build exactly once', () => {
  for (const bug of Object.values(PLANTED_BUGS).flat()) {
    expect(() => applyEdit(readFileSync(join(REPO_ROOT, 'dist', bug.file), 'utf8'), bug)).not.toThrow();
  }
});

test('the fault search begins with the cheapest layer, and gives each layer its share', () => {
  const schedule = new Schedule(LAYER_NAMES, 1, Number.POSITIVE_INFINITY);
  const order = Array.from({ length: 12_000 }, () => {
    const { layer } = schedule.next(1, false)!;
    schedule.charge(layer, 0.01);
    return layer;
  });
  expect([...new Set(order)]).toEqual(LAYER_NAMES);
  for (const name of LAYER_NAMES)
    expect(order.filter((layer) => layer === name).length / 120).toBeCloseTo(LAYERS[name].share, 0);
  expect(schedule.next(1, true)).toBeNull();
});

describe('the threads of the fault search', () => {
  function searchWith(onBatch: string, more: Partial<PoolOptions> = {}) {
    const code = `import { parentPort as port } from 'node:worker_threads'; port.on('message', () => { ${onBatch} });`;
    return new SearchPool({
      layers: ['raft'],
      layerOptions: { kinds: null, mutants: [], isPlain: false },
      seed: 7,
      runs: 3,
      cores: 2,
      isOver: () => false,
      workerUrl: new URL(`data:text/javascript,${encodeURIComponent(code)}`),
      ...more,
    }).search();
  }

  let seconds = 0;
  test.each([
    ['crashes its thread', 'throw new Error();', {}],
    ['never finishes', 'port.unref();', {}],
    ['hangs', 'for (;;);', { cpuSeconds: () => (seconds += 1000) }],
  ])('fail with a replay command if a run %s', async (what, code, more) => {
    expect(await searchWith(code, more)).toMatchObject({
      verdict: `a run of raft alone ${what}`,
      report: expect.stringContaining('npm run test:faults -- --only raft --seed 7 --runs 3'),
    });
  });

  test('fail if a long search has never reached a rule, which a short search may miss', async () => {
    const code = 'port.postMessage({ passed: Array(20).fill({ counts: {}, reached: { common: 1, rare: 0 } }) });';
    expect(await searchWith(code, { runs: 20 })).toBeNull();
    expect(await searchWith(code, { runs: 1000 })).toMatchObject({
      verdict: 'a rule of raft alone was never reached',
      report: 'None of 1000 runs has reached these rules:\n  rare',
    });
  });

  test('report a failure before it is shrunk, and keep it if the shrinking never finishes', async () => {
    const reports: string[] = [];
    const failure = await searchWith("port.postMessage({ failed: 'two leaders' }); port.unref();", {
      onFailure: (report) => reports.push(report),
    });
    expect(reports).toEqual(['two leaders']);
    expect(failure?.report).toContain('two leaders');
  });
});

describe('npm run test:faults', { ...extended, timeout: 600_000 }, () => {
  function suite(args: string, expected = 0): string {
    const script = join(REPO_ROOT, 'scripts', 'suite.mjs');
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args.split(' ')], { encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(expected);
    return stdout;
  }

  test('passes the same runs on one core and on two', () => {
    const totals = (cores: number) =>
      suite(`faults --only raft,wal,state,api --seed 1 --runs 3 --cores ${cores}`).split('\n\n')[1];
    const alone = totals(1);
    expect(alone?.match(/ 3 runs, /g)).toHaveLength(4);
    expect(totals(2)).toBe(alone);
  });

  test('looks for a known bug of the quarantine in the layer that draws divergence', () => {
    const output = suite('faults --mutant diverged-member-clears-itself --seed 1 --runs 100 --cores 1', 1);
    expect(output).toContain('FAILED: a diverged member does harm');
  });

  test('prints a command that replays a planted bug', () => {
    const output = suite('planted --only live-watch-includes-end --cores 1 --cpu-seconds 300 --explain');
    const [, flags] = /npm run test:faults -- (.*)/.exec(output)!;
    expect(suite(`faults ${flags}`, 1)).toMatch(/the watch of ".*" up to ".*"/);
  });

  test.each([
    ['commit-of-earlier-term', /commits entry \d+ of term \d+ by counting replicas.*becomes leader/s],
    ['vote-forgotten-by-server', /voted for .* but restarts with a vote for nobody/],
    ['deleted-crd-leaves-dependents', /No dependent outlives its owner.*deletes CustomResource.*--only controllers/s],
  ])('finds the planted bug %s, and says what is wrong', (name, words) => {
    // Shrinking a whole cluster takes too long here.
    const explain = name.endsWith('server') ? '' : ' --explain';
    // The first run of this seed finds the bug, which keeps the gate short. Any other seed finds it later.
    const seed = name.startsWith('deleted-crd') ? ' --seed 2853770274' : '';
    expect(suite(`planted --only ${name} --cores 1 --cpu-seconds 300${seed}${explain}`)).toMatch(words);
  });
});
