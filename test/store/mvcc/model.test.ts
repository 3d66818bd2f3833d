import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { mutated } from '../../support/programs/mutants.js';
import { check } from '../../support/vitest/fc.js';
import type { TestOptions, World } from './support/harness.js';
import type { Bounds, Step } from './support/model.js';
import { anyBounds, anyStep, Model } from './support/model.js';
import { SimBackendWorld } from './support/sim-backend.js';
import type { SnapshotStep } from './support/snapshot-model.js';
import { anySnapshotStep, SnapshotModel } from './support/snapshot-model.js';

const anyHistory = fc.array(anyStep, { maxLength: 60, size: 'max' });
const anySnapshotHistory = fc.array(anySnapshotStep, { maxLength: 40, size: 'max' });

function runModel(bounds: Bounds, steps: readonly Step[], world?: World): void {
  const model = new Model(bounds, world);
  for (const step of steps) model.step(step);
  model.settle();
  model.close();
}

function runSnapshots(bounds: Bounds, steps: readonly SnapshotStep[]): void {
  const model = new SnapshotModel(bounds);
  for (const step of steps) model.step(step);
  model.settle();
}

describe('the store and its leases, compared with a plain map of the history', () => {
  test('agree in every random history', () => {
    check(
      fc.property(anyBounds, anyHistory, (bounds, steps) => runModel(bounds, steps)),
      { runs: 250 },
    );
  });

  test('agree on the real backend when the disk loses power', () => {
    check(
      fc.property(fc.nat(), anyBounds, anyHistory, (seed, bounds, steps) => {
        runModel(bounds, steps, new SimBackendWorld(seed));
      }),
      { runs: 60 },
    );
  });

  test('lose and repeat no event when a snapshot is installed', () => {
    check(fc.property(anyBounds, anySnapshotHistory, runSnapshots), { runs: 200 });
  });
});

/** Known bugs, put back: a model that misses one is too weak. */
describe('the random histories detect', () => {
  test.each([
    'mvcc-compaction-drops-newest-revision',
    'mvcc-txn-depends-on-compaction-progress',
    'mvcc-txn-half-applied',
    'mvcc-progress-before-events',
    'mvcc-full-stream-loses-event',
    'mvcc-compaction-drops-tombstone',
    'mvcc-watch-before-start',
    'mvcc-new-watch-misses-event',
  ])('%s', async (mutant) => {
    const open = await opener(mutant);
    expectFound(fc.property(anyBounds, anyHistory, (bounds, steps) => runModel({ ...bounds, ...open }, steps)));
  });

  test.each(['mvcc-watch-repeats-after-snapshot', 'mvcc-watch-forgotten-at-snapshot'])('%s', async (mutant) => {
    const open = await opener(mutant);
    expectFound(
      fc.property(anyBounds, anySnapshotHistory, (bounds, steps) => runSnapshots({ ...bounds, ...open }, steps)),
    );
  });
});

async function opener(mutant: string): Promise<Pick<TestOptions, 'openMvcc'>> {
  const { openMvcc } = await mutated<typeof import('../../../src/store/mvcc/index.js')>(mutant, 'store/mvcc/index.js');
  return { openMvcc };
}

/** Uses a fixed seed, so that the result does not depend on luck. */
function expectFound(property: fc.IProperty<[Bounds, Step[]]> | fc.IProperty<[Bounds, SnapshotStep[]]>): void {
  const details = fc.check(property as fc.IProperty<unknown>, { numRuns: 3000, seed: 1, endOnFailure: true });
  expect(details.failed).toBe(true);
}
