/** Who may write the keys of limits and quotas, and what a delete that covers them does. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RequestOp, TxnRequest } from '../../../../src/base/wire/index.js';
import {
  Auth,
  Election,
  Keel,
  KV,
  Lease,
  Lock,
  OpKind,
  PermissionType,
  PrefixQuota,
} from '../../../../src/base/wire/index.js';
import { check } from '../../../support/vitest/fc.js';
import { AccessCluster } from '../../auth/support/access-cluster.js';
import { perm } from '../../auth/support/story.js';
import { compare, del, opDel, opPut, opRange, opTxn, put, range, txn } from '../../mvcc/support/requests.js';

const KEY = '__keel/quotas//a/';
const QUOTA = { set: [PrefixQuota.make({ pattern: '/a/', keys: { max: 5 } })] };
const DENIED = 'etcdserver: permission denied';

test('while authentication is on, a user who may write all keys cannot change those of limits and quotas', () => {
  const cluster = new AccessCluster('simple');
  cluster.admin(Auth.RoleAdd, { name: 'all' });
  cluster.admin(Auth.RoleGrantPermission, { name: 'all', perm: perm(PermissionType.READWRITE, '\0', '\0') });
  cluster.admin(Auth.UserAdd, { name: 'ann', password: 'ann' });
  cluster.admin(Auth.UserGrantRole, { user: 'ann', role: 'all' });
  cluster.admin(Lease.LeaseGrant, { id: 1n, ttl: 600 });
  cluster.setAuth(true);
  expect(cluster.admin(Keel.Quota, QUOTA).stored).toBe(true);
  const reserved = () => cluster.admin(KV.Range, range({ key: '__keel/', rangeEnd: '__keel0' })).kvs;
  const before = reserved();
  const { follower } = cluster;
  const ann = cluster.logIn('ann', 'ann');
  const deep = (op: RequestOp) => txn({ success: [opTxn({ failure: [opTxn({ success: [op] })] })] });
  expect([
    cluster.call(follower, ann, Keel.Quota, { remove: ['/a/'] }),
    cluster.call(follower, ann, KV.Put, put(KEY, 'x')),
    cluster.call(follower, ann, KV.Put, put('__keel/limits/user:bob', 'x')),
    cluster.call(follower, ann, KV.Put, put(KEY, '', { ignoreValue: true, lease: 1n })),
    cluster.call(follower, ann, KV.DeleteRange, del(KEY)),
    cluster.call(follower, ann, KV.DeleteRange, del('__keel/', '__keel0')),
    cluster.call(follower, ann, KV.Txn, deep(opPut(KEY))),
    cluster.call(follower, ann, KV.Txn, deep(opDel(KEY))),
    cluster.call(follower, ann, Lock.Unlock, { key: KEY }),
  ]).toEqual(Array(9).fill(DENIED));
  for (const rpc of [Lock.Lock, Election.Campaign]) {
    const call = cluster.open(follower, ann, rpc as typeof Lock.Lock);
    call.send({ name: '__keel', lease: 1n });
    cluster.until('the call ends', () => call.status() !== null);
    expect(call.status()?.message).toBe(DENIED);
  }
  expect(cluster.call(follower, ann, KV.Put, put('z'))).toMatchObject({ header: {} });
  expect(cluster.call(follower, ann, KV.DeleteRange, del('\0', '\0'))).toMatchObject({ deleted: 1 });
  expect(reserved()).toEqual(before);

  // The lease's end would delete the key, and anybody who may write the key may revoke the lease.
  cluster.admin(KV.Put, put(KEY, '', { ignoreValue: true, lease: 1n }));
  cluster.sim.run(2000);
  expect(reserved()).toMatchObject([{ value: before[0]?.value, lease: 0n }]);
});

test('a delete that covers the reserved keys leaves them, and has the response that it would have without them', () => {
  const KEYS = ['A', '__keel', '__keel.', '__keel0', '__keel0a', 'z'];
  const anyDelete = fc
    .tuple(
      fc.constantFrom('\0', '__keel/', '__keel/r', ...KEYS),
      fc.constantFrom('', '\0', '__keel/', '__keel/r', ...KEYS),
      fc.boolean(),
    )
    .map((args) => del(...args));
  const { anyTxn } = fc.letrec<{ anyTxn: TxnRequest; op: RequestOp }>((tie) => ({
    anyTxn: fc.record({
      compare: fc.array(
        fc.constantFrom(...KEYS).map((key) => compare({ key })),
        { maxLength: 1 },
      ),
      success: fc.array(tie('op'), { maxLength: 3 }),
      failure: fc.array(tie('op'), { maxLength: 3 }),
    }),
    op: fc.oneof(
      { maxDepth: 2 },
      anyDelete.map((request): RequestOp => ({ kind: OpKind.DELETE_RANGE, request })),
      fc.constantFrom(...KEYS).map((key) => opRange({ key })),
      tie('anyTxn').map(opTxn),
    ),
  }));
  const [plain, ruled] = [new AccessCluster('simple'), new AccessCluster('simple')];
  // Both stores have the same revisions.
  plain.admin(KV.Put, put('A'));
  ruled.admin(Keel.Quota, QUOTA);
  const isWithin = (request: unknown): boolean =>
    /"key":"__keel\/r?","rangeEnd":"(|__keel\/r?|__keel0)"/.test(json(request));
  const json = (value: unknown): string =>
    JSON.stringify(value, (name, field) =>
      ['raftTerm', 'memberId', 'createRevision', 'version', 'lease'].includes(name)
        ? undefined
        : typeof field === 'bigint'
          ? `${field}`
          : field,
    );
  const anyRequest = fc.oneof(anyDelete, anyTxn).filter((request) => !isWithin(request));
  check(
    fc.property(anyRequest, (request) => {
      const [expected, actual] = [plain, ruled].map((cluster) => {
        cluster.admin(KV.Txn, txn({ success: KEYS.map((key) => opPut(key, key)) }));
        return json('key' in request ? cluster.admin(KV.DeleteRange, request) : cluster.admin(KV.Txn, request));
      });
      expect(actual).toBe(expected);
    }),
    { runs: 150 },
  );
  expect(ruled.admin(KV.Range, range({ key: KEY })).kvs).toMatchObject([{ modRevision: 2 }]);
});
