import { canonicalUrl } from '../../../base/util/addresses.js';
import type { Env, Net } from '../../../base/util/env.js';
import { ConfChange, ConfChangeType, Entry, EntryType } from '../../../base/wire/index.js';
import type { ConfState, HardState, Entry as RaftEntry } from '../../raft/index.js';
import type { InitialMember, MemberConfig } from '../config.js';
import { ConfigError } from '../config.js';
import { clusterIdOf, memberIdOf } from '../ids.js';
import { findSameUrls } from '../requests/peer-urls.js';
import { MemberRecord } from '../state/member-record.js';

/** Identity of a member, and the first log of its new cluster. */
export interface Bootstrap {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly entries: RaftEntry[];
  readonly hardState: HardState;
  readonly confState: ConfState;
}

/**
 * Makes the first log of a new cluster, as etcd does: one configuration change for each member, by ascending id, committed
 * in term 1. Every member makes the same log.
 * @param term above 1 if the others have campaigned already. This member gives them no vote in that term, since it may have
 * voted in it with a data directory that is lost.
 * @throws ConfigError if names and URLs contradict each other
 */
export function bootstrapNew(config: MemberConfig, term = 1): Bootstrap {
  const own = findOwn(config);
  // Members that find each other in DNS know only their own name. All leave it out, so that their logs are equal.
  const hasNames = config.initialCluster.every(({ name }) => name !== '');
  const records = config.initialCluster.map(
    (member) =>
      new MemberRecord(
        memberIdOf(member.peerUrls, config.initialClusterToken),
        member.peerUrls,
        false,
        hasNames ? member.name : '',
      ),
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
  const memberId = memberIdOf(own.peerUrls, config.initialClusterToken);
  return {
    memberId,
    clusterId: clusterIdOf(records.map((record) => record.id)),
    entries,
    hardState: { term, vote: term > 1 ? memberId : 0n, commit: entries.length },
    confState: { voters: [], learners: [] },
  };
}

/**
 * Replaces the advertised peer URLs by those of --initial-cluster if both resolve to the same addresses. Member ids are
 * hashes of the URLs as text, so all members must use the same text.
 * @param cb also receives an error if the URLs could not be compared, because a name has no address
 * @param env for waiting until names have addresses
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
  const advertised = [...config.advertisePeerUrls].sort();
  const named = [...own.peerUrls].sort();
  for (const url of advertised) {
    if (!named.includes(url)) {
      throw new ConfigError(
        `--initial-cluster must include ${config.name}=${url} given --initial-advertise-peer-urls=${advertised.join(',')}; it has ${named.join(',')}`,
      );
    }
  }
  for (const url of named) {
    if (!advertised.includes(url)) {
      throw new ConfigError(
        `--initial-cluster has ${config.name}=${url} but missing from --initial-advertise-peer-urls=${advertised.join(',')}`,
      );
    }
  }
  return own;
}
