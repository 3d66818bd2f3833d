import { describe, expect, test } from 'vitest';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import { Conditions } from '../../../../src/sim/selftest/faults/conditions.js';

function under(harm: (cluster: SimCluster) => void, preVote = true) {
  const cluster = new SimCluster({ seed: 1, config: { preVote } });
  cluster.startAll();
  cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
  harm(cluster);
  const { reachable, hasQuorum, disruptors } = new Conditions(cluster);
  const names = (nodes: readonly { name: string }[]): string => nodes.map(({ name }) => name).join(' ');
  return { reachable: names(reachable), hasQuorum, disruptors: names(disruptors) };
}

function moveAway({ net, nodes }: SimCluster, name: string): void {
  const shape = { bytesPerSecond: Number.POSITIVE_INFINITY, delayUs: 400_000, queueUs: 0 };
  for (const other of nodes) {
    net.shape(name, other.name, shape);
    net.shape(other.name, name, shape);
  }
}

describe('the simulator expects progress', () => {
  test.each<[string, (cluster: SimCluster) => void]>([
    ['has vanished', ({ net }) => net.vanish('m1')],
    ['has a hanging disk', (cluster) => cluster.node('m1').hangDisk()],
    ['is paused', (cluster) => cluster.node('m1').pause()],
    ['has a name without an answer', ({ net }) => net.delayName('m1', Number.POSITIVE_INFINITY)],
  ])('of two members if the third %s', (_what, harm) => {
    expect(under(harm)).toEqual({ reachable: 'm2 m3', hasQuorum: true, disruptors: '' });
  });

  test('only of the member in the middle if one link is cut', () => {
    expect(under(({ net }) => net.cut('m1', 'm3'))).toEqual({ reachable: 'm2', hasQuorum: true, disruptors: '' });
  });

  test('of a distant member too, but does not count it for the quorum', () => {
    expect(under((cluster) => moveAway(cluster, 'm1'))).toMatchObject({ reachable: 'm1 m2 m3', hasQuorum: true });
    const alone = under((cluster) => {
      moveAway(cluster, 'm1');
      cluster.net.vanish('m2');
    });
    expect(alone.hasQuorum).toBe(false);
  });

  test('of nobody while a member without pre-vote is heard and hears nothing', () => {
    const deaf = under(({ net }) => {
      net.cut('m2', 'm1');
      net.cut('m3', 'm1');
    }, false);
    expect(deaf.disruptors).toBe('m1');
  });
});
