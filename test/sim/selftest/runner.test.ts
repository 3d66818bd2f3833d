// @module-tag extended
import { describe, expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { parseArguments, reproduceLine } from '../../../src/sim/selftest/runner/arguments.js';
import { withTrap } from '../../../src/sim/selftest/runner/trap.js';
import { mutated } from '../../support/programs/mutants.js';

describe("the simulator's trap for real time, timers and randomness", () => {
  test.each<[string, () => unknown]>([
    ['Date.now()', () => Date.now()],
    ['new Date()', () => new Date()],
    ['Math.random()', () => Math.random()],
    ['setTimeout()', () => setTimeout(() => {}, 0)],
    ['performance.now()', () => performance.now()],
    ['process.hrtime.bigint()', () => process.hrtime.bigint()],
  ])('%s throws inside and works outside', (_name, reach) => {
    expect(() => withTrap(reach)).toThrow('the real machine');
    expect(reach).not.toThrow();
  });
});

describe('a failing seed of the simulator', () => {
  const mutant = 'mvcc-txn-half-applied';
  type Seed = typeof import('../../../src/sim/selftest/runner/seed.js');
  type Shrink = typeof import('../../../src/sim/selftest/runner/shrink.js');

  test('is found, shrunk, and reproduced by the printed command', async () => {
    const { runSeed } = await mutated<Seed>(mutant, 'sim/selftest/runner/seed.js');
    const { faultsOf, shrink } = await mutated<Shrink>(mutant, 'sim/selftest/runner/shrink.js');
    let seed = 1;
    let failure = null;
    for (; failure === null && seed < 50; seed++) failure = runSeed({ options: drawOptions(seed) }).failure;
    seed--;
    expect(failure).not.toBeNull();
    const options = drawOptions(seed);
    const small = shrink(options, faultsOf(options), failure!, (runs) => runs < 6);
    const line = reproduceLine(seed, {
      overrides: small.overrides,
      faults: small.faults.map((f) => f.id),
      mutants: [mutant],
    });
    const args = parseArguments(line.replace('npm run sim -- ', '').split(' '));
    expect(args.mutants).toEqual([mutant]);
    const again = drawOptions(seed, args.overrides);
    const faults = faultsOf(again).filter((fault) => args.faults!.includes(fault.id));
    expect(runSeed({ options: again, faults }).failure?.rule).toBe(failure!.rule);
  });
});

describe('arguments of the simulator', () => {
  test('are parsed, and wrong ones refused', () => {
    expect(parseArguments(['--seeds', '300'])).toMatchObject({ seeds: 300, from: null, faults: null });
    expect(parseArguments(['--seed=7', '--faults', '1,3', '--set', 'clients=1,profile=calm'])).toMatchObject({
      seeds: 1,
      from: 7,
      faults: [1, 3],
      overrides: { clients: 1, profile: 'calm' },
    });
    expect(parseArguments(['--speed'])).toMatchObject({ speed: true, seeds: 20 });
    expect(() => parseArguments(['--haste'])).toThrow('unknown flag: --haste');
    expect(() => parseArguments(['--seeds', 'many'])).toThrow('no number');
  });
});
