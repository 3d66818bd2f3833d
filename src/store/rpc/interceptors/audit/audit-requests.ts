/**
 * Defines which fields of each request the audit log shows. The compiler demands a rule for every rpc, and for every field of its
 * request.
 */
import type {
  Compare,
  DeleteRangeRequest,
  EnumTable,
  LeaderKey,
  Permission,
  PrefixQuota,
  PutRequest,
  RangeRequest,
  Rpc,
  UserAddOptions,
  WatchCreateRequest,
} from '../../../../base/wire/index.js';
import {
  Auth,
  Cluster,
  CompareResult,
  CompareTarget,
  Election,
  FilterType,
  Health,
  Keel,
  KV,
  Lease,
  Lock,
  Maintenance,
  PermissionType,
  SortOrder,
  SortTarget,
} from '../../../../base/wire/index.js';

export type Fields = Record<string, unknown>;
export type Describe<T> = (message: T) => Fields;

/** Writes a field into an audit line. @param name the field's name in snake case */
type Rule<V> = (line: Fields, name: string, value: V) => void;
type Rules<T> = { readonly [K in keyof T]-?: Rule<T[K]> };

/** Types that may be logged as they are. Buffer is left out, so that the compiler refuses to log a stored value. */
type Plain = string | number | boolean | readonly string[];

/** As in protobuf, a field that is zero or empty is left out. */
const plain: Rule<Plain> = (line, name, value) => {
  if (Array.isArray(value) ? value.length > 0 : value) line[name] = value;
};

const hexId: Rule<bigint> = (line, name, id) => {
  if (id !== 0n) line[name] = id.toString(16);
};

const quotas: Rule<PrefixQuota[]> = (line, name, list) => {
  if (list.length === 0) return;
  line[name] = list.map(({ pattern, bytes, keys, bytesPerSecond }) => {
    return { pattern, bytes: bytes?.max, keys: keys?.max, bytes_per_second: bytesPerSecond?.max };
  });
};

/** For values, passwords and their hashes. */
const secret: Rule<unknown> = () => {};

/** The rule for a field that is left out, because other fields of the line imply it. */
const implied: Rule<unknown> = () => {};

function nameIn(names: EnumTable, value: number): string | number {
  return Object.keys(names).find((name) => names[name] === value) ?? value;
}

/** The rule for an enum whose zero value has a meaning, and so is logged too. */
function choice(names: EnumTable): Rule<number> {
  return (line, name, value) => {
    line[name] = nameIn(names, value);
  };
}

function choiceIfSet(names: EnumTable): Rule<number> {
  return (line, name, value) => {
    if (value !== 0) line[name] = nameIn(names, value);
  };
}

function renamed<V>(name: string, rule: Rule<V>): Rule<V> {
  return (line, _, value) => rule(line, name, value);
}

function nested<T>(rules: Rules<T>): Rule<T | null> {
  const describe = describer(rules);
  return (line, name, message) => {
    if (message !== null) line[name] = describe(message);
  };
}

function describer<T>(rules: Rules<T>): Describe<T> {
  const fields = (Object.keys(rules) as (keyof T & string)[]).map((property) => ({
    property,
    name: property.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`),
  }));
  return (message) => {
    const line: Fields = {};
    for (const { property, name } of fields) rules[property](line, name, message[property]);
    return line;
  };
}

const RANGE: Rules<RangeRequest> = {
  key: plain,
  rangeEnd: plain,
  revision: plain,
  limit: plain,
  sortOrder: choiceIfSet(SortOrder),
  sortTarget: choiceIfSet(SortTarget),
  serializable: plain,
  keysOnly: plain,
  countOnly: plain,
  minModRevision: plain,
  maxModRevision: plain,
  minCreateRevision: plain,
  maxCreateRevision: plain,
};

const PUT: Rules<PutRequest> = {
  key: plain,
  value: secret,
  lease: hexId,
  prevKv: plain,
  ignoreValue: plain,
  ignoreLease: plain,
};

const DELETE_RANGE: Rules<DeleteRangeRequest> = { key: plain, rangeEnd: plain, prevKv: plain };

export const describeRange = describer(RANGE);
export const describePut = describer(PUT);
export const describeDeleteRange = describer(DELETE_RANGE);

export const describeCompare = describer<Compare>({
  key: plain,
  rangeEnd: plain,
  target: choice(CompareTarget),
  // In a line, `result` is the outcome of an operation.
  result: renamed('operator', choice(CompareResult)),
  targetUnion: implied,
  version: plain,
  createRevision: plain,
  modRevision: plain,
  value: secret,
  lease: hexId,
});

export const describeWatch = describer<WatchCreateRequest>({
  key: plain,
  rangeEnd: plain,
  startRevision: plain,
  progressNotify: plain,
  filters: (line, name, filters) =>
    plain(
      line,
      name,
      [...new Set(filters)].map((filter) => `${nameIn(FilterType, filter)}`),
    ),
  prevKv: plain,
  watchId: (line, name, id) => plain(line, name, typeof id === 'bigint' ? `${id}` : id),
  fragment: plain,
});

const leader = nested<LeaderKey>({ name: plain, key: plain, rev: plain, lease: hexId });

// biome-ignore lint/suspicious/noExplicitAny: an rpc is invariant in its messages, and the response plays no part here.
type RulesOf<R> = R extends Rpc<infer Request, any> ? Rules<Request> : never;

function service<S>(rpcs: S, rules: { readonly [Name in keyof S]: RulesOf<S[Name]> }): [unknown, Describe<never>][] {
  return (Object.keys(rules) as (keyof S)[]).map((name) => [rpcs[name], describer(rules[name] as Rules<Fields>)]);
}

/** The describer of each rpc. audit-fields.ts describes the operations of a transaction, and the watches of a stream. */
export const DESCRIBERS: ReadonlyMap<unknown, Describe<never>> = new Map([
  ...service(KV, {
    Range: RANGE,
    RangeStream: RANGE,
    Put: PUT,
    DeleteRange: DELETE_RANGE,
    Txn: { compare: implied, success: implied, failure: implied },
    Compact: { revision: plain, physical: plain },
  }),
  ...service(Lease, {
    LeaseGrant: { id: hexId, ttl: plain },
    LeaseRevoke: { id: hexId },
    LeaseKeepAlive: { id: hexId },
    LeaseTimeToLive: { id: hexId, keys: plain },
    LeaseLeases: {},
  }),
  ...service(Cluster, {
    MemberAdd: { peerUrls: plain, isLearner: plain },
    MemberRemove: { id: hexId },
    MemberUpdate: { id: hexId, peerUrls: plain },
    MemberList: { linearizable: plain },
    MemberPromote: { id: hexId },
  }),
  // The names are in camel case, and actions and alarms are numbers, because earlier releases logged them that way.
  ...service(Maintenance, {
    Alarm: { memberId: renamed('memberId', hexId), action: plain, alarm: plain },
    Status: {},
    Defragment: {},
    Hash: {},
    HashKV: { revision: plain },
    Snapshot: {},
    MoveLeader: { targetId: renamed('targetId', hexId) },
    Downgrade: { action: plain, version: plain },
  }),
  ...service(Auth, {
    AuthEnable: {},
    AuthDisable: {},
    AuthStatus: {},
    Authenticate: { name: plain, password: secret },
    UserAdd: {
      name: plain,
      password: secret,
      hashedPassword: secret,
      options: nested<UserAddOptions>({ noPassword: plain }),
    },
    UserGet: { name: plain },
    UserList: {},
    UserDelete: { name: plain },
    UserChangePassword: { name: plain, password: secret, hashedPassword: secret },
    UserGrantRole: { user: plain, role: plain },
    UserRevokeRole: { name: plain, role: plain },
    RoleAdd: { name: plain },
    RoleGet: { role: plain },
    RoleList: {},
    RoleDelete: { role: plain },
    RoleGrantPermission: {
      name: plain,
      perm: nested<Permission>({ permType: choice(PermissionType), key: plain, rangeEnd: plain }),
    },
    RoleRevokePermission: { role: plain, key: plain, rangeEnd: plain },
  }),
  ...service(Lock, { Lock: { name: plain, lease: hexId }, Unlock: { key: plain } }),
  ...service(Election, {
    Campaign: { name: plain, lease: hexId, value: secret },
    Proclaim: { leader, value: secret },
    Leader: { name: plain },
    Observe: { name: plain },
    Resign: { leader },
  }),
  ...service(Health, { Check: { service: plain }, Watch: { service: plain }, List: {} }),
  ...service(Keel, {
    // Each call of a batch has its own line, and the batch has none.
    Batch: { calls: secret, metadata: secret },
    Top: { limit: plain, sort: plain },
    Usage: { prefix: plain, depth: plain, limit: plain },
    BackupNow: {},
    CheckRestart: {},
    Limit: { set: plain, remove: plain, seconds: plain },
    Quota: { set: quotas, remove: plain, limit: plain },
  }),
]);
