import { expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { NO_DEADLINE, Serving } from './members-support.js';

const ROLES = ['leader', 'follower'] as const;
const CASES = ROLES.flatMap((removed) => ROLES.map((asked) => ({ removed, asked })));

test.each(CASES)(
  'the last of two members serves after a power cut at the response, if the $asked has removed the $removed',
  ({ removed, asked }) => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new Serving({ seed, size: 2, config: { strictReconfigCheck: false } });
      const nodes = { leader: cluster.lead, follower: cluster.follower };
      const last = cluster.nodes.find((node) => node !== nodes[removed]) as SimNode;
      const id = nodes[removed].member?.memberId as bigint;

      expect(cluster.call(nodes[asked], (member, done) => member.memberRemove(id, NO_DEADLINE, done))).toBe('ok');
      for (const node of cluster.nodes) node.crash('none');

      last.start();
      cluster.run(10_000, () => last.ready);
      expect(last.ready, `seed ${seed}`).toBe(true);
    }
  },
);
