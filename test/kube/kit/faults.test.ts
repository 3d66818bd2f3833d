// @module-tag extended
/** Fixed seeds of `npm run suite -- kube-faults`, which together have every kind of fault. */
import { expect, onTestFinished, test } from 'vitest';
import { missing } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { playBatch } from '../support/faults/batch.js';
import { RestartableServer } from '../support/faults/server.js';

const SEEDS = [1, 2, 3, 9];

test('under drawn faults, informers converge or say that they are stale, and two replicas never lead at once', {
  ...skipFor(missing('keel')),
  timeout: 600_000,
}, async () => {
  const server = await RestartableServer.start('keel');
  onTestFinished(server.stop);
  const outcomes = await playBatch(server, SEEDS);
  expect(outcomes.filter(({ failure }) => failure !== undefined)).toEqual([]);
});
