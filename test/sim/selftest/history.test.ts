// @module-tag extended
import { expect, test } from 'vitest';
import { SimCluster } from '../../../src/sim/env/cluster.js';
import type { Op, Response } from '../../../src/sim/history/index.js';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { runSeed } from '../../../src/sim/selftest/runner/seed.js';
import { CLIENT_KINDS } from '../../../src/sim/selftest/workload/client-kinds.js';
import { History } from '../../../src/sim/selftest/workload/history.js';

test('the history refuses two calls of one client that overlap, and blames the workload', () => {
  const cluster = new SimCluster({ seed: 1, size: 1 });
  cluster.startAll();
  const history = new History(cluster.engine);
  const read: Op = { kind: 'range', key: 'k', rangeEnd: '', revision: 0, serializable: false };
  const answer: Response = { kind: 'range', revision: 1, kvs: [] };
  const [one, other] = [history.newClient(), history.newClient()];
  const calls = [one, other, one].map((client) => history.begin(client, 'm1', read));
  cluster.run(1000);
  history.ok(calls[0]!, answer);
  history.ok(calls[1]!, answer);
  expect(() => history.ok(calls[2]!, answer)).toThrow('the workload is wrong: calls 1 and 3 of client 1 overlap');
});

test('two clients of every kind run beside each other at five members', () => {
  const others = Object.fromEntries(CLIENT_KINDS.map(({ name }) => [name, 2]));
  const options = drawOptions(1, { members: 5, others, loadMs: 3000, faultKinds: [], progress: false });
  expect(runSeed({ options }).failure).toBeNull();
});
