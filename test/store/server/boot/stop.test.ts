import { expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/node.js';
import { DiskLab } from '../../../sim/support/disk-lab.js';

/** A removed member stops by itself, and its owner may call stop() at the same time. */
test('every caller of stop() is called back once the member has stopped', () => {
  const lab = new DiskLab({ seed: 1 });
  lab.start();
  const node = lab.leader as SimNode;
  const closed = () => lab.linesOf(node).some(({ msg }) => msg === 'closed the member');
  const heard: boolean[] = [];
  const stop = () => node.enter((member) => member.stop(() => heard.push(closed())));
  stop();
  stop();
  lab.cluster.run(1);
  stop();
  lab.until(10_000, 'it stops', closed);
  stop();
  expect(heard).toEqual([true, true, true, true]);
});
