/** States of the data directory scenario for members with --auto-rejoin, among them those that cost the quorum. */
import type { SimNode } from '../../../env/node.js';
import type { DataDirHarness } from '../harness.js';
import { HarnessFailure } from '../harness.js';

/** The first start is interrupted again and again, and members lose what it has written. */
export function lostAtFirstStart(harness: DataDirHarness): void {
  withAutoRejoin(harness);
  const victim = harness.rng.pick(harness.nodes);
  for (let i = 0; i < 3; i++) {
    harness.cluster.startAll();
    harness.until('a member founds the cluster', () => harness.cluster.members().length > 0);
    harness.cluster.run(harness.rng.pick([0, 1, 10, 200]));
    // Once a leader is elected, the cluster needs the others to have begun.
    if (harness.nodes.every(({ member }) => member !== null)) victim.loseVolume();
    else victim.crash('mixed');
  }
  harness.begin();
  mustBeWhole(harness);
}

/** The two members wait for as long as the third is away, or has no quorum. The runbook's way out must then work. */
export function lostByMost(harness: DataDirHarness): void {
  withAutoRejoin(harness);
  harness.begin();
  const [survivor, ...lost] = harness.rng.shuffle([...harness.nodes]) as [SimNode, SimNode, SimNode];
  // Only the members know each other in a grown cluster, whose first member names itself alone.
  const initialCluster = harness.nodes.map(({ name, config }) => ({ name, peerUrls: config.advertisePeerUrls }));
  for (const node of harness.nodes) node.configure({ initialCluster });
  if (harness.rng.chance(1, 2)) survivor.crash('process');
  for (const node of lost) node.loseVolume();
  for (const next of [lost, [survivor]]) {
    for (const node of next) node.start();
    harness.cluster.run(3500);
    const started = lost.find(({ member }) => member !== null);
    if (started !== undefined)
      throw new HarnessFailure(`${started.name} has started without a quorum that has the data`);
  }
  // As in a StatefulSet, all members get the flag, and nobody takes it away. It must act once.
  for (let starts = 0; starts < 2; starts++) {
    for (const node of harness.nodes) node.crash('process');
    for (const node of harness.nodes) node.configure({ forceNewCluster: true });
    mustBeWhole(harness);
    harness.write(1);
  }
}

/** The old volume comes back after a rejoin. Its member must stop and harm nobody, and an empty volume must rejoin again. */
export function lostAndFound(harness: DataDirHarness): void {
  withAutoRejoin(harness);
  harness.begin();
  const node = harness.nodes[0]!;
  const old = harness.copy(node, harness.files(node));
  node.loseVolume();
  mustBeWhole(harness);
  harness.write(2);
  harness.putBack(node, old);
  node.start();
  harness.until('the member of the old volume stops', () => node.gone);
  node.gone = false;
  node.loseVolume();
  mustBeWhole(harness);
}

export function withAutoRejoin({ cluster }: DataDirHarness): void {
  cluster.onNode = (node) => node.configure({ autoRejoin: true });
  for (const node of cluster.nodes) cluster.onNode(node);
}

export function mustBeWhole(harness: DataDirHarness): void {
  harness.serveAll();
  const countsAll = ({ member }: SimNode): boolean =>
    harness.nodes.every((node) => member?.configuration.voters.includes(node.member?.memberId ?? 0n));
  harness.until('all are voters', () => harness.nodes.every(countsAll));
  harness.mustHaveAll();
}
