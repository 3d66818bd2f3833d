/** States of the data directory scenario in which another program has written into the directory: etcd, cp or mount. */
import type { SimNode } from '../../../env/node.js';
import type { DataDirHarness } from '../harness.js';
import { HarnessFailure, mustRefuse } from '../harness.js';
import { snapshotOf } from '../restored.js';
import { withAutoRejoin } from './rejoin.js';

/** An etcd that failed leaves an empty database, which does not matter. One that has served makes the member refuse. */
export function usedByEtcd(harness: DataDirHarness): void {
  harness.begin();
  const node = harness.rng.pick(harness.nodes);
  const database = `${node.config.dataDir}/member/snap/db`;
  harness.putOver(node, new Map([[database, Buffer.alloc(harness.rng.pick([0, 32_768]))]]));
  harness.mustHaveAll();

  harness.putOver(node, new Map([[database, snapshotOf(harness.rng, [harness.nextPut()], () => {})]]));
  const read = (path: string): Buffer => node.disk.read(path, 0, Math.max(0, node.disk.size(path)));
  const before = new Map(harness.files(node).map((path) => [path, Buffer.from(read(path))]));
  for (const importEtcdData of [false, true]) {
    node.configure({ importEtcdData });
    mustRefuse(harness.tryStart(node), 'To go on with etcd');
  }
  const changed = [...before].find(([path, bytes]) => !read(path).equals(bytes));
  if (changed !== undefined) throw new HarnessFailure(`the member has refused, but ${changed[0]} has changed`);
}

/** The newer files stay beside those of the copy, as after `cp -r`. */
export function overwrittenByCopy(harness: DataDirHarness): void {
  harness.begin();
  const node = harness.rng.pick(harness.nodes);
  node.crash('process');
  const copy = harness.copy(node, harness.files(node));
  harness.serveAll();
  harness.write(harness.rng.between(1, 40));
  harness.cluster.run(300);
  harness.putOver(node, copy);
  harness.write(1);
  harness.mustHaveAll();
}

/** All members start without their volumes and found another cluster. The two histories must never meet. */
export function mountedLate(harness: DataDirHarness): void {
  withAutoRejoin(harness);
  harness.begin();
  const [early, late] = harness.rng.shuffle([...harness.nodes]) as [SimNode, SimNode];
  const stopAll = (): void => {
    for (const node of harness.nodes) node.crash('process');
  };
  stopAll();
  const volumes = new Map(harness.nodes.map((node) => [node, harness.copy(node, harness.files(node))]));
  const real = harness.acked.splice(0);
  for (const node of harness.nodes) node.loseVolume();
  harness.serveAll();
  harness.write(2);
  stopAll();

  harness.putBack(early, volumes.get(early)!);
  for (const node of [early, late]) node.start();
  harness.cluster.run(5000);
  if (early.ready || late.ready) throw new HarnessFailure('the volumes of two clusters have made a quorum');

  for (const [node, files] of volumes) harness.putBack(node, files);
  harness.acked = real;
  harness.mustHaveAll();
}
