// @module-tag extended

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missing } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';
import { FailpointCluster, PLACES } from './failpoint-suite.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED failpoints: ${reason}`);

// A handful of them; failpoints.long.test.ts has them all.
describe('members that panic at a failpoint', skipFor(reason), () => {
  let all: FailpointCluster;
  let failed = true;

  beforeAll(async () => {
    all = await FailpointCluster.start();
  });

  afterAll(async () => {
    await all?.cluster.dispose({ keep: failed });
  });

  it('every member lists all failpoints, and the tests cover each', async () => {
    const answer = await all.gofail('m1', 'GET', '');
    const names = (await answer.text()).trim().split('\n');
    expect(names).toEqual(names.toSorted());
    expect(names.map((line) => line.split('=')[0]).sort()).toEqual(Object.keys(PLACES).sort());
  });

  it.each(['raftBeforeSave', 'beforeCommit', 'compactBeforeSetFinishedCompact'])('%s', (name) => all.panicAt(name));

  it('no acknowledged write is lost at any failpoint', async () => {
    await all.check();
    expect(all.acknowledged).toBeGreaterThan(10);
    failed = false;
  });
});
