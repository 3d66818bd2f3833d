import type { Env } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import { ConfChange, ConfChangeType, Entry, EntryType, entryWire } from '../../../base/wire/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { Wal, WalOpened } from '../../storage/wal/index.js';
import { parseConfState } from '../state/conf-changes.js';
import { MemberRecord, parseMember } from '../state/member-record.js';

/**
 * --force-new-cluster: turns this member into a cluster of one, with its id, the cluster's id and all data. Appends
 * configuration changes that remove every other member, and marks the whole log as committed.
 *
 * Keeps the uncommitted end of the log, which etcd drops: clients may have been told of those writes before this disk
 * recorded the commit. Writes that were never acknowledged may therefore take effect.
 *
 * The other members must not be started again: they know nothing of the change, and only this member refuses them.
 */
export function forceNewCluster(
  env: Env,
  backend: Backend & {
    readonly appliedIndex: number;
    readonly appliedTerm: number;
    readonly confState?: Buffer | undefined;
  },
  log: WalOpened<Wal>,
  advertisePeerUrls: readonly string[],
  cb: (err: Error | null, log: WalOpened<Wal> | null) => void,
): void {
  const { nodeId: own, clusterId } = log.metadata;
  const { appliedIndex, appliedTerm } = backend;
  const before = log.hardState ?? { term: appliedTerm, vote: 0n, commit: appliedIndex };
  const commit = Math.max(before.commit, appliedIndex);
  const term = Math.max(before.term, appliedTerm);
  const kept = log.entries;
  const last = Math.max(commit, kept[kept.length - 1]?.index ?? 0);
  const say = env.log.with({ caller: 'store/server/start/force-new-cluster.ts' });
  if (last > commit) {
    say.info('keeping WAL entries that are not known to be committed', {
      'entry-index': commit + 1,
      'commit-index-from-wal': commit,
      'number-of-kept-entries': last - commit,
    });
  }
  const changes = removals(membersAt(parseConfState(backend.confState), kept), own, advertisePeerUrls);
  const added = changes.map((change, i) => new Entry(EntryType.CONF_CHANGE, term, last + 1 + i, change));
  for (const entry of added) entryWire(entry);
  const hardState = { term, vote: before.vote, commit: last + added.length };
  say.info('forcing restart member', {
    'cluster-id': hex(clusterId),
    'local-member-id': hex(own),
    'wal-commit-index': commit,
    'commit-index': hardState.commit,
  });
  log.wal.save(hardState, added as never, true, (err) => {
    if (err !== null) return cb(err, null);
    // No leader is left to catch this member up, so its vote is no longer withheld.
    if (log.uncertain) log.wal.settle();
    cb(null, { ...log, hardState, entries: [...kept, ...added], uncertain: false });
  });
}

/** Computes the members after `entries` are applied. */
export function membersAt(
  conf: { voters: readonly bigint[]; learners: readonly bigint[] },
  entries: readonly { type: number; data: Buffer }[],
): Map<bigint, { isLearner: boolean }> {
  const members = new Map<bigint, { isLearner: boolean }>();
  for (const id of conf.voters) members.set(id, { isLearner: false });
  for (const id of conf.learners) members.set(id, { isLearner: true });
  for (const entry of entries) {
    if (entry.type !== EntryType.CONF_CHANGE) continue;
    const { type, nodeId, context } = ConfChange.decode(entry.data);
    // The log may hold changes that will be refused. An extra removal is harmless: removing a non-member has no effect.
    if (type === ConfChangeType.REMOVE_NODE) members.delete(nodeId);
    else if (type === ConfChangeType.ADD_LEARNER_NODE) members.set(nodeId, { isLearner: true });
    else if (type === ConfChangeType.ADD_NODE) {
      const promotes = context.length > 0 && parseMember(context.toString()).isPromote;
      if (!promotes || members.has(nodeId)) members.set(nodeId, { isLearner: false });
    }
  }
  return members;
}

function removals(
  members: ReadonlyMap<bigint, { isLearner: boolean }>,
  own: bigint,
  advertisePeerUrls: readonly string[],
): Buffer[] {
  const changes: Buffer[] = [];
  const change = (type: number, nodeId: bigint, context: string): void => {
    changes.push(ConfChange.encode({ id: 0n, type: type as never, nodeId, context: Buffer.from(context) }));
  };
  const self = members.get(own);
  // First make ourselves a voter, so that the cluster always has one.
  if (self === undefined) change(ConfChangeType.ADD_NODE, own, new MemberRecord(own, advertisePeerUrls).json());
  else if (self.isLearner) change(ConfChangeType.ADD_NODE, own, new MemberRecord(own, []).json(true));
  for (const id of members.keys()) if (id !== own) change(ConfChangeType.REMOVE_NODE, id, '');
  return changes;
}
