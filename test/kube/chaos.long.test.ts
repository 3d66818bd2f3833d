import { describe, expect, it } from 'vitest';
import { missing } from '../support/programs/binaries.js';
import { defaultSeed } from '../support/vitest/slow.js';
import { skipFor } from '../support/vitest/tiers.js';
import { runKubeChaos } from './support/chaos/kube-chaos.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED chaos of a control plane: ${reason}`);

// The short run of `npm run suite -- kube-chaos`.
describe('a control plane under faults', () => {
  it('two servers with a node each recover from kills and stops on one member', {
    ...skipFor(reason),
    timeout: 300_000,
  }, async () => {
    const seed = Number(process.env.KEEL_E2E_SEED ?? defaultSeed());
    const report = await runKubeChaos({
      seed,
      chaosMs: 6000,
      pace: 0.3,
      members: 1,
      replicas: [1, 1],
      workers: [],
      deployments: 2,
      statefulSets: 1,
      jobs: 1,
    });
    const { violations, timeline, kept, kills, pauses, steps, startS, healS } = report;
    console.log(
      `chaos, seed ${seed}: ${kills} kills, ${pauses} pauses, ${steps} steps; started in ${startS.toFixed(1)} s, whole again in ${healS.toFixed(1)} s`,
    );
    if (kept !== null) console.error([...timeline, `logs, data and state.json: ${kept}`].join('\n'));
    expect(violations).toEqual([]);
    expect(kills + pauses).toBeGreaterThan(0);
    expect(steps).toBeGreaterThan(0);
  });
});
