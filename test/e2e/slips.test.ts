// @module-tag extended
/** The short form of `npm run suite -- slips`. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Cluster } from '../support/servers/cluster.js';
import { describeSlip, drawSlip } from '../support/slips/draw.js';
import { playSlip } from '../support/slips/play.js';
import { needsSystem } from '../support/vitest/systems.js';

/** Together these seeds draw every action, state and ending, both sizes of a cluster, a load balancer, and each kind of undoing. */
const SEEDS = [1, 5, 8, 11, 52, 80, 138];

describe('a member keeps to its own data directory', needsSystem('linux'), () => {
  test.concurrent.each(SEEDS.map((seed) => [seed, describeSlip(drawSlip(seed))] as const))(
    'after the slip of seed %i: %s',
    async (seed) => {
      expect(await playSlip(drawSlip(seed), { byPath: false })).toBe('clean');
    },
  );

  test('and stops cleanly although the spare segment of its WAL was deleted', async () => {
    await using cluster = await Cluster.start({ kinds: ['keel'] });
    const { dataDir, process: member } = cluster.member('m1');
    const wal = join(dataDir, 'member', 'wal');
    rmSync(join(wal, readdirSync(wal).find((name) => name.endsWith('.tmp'))!));
    await cluster.stop('m1');
    expect(member.log()).toContain('closed the member');
  });
});
