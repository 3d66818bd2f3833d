// @module-tag extended
/** The client's helpers under faults, with fixed seeds. `npm run test:faults` draws new ones. */

import { describe, expect, test } from 'vitest';
import { Rng } from '../../src/base/util/rng.js';
import { FaultInjector } from '../../src/sim/selftest/faults/injector.js';
import { CLIENT_MUTANTS } from '../../src/sim/selftest/mutants/client.js';
import { drawFaults } from '../../src/sim/selftest/run/draw-faults.js';
import { drawOptions } from '../../src/sim/selftest/run/draw-options.js';
import { extended } from '../support/vitest/tiers.js';
import type { Scenario, Totals } from './helpers/property.js';
import { describeHelperFinding, PROGRAM_NAMES, runScenario, searchHelpers } from './helpers/property.js';

describe("the client's helpers in a simulated cluster", { timeout: 600_000 }, () => {
  test.each<[string, Scenario]>([
    [
      'a long outage with a user (C2, C4, M2, M6, L9, R2)',
      {
        seed: 1,
        login: 'simple',
        programs: ['leader', 'patient', 'register', 'revoked', 'settings'],
        steps: [{ kind: 'no-quorum', at: 5000, forMs: 25_000, who: 0 }],
      },
    ],
    [
      'a holder that is busy, and one that is cut off (L1, L2, L3, L5, L6, L7, L8, M4)',
      {
        seed: 1,
        login: 'none',
        programs: ['lock', 'order', 'settings'],
        steps: [
          { kind: 'busy', at: 500, forMs: 8000, who: 0 },
          { kind: 'cut', at: 2000, forMs: 15_000, who: 1 },
        ],
      },
    ],
    [
      'a restore that the revisions do not show (M1, M3, S1, T2, T3)',
      {
        seed: 1,
        login: 'jwt',
        programs: ['bank', 'mutex', 'settings', 'update'],
        steps: [{ kind: 'unseen-restore', at: 1000, forMs: 4000, who: 0 }],
      },
    ],
    [
      'a crash, a cut and compactions (S3, S5)',
      {
        seed: 1,
        login: 'simple',
        programs: ['history', 'paging'],
        steps: [
          { kind: 'crash', at: 2000, forMs: 4000, who: 0 },
          { kind: 'cut', at: 4000, forMs: 5000, who: 1 },
          ...[5000, 8000].map((at) => ({ kind: 'compact', at, forMs: 0, who: 0 }) as const),
        ],
      },
    ],
    [
      'a NAT, shutdowns, and a member that is cut off behind a load balancer (C10, C11, C12)',
      {
        seed: 1,
        login: 'none',
        programs: ['patient', 'register', 'update'],
        steps: [
          { kind: 'nat', at: 0, forMs: 0, who: 0 },
          ...[0, 1, 2].map((who) => ({ kind: 'shutdown', at: 1000, forMs: 2000, who }) as const),
          { kind: 'balancer', at: 7500, forMs: 11_000, who: 0 },
        ],
      },
    ],
    [
      'skewed clocks, a pause and lost responses (J1, J2, J5, L13, L14, N1, N2)',
      {
        seed: 1,
        login: 'none',
        programs: ['job', 'names', 'rerun', 'semaphore'],
        steps: [
          { kind: 'fast-clock', at: 0, forMs: 15_000, who: 0 },
          { kind: 'cut', at: 2000, forMs: 5000, who: 0 },
          { kind: 'pause', at: 6000, forMs: 6000, who: 1 },
        ],
      },
    ],
  ])('keep their promises through %s', async (_, scenario) => {
    const { violation, counts } = await runScenario(scenario);
    expect(violation).toBeNull();
    expect(Object.keys(counts).length).toBeGreaterThan(2);
  });

  test.each([
    ['L15', 'collide'],
    ['J7', 'nightly'],
  ] as const)('keep the promise %s through a long outage', async (_, program) => {
    const steps = [{ kind: 'no-quorum', at: 12_000, forMs: 25_000, who: 0 }] as const;
    const scenario = { seed: 1, login: 'none', programs: [program], steps } as const;
    expect((await runScenario(scenario)).violation).toBeNull();
  });

  test('keep bulk writes in order through a crash, a cut, a compaction and late attempts (B1, B2)', async () => {
    const steps = [
      { kind: 'crash', at: 500, forMs: 3000, who: 0 },
      { kind: 'cut', at: 1000, forMs: 15_000, who: 1 },
      { kind: 'compact', at: 2000, forMs: 0, who: 0 },
      { kind: 'late', at: 4000, forMs: 1500, who: 2 },
    ] as const;
    const { violation, counts } = await runScenario({ seed: 1, login: 'simple', programs: ['bulk'], steps });
    expect(violation).toBeNull();
    expect(counts.putAll).toBeGreaterThan(10);
  });

  test('a typed watch sees what the model says, through a crash, a cut and compactions (W6, W7)', async () => {
    const steps = [
      { kind: 'crash', at: 1000, forMs: 3000, who: 0 },
      { kind: 'cut', at: 3000, forMs: 5000, who: 1 },
      ...[2500, 7000, 9000].map((at) => ({ kind: 'compact', at, forMs: 0, who: 0 }) as const),
    ] as const;
    const { violation, counts } = await runScenario({ seed: 1, login: 'none', programs: ['audit'], steps });
    expect(violation).toBeNull();
    expect(counts['audited write']).toBeGreaterThan(20);
  });

  test('keep their promises under the faults that fast-check draws', extended, async () => {
    const rarest = ({ restores, tasks }: Totals) => Math.min(restores, ...Object.values(tasks));
    // Each new program changes what is drawn, so the search goes on until every kind of task has succeeded.
    const mayGoOn = (passed: Totals) => passed.runs < (rarest(passed) > 0 ? 11 : 25);
    const { passed, finding } = await searchHelpers({ seed: 1, mutants: [], mayGoOn });
    if (finding !== null) throw new Error(describeHelperFinding(finding));
    expect(rarest(passed), JSON.stringify(passed)).toBeGreaterThan(0);
  });

  test.each([1, 2])(
    "keep their promises under the simulator's faults between members, seed %i",
    extended,
    async (seed) => {
      // Damaged disks need the restarts of a whole run.
      const faultKinds = 'crash crash-all crash-busy pause isolate split one-way flap break clog swizzle stall'.split(
        ' ',
      );
      const options = drawOptions(seed, { members: 3, loadMs: 30_000, faultKinds, faultEveryMs: 2500 });
      const scenario = { seed, login: seed === 1 ? 'none' : 'simple', programs: PROGRAM_NAMES, steps: [] } as const;
      let faults = 0;
      const { violation } = await runScenario(scenario, undefined, async (stage) => {
        const injector = new FaultInjector(stage.cluster, () => {});
        const rng = new Rng(seed);
        injector.start(drawFaults(options, rng.split('fault list')), rng.split('fault draws'));
        await stage.sleep(options.loadMs);
        injector.healAll();
        while (injector.isStalling) await stage.sleep(100);
        faults = injector.total;
      });
      expect(violation).toBeNull();
      expect(faults).toBeGreaterThan(0);
    },
  );

  test.each(CLIENT_MUTANTS)('show the known bug $name', extended, async ({ name, promises }) => {
    const search = { seed: 1, mutants: [name], shrinks: false };
    const { finding } = await searchHelpers({ ...search, mayGoOn: ({ runs }) => runs < 100 });
    expect(promises).toContain(finding?.violation.promise);
  });
});
