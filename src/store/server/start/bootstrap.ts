/** Creates the log entries that no leader proposes: the first log of a new cluster, and the changes of --force-new-cluster. */

import { hex } from '../../../base/util/bytes/hex.js';
import type { Env, Net } from '../../../base/util/interfaces/env.js';
import { canonicalUrl } from '../../../base/util/net/addresses.js';
import type { Task } from '../../../base/util/time/task.js';
import { ConfChange, ConfChangeType, Entry, EntryType } from '../../../base/wire/index.js';
import type { HardState, Entry as RaftEntry } from '../../raft/index.js';
import { forgetHistory } from '../backup/history.js';
import type { InitialMember, MemberConfig } from '../config.js';
import { ConfigError } from '../config.js';
import { clusterIdOf, memberIdOf } from '../ids.js';
import { findSameUrls } from '../requests/peer-urls.js';
import { membersAt, parseConfState } from '../state/conf-changes.js';
import { MemberRecord } from '../state/member-record.js';
import type { Storage } from './storage.js';

/** Identity of a member, and the first log of its new cluster. */
export interface Bootstrap {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly entries: RaftEntry[];
  readonly hardState: HardState;
}

/**
 * Makes the first log of a new cluster, as etcd does: one configuration change for each member, by ascending id, committed
 * in term 1. Every member makes the same log.
 * @param term above 1 if the other members have campaigned already. This member gives them no vote in that term, since it may have voted
 * in that term with a data directory that is now lost.
 * @throws ConfigError if names and URLs contradict each other
 */
export function bootstrapNew(config: MemberConfig, term = 1): Bootstrap {
  const [own, token] = [findOwn(config), config.initialClusterToken];
  // Members that discover each other in DNS know only their own name. They then omit all names, so that their logs are equal.
  const hasNames = config.initialCluster.every(({ name }) => name !== '');
  const records = config.initialCluster.map(
    ({ name, peerUrls }) => new MemberRecord(memberIdOf(peerUrls, token), peerUrls, false, hasNames ? name : ''),
  );
  records.sort((a, b) => (a.id < b.id ? -1 : 1));
  for (let i = 1; i < records.length; i++) {
    if (records[i]?.id === records[i - 1]?.id) throw new ConfigError('initial cluster contains duplicate members');
  }
  const entries = records.map((record, i) => {
    const context = Buffer.from(record.json());
    const change = ConfChange.encode({ id: 0n, type: ConfChangeType.ADD_NODE, nodeId: record.id, context });
    return new Entry(EntryType.CONF_CHANGE, 1, i + 1, change);
  });
  const memberId = memberIdOf(own.peerUrls, token);
  return {
    memberId,
    clusterId: clusterIdOf(records.map((record) => record.id)),
    entries,
    hardState: { term, vote: term > 1 ? memberId : 0n, commit: entries.length },
  };
}

/**
 * Replaces the advertised peer URLs by those of --initial-cluster if both resolve to the same addresses. Member ids are
 * hashes of the URLs as text, so all members must use the same text.
 * @param cb also receives an error if the URLs could not be compared, because a name has no address
 * @param env if given, used to wait until the host names resolve
 */
export function asListed<T extends Pick<MemberConfig, 'name' | 'initialCluster' | 'advertisePeerUrls'>>(
  net: Pick<Net, 'lookup'>,
  config: T,
  cb: (config: T, unresolved: ConfigError | null) => void,
  env?: Pick<Env, 'timers' | 'log'>,
): void {
  const own = config.initialCluster.find((member) => member.name === config.name);
  if (own === undefined) return cb(config, null);
  const compared = (index: number, unresolved: string[]): void => {
    if (index === 0) return cb({ ...config, advertisePeerUrls: own.peerUrls }, null);
    const listed = own.peerUrls.map((url) => `${own.name}=${url}`).join();
    const text = `failed to resolve ${config.advertisePeerUrls.join()} to match --initial-cluster=${listed} (no address for ${unresolved.join(', ')}); correct the name, or write the same URL in both flags`;
    cb(config, unresolved.length === 0 ? null : new ConfigError(text));
  };
  findSameUrls(net, config.advertisePeerUrls, [own.peerUrls], compared, env);
}

/**
 * Finds this member in --initial-cluster.
 * @throws ConfigError if it is missing, or its URLs differ from the advertised ones
 */
export function findOwn(config: MemberConfig): InitialMember {
  const own = config.initialCluster.find((member) => member.name === config.name);
  if (own === undefined) {
    const names = config.initialCluster.map(({ name }) => name).join(', ');
    throw new ConfigError(
      `couldn't find local name "${config.name}" in the initial cluster configuration; --name must be one of ${names}`,
    );
  }
  const urls = new Set<string>();
  for (const member of config.initialCluster) {
    for (const url of member.peerUrls) {
      if (urls.has(canonicalUrl(url))) throw new ConfigError(`initial cluster has duplicate URL "${url}"`);
      urls.add(canonicalUrl(url));
    }
  }
  const [advertised, named] = [config.advertisePeerUrls.toSorted(), own.peerUrls.toSorted()];
  const flag = `--initial-advertise-peer-urls=${advertised.join()}`;
  const unlisted = advertised.find((url) => !named.includes(url));
  if (unlisted !== undefined) {
    throw new ConfigError(
      `--initial-cluster must include ${config.name}=${unlisted} given ${flag}; it has ${named.join()}`,
    );
  }
  const extra = named.find((url) => !advertised.includes(url));
  if (extra !== undefined)
    throw new ConfigError(`--initial-cluster has ${config.name}=${extra} but missing from ${flag}`);
  return own;
}

/**
 * --force-new-cluster: turns this member into a cluster of one, with its id, the cluster's id and all data. Appends
 * configuration changes that remove every other member, and marks the whole log as committed.
 *
 * Keeps the uncommitted end of the log, which etcd drops: clients may have been told of those writes before this disk
 * recorded the commit. Writes that were never acknowledged may therefore take effect.
 *
 * The other members must not be started again: they know nothing of the change, and only this member refuses them.
 */
export function* forceNewCluster(env: Env, config: MemberConfig, storage: Storage): Task<void> {
  const { metadata, hardState, entries } = storage.log;
  const { appliedIndex, appliedTerm, confState } = storage.backend;
  const own = metadata.nodeId;
  const commit = Math.max(hardState?.commit ?? 0, appliedIndex);
  const term = Math.max(hardState?.term ?? 0, appliedTerm);
  const last = Math.max(commit, entries.at(-1)?.index ?? 0);
  const log = env.log.with({ caller: 'store/server/start/bootstrap.ts' });
  if (last > commit) {
    log.info('keeping WAL entries that are not known to be committed', {
      'entry-index': commit + 1,
      'commit-index-from-wal': commit,
      'number-of-kept-entries': last - commit,
    });
  }
  const added: Entry[] = [];
  const change = (type: number, nodeId: bigint, context: string): void => {
    const data = ConfChange.encode({ id: 0n, type: type as never, nodeId, context: Buffer.from(context) });
    added.push(new Entry(EntryType.CONF_CHANGE, term, last + 1 + added.length, data));
  };
  const members = membersAt(parseConfState(confState), entries);
  // First make this member a voter, so that the cluster is never without a voter.
  if (!members.has(own)) change(ConfChangeType.ADD_NODE, own, new MemberRecord(own, config.advertisePeerUrls).json());
  else if (members.get(own)?.isLearner) change(ConfChangeType.ADD_NODE, own, new MemberRecord(own, []).json(true));
  for (const id of members.keys()) if (id !== own) change(ConfChangeType.REMOVE_NODE, id, '');
  log.info('forcing restart member', {
    'cluster-id': hex(metadata.clusterId),
    'local-member-id': hex(own),
    'wal-commit-index': commit,
    'commit-index': last + added.length,
  });
  forgetHistory(env.disk, config.dataDir);
  yield* storage.append({ term, vote: hardState?.vote ?? 0n, commit: last + added.length }, added);
}
