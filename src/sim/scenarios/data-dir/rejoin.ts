/** States of the data directory drill for members with --auto-rejoin, among them those that cost the quorum. */
import type { SimNode } from '../../env/node.js';
import type { DataDirLab } from '../harness.js';
import { LabFailure } from '../harness.js';

/** The first start is interrupted again and again, and members lose what it has written. */
export function lostAtFirstStart(lab: DataDirLab): void {
  withAutoRejoin(lab);
  const victim = lab.rng.pick(lab.nodes);
  for (let i = 0; i < 3; i++) {
    lab.cluster.startAll();
    lab.until('a member founds the cluster', () => lab.cluster.members().length > 0);
    lab.cluster.run(lab.rng.pick([0, 1, 10, 200]));
    // Once a leader is elected, the cluster needs the others to have begun.
    if (lab.nodes.every(({ member }) => member !== null)) victim.loseVolume();
    else victim.crash('mixed');
  }
  lab.begin();
  mustBeWhole(lab);
}

/** The two members wait for as long as the third is away, or has no quorum. The runbook's way out must then work. */
export function lostByMost(lab: DataDirLab): void {
  withAutoRejoin(lab);
  lab.begin();
  const [survivor, ...lost] = lab.rng.shuffle([...lab.nodes]) as [SimNode, SimNode, SimNode];
  // Only the members know each other in a grown cluster, whose first member names itself alone.
  const initialCluster = lab.nodes.map(({ name, config }) => ({ name, peerUrls: config.advertisePeerUrls }));
  for (const node of lab.nodes) node.configure({ initialCluster });
  if (lab.rng.chance(1, 2)) survivor.crash('process');
  for (const node of lost) node.loseVolume();
  for (const next of [lost, [survivor]]) {
    for (const node of next) node.start();
    lab.cluster.run(3500);
    const started = lost.find(({ member }) => member !== null);
    if (started !== undefined) throw new LabFailure(`${started.name} has started without a quorum that has the data`);
  }
  // As in a StatefulSet, all members get the flag, and nobody takes it away. It must act once.
  for (let starts = 0; starts < 2; starts++) {
    for (const node of lab.nodes) node.crash('process');
    for (const node of lab.nodes) node.configure({ forceNewCluster: true });
    mustBeWhole(lab);
    lab.write(1);
  }
}

/** The old volume comes back after a rejoin. Its member must stop and harm nobody, and an empty volume must rejoin again. */
export function lostAndFound(lab: DataDirLab): void {
  withAutoRejoin(lab);
  lab.begin();
  const node = lab.nodes[0]!;
  const old = lab.copy(node, lab.files(node));
  node.loseVolume();
  mustBeWhole(lab);
  lab.write(2);
  lab.putBack(node, old);
  node.start();
  lab.until('the member of the old volume stops', () => node.gone);
  node.gone = false;
  node.loseVolume();
  mustBeWhole(lab);
}

export function withAutoRejoin({ cluster }: DataDirLab): void {
  cluster.onNode = (node) => node.configure({ autoRejoin: true });
  for (const node of cluster.nodes) cluster.onNode(node);
}

export function mustBeWhole(lab: DataDirLab): void {
  lab.serveAll();
  const countsAll = ({ member }: SimNode): boolean =>
    lab.nodes.every((node) => member?.configuration.voters.includes(node.member?.memberId ?? 0n));
  lab.until('all are voters', () => lab.nodes.every(countsAll));
  lab.mustHaveAll();
}
