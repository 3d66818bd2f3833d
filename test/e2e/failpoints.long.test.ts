// @module-tag extended

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missing } from '../support/programs/binaries.js';
import { sleep } from '../support/servers/member-process.js';
import { skipFor } from '../support/vitest/tiers.js';
import { FailpointCluster, PLACES } from './failpoint-suite.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED failpoints: ${reason}`);

describe('every failpoint', skipFor(reason), () => {
  let all: FailpointCluster;
  let passed = 0;

  beforeAll(async () => {
    all = await FailpointCluster.start();
  });

  afterAll(async () => {
    await all?.cluster.dispose({ keep: passed <= inLife.length });
  });

  const inLife = Object.keys(PLACES).filter((name) => PLACES[name]!.by !== 'birth');
  const atBirth = Object.keys(PLACES).filter((name) => PLACES[name]!.by === 'birth');

  it.each(atBirth)('%s: a new member dies there, and the cluster still forms', async (name) => {
    const born = await FailpointCluster.start(name);
    try {
      for (let i = 0; i < 10; i++) await born.write('m1');
      await born.check();
      expect(born.acknowledged).toBeGreaterThan(0);
    } finally {
      await born.cluster.dispose();
    }
  });

  it.each(inLife)('%s: a member dies there, and nothing is lost', async (name) => {
    await all.panicAt(name);
    passed++;
  });

  it('a sleep failpoint stalls a leader while it is set, and can be cleared over HTTP', async () => {
    const leader = await all.cluster.leader();
    expect((await all.gofail(leader, 'PUT', 'raftBeforeSave', 'sleep("1s")')).status).toBe(204);
    for (let i = 0; i < 10; i++) await all.write(leader);
    await sleep(500);
    expect((await all.gofail(leader, 'DELETE', 'raftBeforeSave')).status).toBe(204);
    expect(await (await all.gofail(leader, 'GET', 'raftBeforeSave')).text()).toContain('failpoint is disabled');
    await all.check();
  });

  it('no acknowledged write is lost at any failpoint', async () => {
    await all.check();
    expect(all.acknowledged).toBeGreaterThan(500);
    passed++;
  });
});
