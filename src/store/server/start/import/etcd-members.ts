/** Who the members are at the database's index, and whether etcd's v2 store has keys. */
import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import { hex, hex16 } from '../../../../base/util/bytes/hex.js';
import type { Disk } from '../../../../base/util/interfaces/env.js';
import type { Entry, WalSnapshot } from '../../../../base/wire/index.js';
import {
  ClusterMemberAttrSetRequest,
  ConfChange,
  decodeInternalRequest,
  EntryType,
  InternalKind,
  RaftSnapshot,
  SnapFile,
  V2Request,
  WireError,
} from '../../../../base/wire/index.js';
import type { ConfState } from '../../../raft/index.js';
import { Bucket, MemoryBackend } from '../../../storage/backend/index.js';
import { memberRowsOf, v2NodesOf } from '../../replication/snapshots/v2-store.js';
import { memberChange } from '../../state/conf-changes.js';
import { MemberRecord } from '../../state/member-record.js';
import { Membership } from '../../state/membership.js';
import { decodeV2 } from '../../state/v2-requests.js';

/** Raft's configuration at an index. */
interface Configured {
  readonly index: number;
  readonly confState: ConfState | null;
}

/** The v2 store of a *.snap file, as JSON. */
export interface V2Snapshot extends Configured {
  readonly store: string;
}

/** Reads the newest intact *.snap file that has a record in the log, as etcd does. Without such a file, the store is empty at index 0. */
export function readV2Snapshot(disk: Disk, dir: string, snapshots: readonly WalSnapshot[]): V2Snapshot {
  for (const { index, term } of snapshots.toReversed()) {
    const path = `${dir}/${hex16(term)}-${hex16(index)}.snap`;
    if (disk.size(path) <= 0) continue;
    try {
      const { crc, data } = SnapFile.decode(disk.read(path, 0, disk.size(path)));
      if (data.length === 0 || crc32c(data) !== crc) continue;
      const snapshot = RaftSnapshot.decode(data);
      return { index, confState: snapshot.metadata?.confState ?? null, store: snapshot.data.toString() };
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
    }
  }
  return { index: 0, confState: null, store: '' };
}

/** Whether an entry changes the members or the v2 store. */
export function isAboutMembersOrV2(entry: Entry): boolean {
  if (entry.type !== EntryType.NORMAL) return true;
  const { kind, body } = decodeInternalRequest(entry.data);
  // A leader logs a QGET for each read.
  if (kind === InternalKind.V2) return V2Request.decode(body).method !== 'QGET';
  return kind === InternalKind.CLUSTER_MEMBER_ATTR_SET;
}

/**
 * Replays the membership changes on a v2 store, as etcd 3.5 does at each start. Its database may have wrong rows for the members.
 * @param entries the entries after the snapshot, up to the database's index
 */
export function replayMembers(snapshot: V2Snapshot, entries: readonly Entry[], maxLearners: number): Membership {
  const rows = memberRowsOf(snapshot.store);
  const membership = membershipOf(
    rows.get(Bucket.members)?.map(([, value]) => value) ?? [],
    rows.get(Bucket.membersRemoved)?.map(([key]) => key.toString()) ?? [],
  );
  const accepted: Entry[] = [];
  for (const entry of entries) {
    if (entry.type === EntryType.CONF_CHANGE) {
      const change = memberChange(ConfChange.decode(entry.data));
      if (membership.check(change, change.maxLearners ?? maxLearners) !== null) continue;
      membership.apply(change);
      accepted.push(entry);
      // etcd 3.5 forgets that a member is a learner when its URLs change, and then refuses its promotion and accepts another learner.
      const isForgotten = change.kind === 'update' && change.member?.isLearner === false;
      if (isForgotten) membership.apply({ ...change, kind: 'promote' });
      continue;
    }
    const { kind, body } = decodeInternalRequest(entry.data);
    if (kind === InternalKind.V2) {
      const fact = decodeV2(body);
      if (fact !== null && 'memberId' in fact) membership.setAttributes(fact.memberId, fact.name, fact.clientUrls);
    } else {
      const { memberId, memberAttributes } = ClusterMemberAttrSetRequest.decode(body);
      membership.setAttributes(memberId, memberAttributes?.name ?? '', memberAttributes?.clientUrls ?? []);
    }
  }
  return asInRaft(membership, snapshot, accepted);
}

/** Builds a membership from the rows of the buckets `members` and `members_removed`, or from the same rows of a v2 store. */
export function membershipOf(members: readonly Buffer[], removed: readonly string[]): Membership {
  const scratch = new MemoryBackend(() => {});
  const membership = new Membership(scratch);
  membership.load(scratch, { members, removed, confState: { voters: [], learners: [] } });
  return membership;
}

/**
 * Corrects etcd's member records to match raft's own configuration, which determines the quorum. Records that etcd 3.5 has written may
 * list a learner as a voter, a voter as a learner, or a member that was removed long ago.
 * @param entries the entries after the snapshot, up to the database's index
 */
export function asInRaft(
  membership: Membership,
  { index, confState }: Configured,
  entries: readonly Entry[],
): Membership {
  // Snapshot records of etcd 3.4 have no configuration.
  if (index > 0 && !confState?.voters.length) return membership;
  const [voters, learners] = [new Set(confState?.voters), new Set(confState?.learners)];
  for (const entry of entries) {
    if (entry.type !== EntryType.CONF_CHANGE || entry.index <= index) continue;
    const { kind, id } = memberChange(ConfChange.decode(entry.data));
    if (kind === 'add-learner') learners.add(id);
    else if (kind === 'promote' || (kind === 'add' && !learners.has(id))) voters.add(id);
  }
  const rows = membership
    .all()
    .filter(({ id }) => voters.has(id) || learners.has(id))
    .map(({ id, peerUrls, name, clientUrls }) => new MemberRecord(id, peerUrls, !voters.has(id), name, clientUrls));
  return membershipOf(
    rows.map((row) => Buffer.from(row.json())),
    membership.removed.map((id) => hex(id)),
  );
}

/**
 * Lists the keys that clients of the v2 API have left, and that have not expired at `now`. Where a request's outcome is not evident,
 * its key counts as present.
 * @param entries the entries after the snapshot
 * @param now Unix time in ms
 */
export function v2Keys({ store }: V2Snapshot, entries: readonly Entry[], now: number): string[] {
  /** Times at which the keys and directories expire. A directory's path ends in a slash. */
  const ends = new Map(v2NodesOf(store));
  let soonest = 0;
  const pathsIn = (dir: string): string[] => [...ends.keys()].filter((path) => path.startsWith(dir));
  const expire = (time: number): void => {
    if (time < soonest) return;
    soonest = Number.POSITIVE_INFINITY;
    for (const [path, end] of ends) {
      if (end > time) soonest = Math.min(soonest, end);
      else for (const gone of path.endsWith('/') ? pathsIn(path) : [path]) ends.delete(gone);
    }
  };
  for (const { type, data, index } of entries) {
    const request = type === EntryType.NORMAL ? decodeInternalRequest(data) : null;
    if (request?.kind !== InternalKind.V2) continue;
    const { method, path, dir, recursive, prevValue, prevIndex, prevExist, expiration, time } = V2Request.decode(
      request.body,
    );
    // A leader logs a SYNC with its time twice a second while keys have a TTL.
    if (method === 'SYNC') expire(Number(time) / 1e6);
    if (!path.startsWith('/1/')) continue;
    const key = path.slice(2);
    if (method === 'DELETE' && prevValue === '' && prevIndex === 0) {
      for (const gone of [key, `${key}/`, ...(recursive ? pathsIn(`${key}/`) : [])]) ends.delete(gone);
    } else if (method === 'PUT' || method === 'POST') {
      // The key of a POST gets its name when it is applied.
      const name = `${key}${method === 'POST' ? `/${index}` : ''}${dir ? '/' : ''}`;
      // Only an update changes the TTL of an existing directory. The directory may have been created implicitly by a key below it.
      const isUnchanged = dir && (prevExist ? pathsIn(name).length === 0 : pathsIn(name).length > 0);
      const end = expiration === 0n ? Number.POSITIVE_INFINITY : Number(expiration) / 1e6;
      // The log does not say whether a conditional write succeeded, so the key may have either expiry. Keep the later expiry.
      if (!isUnchanged) ends.set(name, Math.max(end, ends.get(name) ?? 0));
      soonest = Math.min(soonest, end);
    }
  }
  expire(now);
  return [...ends.keys()].filter((path) => !path.endsWith('/'));
}
