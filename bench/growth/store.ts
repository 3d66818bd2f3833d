/** The sizes of what a member holds. */
import { deepStrictEqual } from 'node:assert';
import type { RangeRequest, WatchCreateRequest } from '../../src/base/wire/index.js';
import * as wire from '../../src/base/wire/index.js';
import { LONG_KEY } from './requests.js';
import type { Growth, Session } from './session.js';
import { get, list, times } from './session.js';

const { Auth, KV, Lease, Lock, Maintenance, PermissionType, SortOrder, SortTarget } = wire;

const KEYS = 10_000;
const CALLS = 1000;
const LONG_KEYS = 150;

function onKeys(name: string, work: (s: Session, n: number) => Promise<unknown>): Growth {
  return {
    name: `keys: ${name}`,
    size: KEYS,
    async prepare(s, n) {
      await s.fill(n);
      return () => work(s, n);
    },
  };
}

const range = (name: string, fields: Partial<RangeRequest>): Growth =>
  onKeys(name, async (s, n) => deepStrictEqual((await s.ask(KV.Range, { ...s.all, ...fields })).count, n));

const compact = async (s: Session) => s.ask(KV.Compact, { revision: await s.revision(), physical: true });

function keysOnLease(name: string, size: number, keyLength: number): Growth {
  const prepare = (s: Session, n: number) => async () => {
    const id = await s.grant();
    await s.fill(n, { lease: id }, keyLength);
    deepStrictEqual((await s.ask(Lease.LeaseTimeToLive, { id, keys: true })).keys.length, n);
    await s.ask(Lease.LeaseRevoke, { id });
  };
  return { name, size, prepare };
}

/** Creates watches, gives each of them one event, and cancels them. */
function watches(name: string, size: number, fields: (s: Session, i: number) => Partial<WatchCreateRequest>): Growth {
  const prepare = (s: Session, n: number) => async () => {
    const watch = await s.watch(n, (i) => fields(s, i));
    const keys = list(n, (i) => fields(s, i).key!);
    await s.fill(keys[0] === keys[1] ? 1 : n, {}, keys[0]!.length - s.prefix.length);
    await watch.events(n);
    await watch.cancel();
  };
  return { name: `watches: ${name}`, size, prepare };
}

function onRevisions(name: string, work: (s: Session, n: number, first: number) => Promise<unknown>): Growth {
  return {
    name: `revisions of one key: ${name}`,
    size: 2 * CALLS,
    async prepare(s, n) {
      const first = (await s.revision()) + 1;
      await times(n, () => s.ask(KV.Put, { key: s.prefix }));
      return () => work(s, n, first);
    },
  };
}

const addUser = (s: Session, name: string) => s.ask(Auth.UserAdd, { name, options: { noPassword: true } });
const permit = (s: Session, name: string, key: string) =>
  s.ask(Auth.RoleGrantPermission, { name, perm: { permType: PermissionType.READWRITE, key, rangeEnd: '' } });

function users(name: string, size: number, nameLength: number): Growth {
  const prepare = (s: Session, n: number) => async () => {
    await times(n, (i) => addUser(s, s.key(i, nameLength)));
    await s.ask(Auth.UserList, {});
    await times(n, (i) => s.ask(Auth.UserDelete, { name: s.key(i, nameLength) }));
  };
  return { name, size, prepare };
}

/** Gives a user `n` permissions, in ten for each role. Each of its gets then needs another one. */
async function checkedGets(s: Session, n: number) {
  const user = s.prefix;
  if (!(await s.client.login('root', 'secret')).startsWith('OK')) {
    await s.ask(Auth.UserAdd, { name: 'root', password: 'secret' });
    await s.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
    await s.ask(Auth.AuthEnable, {});
    await s.client.login('root', 'secret');
  }
  s.caller = 'root';
  await s.ask(Auth.UserAdd, { name: user, password: 'secret' });
  await times(n / 10, async (role) => {
    await s.ask(Auth.RoleAdd, { name: s.key(role) });
    await times(10, (i) => permit(s, s.key(role), s.key(10 * role + i)), 1);
    await s.ask(Auth.UserGrantRole, { user, role: s.key(role) });
  });
  await s.client.login(user, 'secret');
  return () => times(5, () => s.ask(KV.Txn, { success: list(n, (i) => get({ key: s.key(i) })) }, user), 1);
}

export const STORE: readonly Growth[] = [
  { name: 'keys: puts', size: KEYS, prepare: (s, n) => () => s.fill(n) },
  { name: 'keys: puts of long keys', size: LONG_KEYS, prepare: (s, n) => () => s.fill(n, {}, LONG_KEY) },
  range('one range', {}),
  range('one range of keys only', { keysOnly: true }),
  range('one range, sorted by value', { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND }),
  onKeys('pages of 100', async (s) => {
    for (let key = s.all.key, more = true; more; ) {
      const page = await s.ask(KV.Range, { ...s.all, key, limit: 100 });
      [key, more] = [`${page.kvs.at(-1)!.key}\0`, page.more];
    }
  }),
  onKeys('one delete, with previous values and a watch', async (s, n) => {
    const watch = await s.watch(1, () => ({ ...s.all, prevKv: true }));
    await s.ask(KV.DeleteRange, { ...s.all, prevKv: true });
    await watch.events(n);
  }),
  onKeys('one delete and a compaction', (s) => s.ask(KV.DeleteRange, s.all).then(() => compact(s))),
  onKeys('a queue, whose first 100 are read and deleted', (s, n) => {
    const take = async () => {
      const { kvs } = await s.ask(KV.Range, { ...s.all, limit: 100 });
      await s.ask(KV.DeleteRange, { key: s.prefix, rangeEnd: `${kvs.at(-1)!.key}\0` });
    };
    return times(n / 100, take, 1);
  }),
  onKeys('HashKV', (s) => s.ask(Maintenance.HashKV, {})),
  onKeys('a snapshot', (s) => s.client.send(Maintenance.Snapshot, Buffer.alloc(0))),
  onKeys('a defragmentation', (s) => s.ask(Maintenance.Defragment, {})),
  onRevisions('further puts', (s, n) => times(n, () => s.ask(KV.Put, { key: s.prefix }))),
  onRevisions('a get of each', (s, n, first) =>
    times(n, (i) => s.ask(KV.Range, { key: s.prefix, revision: first + i })),
  ),
  onRevisions('a watch from the first', async (s, n, startRevision) => {
    await (await s.watch(1, () => ({ key: s.prefix, startRevision, prevKv: true }))).events(n);
  }),
  onRevisions('a compaction', compact),
  keysOnLease('keys on a lease', KEYS, 0),
  keysOnLease('long keys on a lease', LONG_KEYS, LONG_KEY),
  {
    name: 'leases: grant, renew, list and revoke',
    size: CALLS,
    prepare: (s, n) => async () => {
      const ids: bigint[] = [];
      await times(n, async () => ids.push(await s.grant()));
      const renewals = s.stream(Lease.LeaseKeepAlive);
      for (const id of ids) renewals.send({ id });
      for (const id of ids) deepStrictEqual((await renewals.next())?.id, id);
      await s.ask(Lease.LeaseLeases, {});
      await times(n, (i) => s.ask(Lease.LeaseRevoke, { id: ids[i]! }));
    },
  },
  watches('on one stream', 3 * CALLS, (s, i) => ({ key: s.key(i) })),
  watches('on one key', 3 * CALLS, (s) => ({ key: s.key(0) })),
  watches('of ranges', 3 * CALLS, (s, i) => ({ key: s.key(i), rangeEnd: `${s.key(i)}z`, prevKv: true })),
  watches('of long keys', LONG_KEYS, (s, i) => ({ key: s.key(i, LONG_KEY) })),
  {
    name: 'watches: from a past revision',
    size: CALLS,
    async prepare(s, n) {
      const startRevision = (await s.revision()) + 1;
      await times(n, (i) => s.ask(KV.Put, { key: s.key(i) }));
      return async () => (await s.watch(n, (i) => ({ key: s.key(i), startRevision }))).events(n);
    },
  },
  {
    name: 'watches: from a revision that is still in memory',
    size: CALLS,
    async prepare(s, n) {
      await s.watch(1, () => ({ key: s.prefix }));
      const startRevision = (await s.revision()) + 1;
      await s.fill(n);
      return async () => (await s.watch(n, (i) => ({ key: s.key(i), startRevision }))).events(n);
    },
  },
  {
    name: 'watches: streams',
    size: CALLS / 2,
    prepare: (s, n) => async () => {
      const all = await Promise.all(list(n, (i) => s.watch(1, () => ({ key: s.key(i) }))));
      await s.fill(n);
      await Promise.all(all.map((watch) => watch.events(1)));
    },
  },
  {
    name: 'waiters for one lock',
    size: 200,
    prepare: (s, n) => () => {
      const turn = async () => {
        const { key } = await s.ask(Lock.Lock, { name: s.prefix, lease: await s.grant() });
        await s.ask(Lock.Unlock, { key });
      };
      return times(n, turn, n);
    },
  },
  users('users', CALLS, 0),
  users('users with long names', LONG_KEYS, LONG_KEY),
  {
    name: 'roles, each with a user: grant and delete',
    size: 300,
    prepare: (s, n) => async () => {
      await times(n, async (i) => {
        await addUser(s, s.key(i));
        await s.ask(Auth.RoleAdd, { name: s.key(i) });
        await s.ask(Auth.UserGrantRole, { user: s.key(i), role: s.key(i) });
      });
      await times(n, (i) => s.ask(Auth.RoleDelete, { role: s.key(i) }));
    },
  },
  {
    // Each grant stores the whole user again, as in etcd. So the job of one grant grows, and their number stays the same.
    name: 'roles of one user: 100 more grants',
    size: 200,
    async prepare(s, n) {
      const grant = (i: number) => s.ask(Auth.UserGrantRole, { user: s.prefix, role: s.key(i) });
      await addUser(s, s.prefix);
      await times(n + 100, (i) => s.ask(Auth.RoleAdd, { name: s.key(i) }));
      await times(n, grant);
      return () => times(100, (i) => grant(n + i));
    },
  },
  {
    name: 'permissions of one role: 100 more grants',
    size: 200,
    async prepare(s, n) {
      await s.ask(Auth.RoleAdd, { name: s.prefix });
      await times(n, (i) => permit(s, s.prefix, s.key(i)));
      return () => times(100, (i) => permit(s, s.prefix, s.key(n + i)));
    },
  },
  { name: 'permissions of one user: a get with each', size: 2 * CALLS, prepare: checkedGets },
];
