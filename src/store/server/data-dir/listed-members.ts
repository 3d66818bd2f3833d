/** Reads the cluster's members from the data directory of a stopped member. Nothing here writes. */
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Entry } from '../../../base/wire/index.js';
import {
  ClusterMemberAttrSetRequest,
  ConfChange,
  decodeInternalRequest,
  EntryType,
  InternalKind,
} from '../../../base/wire/index.js';
import type { StoredRows } from '../../storage/backend/index.js';
import { Bucket, bucketRows, checkedCounters, MemoryBackend, readKeelFile } from '../../storage/backend/index.js';
import type { WalPoint } from '../../storage/wal/index.js';
import { readEntriesAfter, readOwner } from '../../storage/wal/index.js';
import type { MemberInfo } from '../api.js';
import { memberChange } from '../state/conf-changes.js';
import { Membership } from '../state/membership.js';
import type { Folders } from './paths.js';
import { logFolder, storeFolder } from './paths.js';

/** The members as they are at one entry of the log. */
export interface MembersAt extends WalPoint {
  readonly members: readonly MemberInfo[];
}

export interface ListedMembers {
  readonly clusterId: bigint;
  /** The members at the last entry that this member knows to be committed. */
  readonly committed: MembersAt;
  /** The members after each later configuration change, which a leader may still commit or overwrite. */
  readonly uncommitted: readonly MembersAt[];
}

/**
 * Applies the log's changes to the members in the store. If either part is damaged, the other one is used alone.
 * @param rowsIn reads the rows of the closed LevelDB store in a directory
 * @returns null if the directory shows no members
 */
export function readListedMembers(
  disk: Disk,
  folders: Folders,
  rowsIn: (dir: string) => StoredRows,
): ListedMembers | null {
  const store = unlessDamaged(() => readStore(disk, storeFolder(folders.dataDir), rowsIn));
  const clusterId = store?.clusterId ?? unlessDamaged(() => readOwner(disk, logFolder(folders)))?.clusterId;
  if (clusterId === undefined) return null;
  const scratch = new MemoryBackend(() => {});
  const membership = new Membership(scratch);
  const confState = { voters: [], learners: [] };
  membership.load(scratch, { members: store?.members ?? [], removed: store?.removed ?? [], confState });
  const applied = store?.applied ?? { index: 0, term: 0 };
  const log = unlessDamaged(() => readEntriesAfter(disk, logFolder(folders), applied));
  const at = ({ index, term }: WalPoint): MembersAt => ({ index, term, members: membership.list() });
  const entries = log?.entries ?? [];
  const known = entries.filter(({ index }) => index <= log!.commit);
  const later = entries.slice(known.length);

  for (const entry of known) apply(membership, entry);
  // The commit index is not synced, so a crash can leave it behind. An entry with a member's name shows that it has run in any case.
  for (const entry of later) if (entry.type === EntryType.NORMAL) apply(membership, entry);
  const committed = at(known.at(-1) ?? applied);
  const uncommitted = later.flatMap((entry) => {
    apply(membership, entry);
    return entry.type === EntryType.CONF_CHANGE ? [at(entry)] : [];
  });
  return committed.members.length === 0 ? null : { clusterId, committed, uncommitted };
}

function readStore(disk: Disk, folder: string, rowsIn: (dir: string) => StoredRows) {
  const file = readKeelFile(disk, folder);
  if (file === undefined) return null;
  const rows = rowsIn(`${folder}/${file.store}`);
  const { index, term } = checkedCounters(rows);
  return {
    clusterId: file.owner?.clusterId,
    applied: { index, term },
    members: bucketRows(rows, Bucket.members).map(([, value]) => value),
    removed: bucketRows(rows, Bucket.membersRemoved).map(([key]) => key.toString()),
  };
}

function apply(membership: Membership, entry: Entry): void {
  if (entry.type === EntryType.CONF_CHANGE) {
    const change = memberChange(ConfChange.decode(entry.data));
    if (membership.check(change, change.maxLearners ?? Infinity) === null) membership.apply(change);
    return;
  }
  const published = publishedIn(entry);
  if (published !== null) membership.setAttributes(published.id, published.name, published.clientUrls);
}

/** @returns null unless a member has published its name and its client URLs with this entry */
export function publishedIn({ type, data }: Entry): { id: bigint; name: string; clientUrls: string[] } | null {
  const request = type === EntryType.NORMAL ? unlessDamaged(() => decodeInternalRequest(data)) : null;
  if (request?.kind !== InternalKind.CLUSTER_MEMBER_ATTR_SET) return null;
  const { memberId: id, memberAttributes } = ClusterMemberAttrSetRequest.decode(request.body);
  return { id, name: memberAttributes?.name ?? '', clientUrls: memberAttributes?.clientUrls ?? [] };
}

function unlessDamaged<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null; // The member's own start reports the damage, or repairs it.
  }
}
