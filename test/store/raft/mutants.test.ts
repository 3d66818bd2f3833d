// @module-tag extended
import { describe, expect, it } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import { RAFT_MUTANTS } from '../../../src/sim/selftest/mutants/raft.js';
import { Raft } from '../../../src/store/raft/index.js';
import { mutated } from '../../support/programs/mutants.js';
import { FAULTS, longRun } from './support/chaos.js';
import { Cluster } from './support/cluster.js';

// A test that cannot fail proves nothing: each known bug that can be put back must be found.

/** Found by the script below: by chance it takes too long. */
const SCRIPTED = 'raft-read-index-reuses-round';

const SEEDS_MAX = 3000;
/** First seeds to try, for bugs that only few find. */
const FROM: Readonly<Record<string, number>> = {
  'raft-self-ack-before-fsync': 440,
  'raft-snapshot-over-snapshot': 590,
};

/** Returns the class of a build with a known bug. */
async function classWith(mutant: string): Promise<typeof Raft> {
  return (await mutated<typeof import('../../../src/store/raft/index.js')>(mutant, 'store/raft/index.js')).Raft;
}

/** @returns the first failure, or null */
function hunt(Class: typeof Raft, from: number, seeds: number): string | null {
  for (let seed = from; seed < from + seeds; seed++) {
    const rng = new Rng(seed);
    const faults = FAULTS.filter(() => rng.chance(1, 2));
    const settings = {
      preVote: rng.chance(1, 2),
      electionTicks: rng.between(4, 10),
      maxAppendBytes: rng.pick([1, 100, 1024 * 1024]),
      maxInflightMessages: rng.between(1, 4),
      maxUncommittedBytes: rng.pick([200, 1024 * 1024]),
      maxCommittedBytesPerReady: rng.pick([1, 100, 1024 * 1024]),
      Raft: Class,
    };
    try {
      longRun({ size: rng.pick([3, 3, 5]), slowDisks: rng.chance(1, 2), seed, settings, faults }, 2000);
    } catch (e) {
      return (e as Error).message;
    }
  }
  return null;
}

describe('random runs of raft', () => {
  it('pass without a known bug', () => {
    expect(hunt(Raft, 1, 5)).toBeNull();
  });

  it.each(RAFT_MUTANTS.map(({ name }) => name).filter((name) => name !== SCRIPTED))('find %s', async (name) => {
    expect(hunt(await classWith(name), FROM[name] ?? 1, SEEDS_MAX)).not.toBeNull();
  });

  // A leader is cut off while the responses to an older round are still under way to it.
  function lateAnswers(Class: typeof Raft): { ctx: number; index: number }[] {
    const answered: { ctx: number; index: number }[] = [];
    const c = new Cluster({
      voters: [1, 2, 3],
      settings: { Raft: Class },
      events: { read: (_, ctx, index) => answered.push({ ctx, index }) },
    });
    c.elect(1);
    c.get(1).up.readIndex(1);
    c.get(1).pump();
    c.packets.splice(0).forEach((p) => {
      c.arrive(p);
    });
    c.get(2).pump();
    c.get(3).pump();
    const late = c.packets.splice(0);
    c.isolate(1);
    c.get(2).up.quickFailover.peerDown(1n);
    c.get(3).up.quickFailover.peerDown(1n);
    c.settle();
    expect(c.leader()?.id).toBe(2n);
    c.propose(2, 'new');
    c.settle();
    c.get(1).up.readIndex(2);
    c.get(1).pump();
    c.heal();
    for (const p of late) c.arrive(p);
    c.get(1).pump();
    return answered;
  }

  it(`a late response confirms only earlier reads, unlike with ${SCRIPTED}`, async () => {
    expect(lateAnswers(Raft)).toEqual([{ ctx: 1, index: 1 }]);
    expect(lateAnswers(await classWith(SCRIPTED))).toContainEqual({ ctx: 2, index: 1 });
  });
});
