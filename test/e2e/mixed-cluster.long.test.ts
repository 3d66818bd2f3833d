// @module-tag extended
import { describe, expect, test } from 'vitest';
import { runCycles } from '../support/cycles/cycles.js';
import { runCatchUp } from '../support/mixed/away.js';
import { corruptionChecks, runMove } from '../support/mixed/move.js';
import { defaultSeed } from '../support/slow.js';
import { needs } from '../support/tiers.js';

// The short run of `npm run suite -- mixed`.
describe('clusters of Keel and etcd', { ...needs('etcd', 'etcdctl'), timeout: 180_000 }, () => {
  test('two etcd members are replaced by Keel under load and back, with TLS and auth', async () => {
    const steps = await runMove({
      to: ['keel', 'etcd'],
      secure: true,
      size: 2,
      clients: 6,
      perSecond: 100,
      progress: console.log,
    });
    expect(steps.flatMap(({ violations }) => violations.slice(0, 5))).toEqual([]);
    for (const { acknowledged, seconds } of steps) expect(acknowledged).toBeGreaterThan(10 * seconds);
  });

  test('an etcd and two Keel members survive kills, pauses and partitions', async () => {
    const seed = Number(process.env.KEEL_E2E_SEED ?? defaultSeed());
    const options = { cycles: 2, perEpoch: 2, seed, lossy: 'none', proxied: true, clients: 5 } as const;
    const report = await runCycles({ ...options, kinds: ['etcd', 'keel', 'keel'], flags: corruptionChecks() });
    console.log(`seed ${seed}: ${report.kills} kills, ${report.acknowledged} acknowledged`);
    if (report.kept.length > 0) console.error(`data, logs and history: ${report.kept.join(' ')}`);
    expect(report.violations.slice(0, 5)).toEqual([]);
    expect(report.acknowledged).toBeGreaterThan(20);
  });

  test('a member that was down catches up from a leader of the other implementation', async () => {
    const reports = await runCatchUp(2000);
    expect(reports.map(({ isBySnapshot, hashes }) => [isBySnapshot, hashes.length])).toEqual([
      [true, 1],
      [true, 1],
    ]);
  });
});
