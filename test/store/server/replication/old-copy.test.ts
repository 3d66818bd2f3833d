import { expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { encodePutRequest, makePutRequest } from '../../../../src/base/wire/index.js';
import { DataDirHarness } from '../../../../src/sim/scenarios/harness.js';
import { NO_DEADLINE } from '../requests/members-support.js';

test.each([1, 2])(
  'an old copy whose log ends in uncommitted writes applies none, and is repaired (seed %i)',
  (seed) => {
    const harness = new DataDirHarness({ members: 'three', hasWalDir: false }, new Rng(seed));
    harness.begin();
    const deposed = harness.leader();
    const others = harness.nodes.filter((node) => node !== deposed);
    for (const node of others) node.crash('process');
    // These writes make the copy's log longer than the cluster's log will be when the copy returns.
    const request = { ...makePutRequest(), key: 'never committed', value: Buffer.from('v') };
    for (let i = 0; i < 30; i++) {
      deposed.enter((member) => member.put(request, encodePutRequest(request), NO_DEADLINE, { ok() {}, fail() {} }));
    }
    harness.cluster.run(300);
    deposed.crash('process');
    const copy = harness.copy(deposed, harness.files(deposed));

    harness.serveAll(others);
    harness.write(3);
    harness.serveAll();
    harness.cluster.run(500);
    harness.putBack(deposed, copy);

    expect(harness.tryStart(deposed)?.message).toMatch(/this member had acknowledged entry \d+/);
    harness.mustHaveAll();
    const keyCounts = harness.nodes.map((node) => node.member!.inside.mvcc.keyCount);
    expect(keyCounts).toEqual(harness.nodes.map(() => harness.acked.length));
  },
);
