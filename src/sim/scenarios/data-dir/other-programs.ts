/** States of the data directory drill in which another program has written into the directory: etcd, cp or mount. */
import type { SimNode } from '../../env/node.js';
import type { DataDirLab } from '../harness.js';
import { LabFailure, mustRefuse } from '../harness.js';
import { snapshotOf } from '../restored.js';
import { withAutoRejoin } from './rejoin.js';

/** An etcd that failed leaves an empty database, which does not matter. One that has served makes the member refuse. */
export function usedByEtcd(lab: DataDirLab): void {
  lab.begin();
  const node = lab.rng.pick(lab.nodes);
  const database = `${node.config.dataDir}/member/snap/db`;
  lab.putOver(node, new Map([[database, Buffer.alloc(lab.rng.pick([0, 32_768]))]]));
  lab.mustHaveAll();

  lab.putOver(node, new Map([[database, snapshotOf(lab.rng, [lab.nextPut()], () => {})]]));
  const read = (path: string): Buffer => node.disk.read(path, 0, Math.max(0, node.disk.size(path)));
  const before = new Map(lab.files(node).map((path) => [path, Buffer.from(read(path))]));
  for (const importEtcdData of [false, true]) {
    node.configure({ importEtcdData });
    mustRefuse(lab.tryStart(node), 'To go on with etcd');
  }
  const changed = [...before].find(([path, bytes]) => !read(path).equals(bytes));
  if (changed !== undefined) throw new LabFailure(`the member has refused, but ${changed[0]} has changed`);
}

/** The newer files stay beside those of the copy, as after `cp -r`. */
export function overwrittenByCopy(lab: DataDirLab): void {
  lab.begin();
  const node = lab.rng.pick(lab.nodes);
  node.crash('process');
  const copy = lab.copy(node, lab.files(node));
  lab.serveAll();
  lab.write(lab.rng.between(1, 40));
  lab.cluster.run(300);
  lab.putOver(node, copy);
  lab.write(1);
  lab.mustHaveAll();
}

/** All members start without their volumes and found another cluster. The two histories must never meet. */
export function mountedLate(lab: DataDirLab): void {
  withAutoRejoin(lab);
  lab.begin();
  const [early, late] = lab.rng.shuffle([...lab.nodes]) as [SimNode, SimNode];
  const stopAll = (): void => {
    for (const node of lab.nodes) node.crash('process');
  };
  stopAll();
  const volumes = new Map(lab.nodes.map((node) => [node, lab.copy(node, lab.files(node))]));
  const real = lab.acked.splice(0);
  for (const node of lab.nodes) node.loseVolume();
  lab.serveAll();
  lab.write(2);
  stopAll();

  lab.putBack(early, volumes.get(early)!);
  for (const node of [early, late]) node.start();
  lab.cluster.run(5000);
  if (early.ready || late.ready) throw new LabFailure('the volumes of two clusters have made a quorum');

  for (const [node, files] of volumes) lab.putBack(node, files);
  lab.acked = real;
  lab.mustHaveAll();
}
