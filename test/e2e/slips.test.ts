// @module-tag extended
/** The short form of `npm run suite -- slips`. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Cluster } from '../support/servers/cluster.js';
import { describeSlip, drawSlip } from '../support/slips/draw.js';
import { copy, overwrite, pathOf } from '../support/slips/files.js';
import { Ledger, TINY } from '../support/slips/ledger.js';
import { playSlip } from '../support/slips/play.js';
import { until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';

/** Together these seeds draw every action, state and ending, both sizes of a cluster, a load balancer, and each kind of undoing. */
const SEEDS = [1, 5, 8, 11, 17, 22, 52, 80, 138];

describe('a member keeps to its own data directory', needsSystem('linux'), () => {
  test.concurrent.each(SEEDS.map((seed) => [seed, describeSlip(drawSlip(seed))] as const))(
    'after the slip of seed %i: %s',
    async (seed) => {
      expect(await playSlip(drawSlip(seed), { byPath: false })).toBe('clean');
    },
  );

  test('and goes on after the install of a snapshot, until a copy names the store that it has replaced', async () => {
    const flags = ['--snapshot-catchup-entries', '5', '--snapshot-count', '5'];
    await using cluster = await Cluster.start({ size: 3, flags, metricsListener: true });
    const { dataDir } = cluster.member('m1');
    const [ledger, old] = [new Ledger(), join(cluster.dir, 'old')];
    await cluster.stop('m1');
    await copy(pathOf('keel', dataDir), old);
    for (let i = 0; i < 50; i++) await ledger.mustWrite(cluster.client('m2'), TINY);
    for (const name of ['m2', 'm3']) await ledger.mustFlush(cluster.client(name), cluster.member(name).metricsUrl!);
    await cluster.restart('m1');
    const { process: member, metricsUrl } = cluster.member('m1');
    await ledger.mustFlush(cluster.client('m1'), metricsUrl!);
    expect(pathOf('store', dataDir)).not.toMatch(/db-1$/);
    expect(member.log()).not.toContain('lost its data directory');
    await overwrite(old, pathOf('keel', dataDir));
    await until(() => member.log().includes('KEEL was overwritten'), 'the member to notice the copy');
  });

  test('and stops cleanly although the spare segment of its WAL was deleted', async () => {
    await using cluster = await Cluster.start({ kinds: ['keel'] });
    const { dataDir, process: member } = cluster.member('m1');
    const wal = join(dataDir, 'member', 'wal');
    rmSync(join(wal, readdirSync(wal).find((name) => name.endsWith('.tmp'))!));
    await cluster.stop('m1');
    expect(member.log()).toContain('closed the member');
  });
});
