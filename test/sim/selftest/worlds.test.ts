import { describe, expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { worldsScenario } from '../../../src/sim/selftest/scenarios/worlds/scenario.js';
import { mutated } from '../../support/programs/mutants.js';
import { extended } from '../../support/vitest/tiers.js';

describe('the second world', () => {
  test.each([1, 2, 3, 4, 5, 6])('does the first cluster no harm in seed %i', (seed) => {
    expect(worldsScenario(seed)).toBeNull();
  });

  test.each([
    ['peer-dials-forced-copy', /takes itself for removed/],
    ['peer-dials-plain-copy', /does not serve|has keys of the/],
    ['start-serves-clone', /the clone .* has acknowledged a write/],
    ['rejoin-asks-dialers', /has lost its seat|has keys of the/],
    ['tls-believes-plaintext', /takes itself for removed[\s\S]*a forced copy without TLS/],
  ])('finds the known bug %s', extended, async (name, harm) => {
    const broken = await mutated<{ worldsScenario: typeof worldsScenario }>(
      name,
      'sim/selftest/scenarios/worlds/scenario.js',
    );
    const seeds = Array.from({ length: 100 }, (_, i) => i + 1);
    const seed = seeds.find((one) => harm.test(broken.worldsScenario(one) ?? ''));
    expect(seed).toBeDefined();
    expect(worldsScenario(seed as number)).toBeNull();
  });

  test('is drawn in about a third of the seeds', () => {
    const drawn = Array.from({ length: 1000 }, (_, seed) => drawOptions(seed)).filter(({ secondWorld }) => secondWorld);
    expect(drawn.length).toBeGreaterThan(300);
    expect(drawn.length).toBeLessThan(400);
  });
});
