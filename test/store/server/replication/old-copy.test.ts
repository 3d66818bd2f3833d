import { expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { encodePutRequest, makePutRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { DataDirHarness } from '../../../../src/sim/selftest/scenarios/harness.js';
import type { Message } from '../../../../src/store/raft/index.js';
import { MessageKind } from '../../../../src/store/raft/index.js';
import { NO_DEADLINE } from '../requests/members-support.js';

/** Starts a member that gets only heartbeats until the returned function is called. */
function startWithHeartbeatsOnly(harness: DataDirHarness, node: SimNode, heartbeats: Message[]): () => void {
  node.start();
  harness.until(`${node.name} opens its data directory`, () => node.member !== null);
  const { raft } = node.member!.inside;
  const step = raft.step.bind(raft);
  raft.step = (message) => {
    if (message.kind !== MessageKind.Heartbeat) return;
    heartbeats.push(message);
    step(message);
  };
  return () => {
    raft.step = step;
  };
}

test.each([
  ['an earlier term', 1],
  ["the leader's term", 1],
  ["the leader's term", 2],
])('an old copy of %s applies none of its uncommitted writes, and is repaired (seed %i)', (term, seed) => {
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
  const { commitIndex, lastIndex } = deposed.member!.inside.raft;
  const keysBefore = harness.acked.length;
  deposed.crash('process');

  harness.serveAll(others);
  if (term === "the leader's term") {
    startWithHeartbeatsOnly(harness, deposed, []);
    harness.cluster.run(1000);
    expect(deposed.member!.raftTerm).toBe(harness.leader().member!.raftTerm);
    deposed.crash('process');
  }
  const copy = harness.copy(deposed, harness.files(deposed));
  harness.write(3);
  harness.serveAll();
  // The leader must get the acknowledgements that its heartbeats will count on.
  harness.cluster.run(300);
  harness.putBack(deposed, copy);

  const heartbeats: Message[] = [];
  const deliverAll = startWithHeartbeatsOnly(harness, deposed, heartbeats);
  harness.cluster.run(1000);
  expect(heartbeats.at(-1)?.commit).toBeGreaterThan(commitIndex + 1);
  expect(heartbeats.at(-1)?.commit).toBeLessThanOrEqual(lastIndex);
  expect(deposed.member!.inside.mvcc.keyCount).toBe(keysBefore);

  deliverAll();
  expect(harness.tryStart(deposed)?.message).toMatch(/this member had acknowledged entry \d+/);
  harness.mustHaveAll();
  const keyCounts = harness.nodes.map((node) => node.member!.inside.mvcc.keyCount);
  expect(keyCounts).toEqual(harness.nodes.map(() => harness.acked.length));
});
