import { expect, test } from 'vitest';
import { memberRowsOf, v2StoreJson } from '../../../../src/store/server/replication/snapshots/v2-store.js';
import { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import { Membership } from '../../../../src/store/server/state/membership.js';
import { Bucket, MemoryBackend } from '../../../../src/store/storage/backend/index.js';

const started = new MemberRecord(0xf000_0000_0000_0001n, ['http://a:2380'], false, 'a', ['http://a:2379']);
const learner = new MemberRecord(0xbn, ['http://b:2380'], true);

test('the members of a v2 store become rows in the order of their keys', () => {
  const rows = memberRowsOf(v2StoreJson([started, learner], ['c1', '1f'], '3.5.0'));
  const texts = (bucket: Bucket) => rows.get(bucket)?.map((row) => row.map(String));
  expect(texts(Bucket.members)).toEqual([
    ['b', learner.json()],
    ['f000000000000001', started.json()],
  ]);
  expect(texts(Bucket.membersRemoved)).toEqual([
    ['1f', 'removed'],
    ['c1', 'removed'],
  ]);
});

test.each(['', '{}', v2StoreJson([], [], null)])('a v2 store without members replaces no rows (%#)', (v2Store) => {
  expect(memberRowsOf(v2Store).size).toBe(0);
});

test("a stored member has the role that raft's configuration gives it", () => {
  const backend = new MemoryBackend((fn) => fn());
  const membership = new Membership(backend);
  const members = [started, learner].map((member) => Buffer.from(member.json()));
  membership.load(backend, { members, removed: [], confState: { voters: [learner.id], learners: [started.id] } });
  expect(membership.get(learner.id)?.isLearner).toBe(false);
  expect(membership.get(started.id)?.isLearner).toBe(true);
});
