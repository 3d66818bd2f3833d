import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { DataDirHarness } from '../../../../src/sim/selftest/scenarios/harness.js';
import { copyDisk, entryOf, giveList, MODES } from '../../../../src/sim/selftest/scenarios/worlds/machines.js';

function threeMachines(): [DataDirHarness, SimNode, SimNode, SimNode] {
  const harness = new DataDirHarness({ members: 'three', hasWalDir: false }, new Rng(1));
  return [harness, ...(harness.nodes as [SimNode, SimNode, SimNode])];
}

function list(nodes: readonly SimNode[]): void {
  for (const node of nodes) giveList(node, '--members-file', nodes.map(entryOf));
}

function namesAt({ member }: SimNode): string[] {
  return (member?.members() ?? []).map(({ name }) => name).sort();
}

/** Lists and starts exactly these machines, and waits until the cluster has followed the list. */
function changeTo(harness: DataDirHarness, nodes: SimNode[]): void {
  list(nodes);
  const voters = (): string[] =>
    (nodes[0]!.member?.members() ?? []).map(({ peerUrls, isLearner }) => (isLearner ? 'learner' : peerUrls.join()));
  const wanted = nodes.map(({ config }) => config.advertisePeerUrls.join()).sort();
  harness.until(`the voters are ${wanted.join()}`, () => {
    for (const node of nodes) node.start();
    return nodes.every(({ ready }) => ready) && voters().sort().join() === wanted.join();
  });
}

describe.each([
  ['before', ''],
  ['after', 'm4'],
])('a member that went down %s a new peer published its name, and was then removed,', (_, knownName) => {
  test.each([
    ['has stayed at its URL', 'http://m4:2380'],
    ['has turned TLS on', 'https://m4:2380'],
    ['has moved', 'http://m4:2390'],
  ])('joins again if only that peer is left, and %s', (_change, url) => {
    const [harness, ...founders] = threeMachines();
    changeTo(harness, founders);
    harness.write(3);
    const absent = founders.find((node) => node !== harness.leader())!;
    const others = founders.filter((node) => node !== absent);
    const oldId = absent.member!.memberId;

    const added = harness.cluster.addNode('m4', []);
    list([...founders, added]);
    added.start();
    harness.until('the new peer is recorded', () => namesAt(absent).includes(knownName));
    // The partition lets the member store this record, and keeps every later one from it.
    for (const { name } of harness.nodes) harness.cluster.net.cut(name, absent.name);
    harness.cluster.run(2000);
    expect(namesAt(absent)).toContain(knownName);
    absent.crash('process');
    harness.cluster.net.healAll();

    changeTo(harness, [added, ...others]);
    list([added]);
    for (const node of others) node.terminate();
    changeTo(harness, [added]);
    // The last member must have stored the removals as committed before it is killed, or it would have no quorum at a new URL.
    harness.cluster.run(5000);
    for (const node of harness.nodes) node.crash('process');
    added.configure({ advertisePeerUrls: [url] });
    changeTo(harness, [added]);

    absent.configure({ advertisePeerUrls: [`${new URL(url).protocol}//${absent.name}:2380`] });
    changeTo(harness, [added, absent]);
    expect(absent.member!.memberId).not.toBe(oldId);
    harness.mustHaveAll([added, absent]);
  });
});

test.each(MODES)("with %s, a forced copy of a peer on a dead member's machine stops no member", (mode) => {
  const [harness, survivor, original, dead] = threeMachines();
  for (const node of harness.nodes) giveList(node, mode, harness.nodes.map(entryOf));
  harness.serveAll();
  harness.write(3);
  const running = survivor.member;

  // The survivor has no leader while the original is down, so it also asks the copy for its record.
  for (const node of [original, dead]) node.crash('process');
  copyDisk(original, dead, 'disks');
  dead.configure({ forceNewCluster: true });
  giveList(dead, mode, [entryOf(dead)]);
  harness.serveAll([dead]);
  harness.cluster.run(10_000);

  expect(survivor.member === running, 'the survivor still runs').toBe(true);
  dead.crash('process');
  harness.mustHaveAll([survivor, original]);
});
