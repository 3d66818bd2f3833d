// @module-tag extended
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Rpc } from '../../../src/base/wire/index.js';
import { Auth, Cluster, KV } from '../../../src/base/wire/index.js';
import { MemberRig } from '../../faults/fuzz/store/member-rig.js';

let rig: MemberRig;

beforeEach(async () => {
  rig = await new MemberRig().start();
  await rig.running.ready;
});
afterEach(() => rig.remove());

test('a member serves and restarts after a learner with the port 99999 was added', async () => {
  await rig.must(Cluster.MemberAdd, { peerUrls: ['http://127.0.0.1:99999'], isLearner: true });
  await rig.stop();
  await (await rig.start()).running.ready;
  await rig.must(KV.Put, { key: 'a' });
  expect((await rig.must(Cluster.MemberList, {}))[0]?.members).toHaveLength(2);
});

test.each([Auth.UserAdd, Auth.RoleAdd] as Rpc[])('$name refuses a name that no snapshot could hold', async (rpc) => {
  const longest = 'ä'.repeat(16_384);
  await rig.must(rpc, { name: longest });
  await expect(rig.must(rpc, { name: `${longest}a` })).rejects.toThrow('3 keel: the name of a user or role');
  await rig.checkSnapshot('');
});
