import type { Env } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import { compareVersions, ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/util/versions.js';
import { ANONYMOUS, ask } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { ConfigError, joinTimeoutMs } from '../config.js';
import type { MembersAnswer } from '../replication/peer-request-shapes.js';
import { findSameUrls } from '../requests/peer-urls.js';

/** Time after which the next peer is asked beside one that is silent, ms. */
const NEXT_PEER_MS = 1000;

/** Returns the reason why this version cannot join a cluster of that version, in etcd's words, or null. */
export function incompatible(clusterVersion: string | null): string | null {
  if (clusterVersion === null) return null;
  if (compareVersions(clusterVersion, MIN_CLUSTER_VERSION) < 0) {
    return `the running cluster version(${clusterVersion}) is lower than the minimal cluster version(${MIN_CLUSTER_VERSION}) supported`;
  }
  if (compareVersions(clusterVersion, ETCD_VERSION) > 0) {
    return `the running cluster version(${clusterVersion}) is higher than the maximum cluster version(${ETCD_VERSION}) supported`;
  }
  return null;
}

/**
 * Finds the id of a member that joins an existing cluster. It was added before it is started, so its peers know it by its
 * peer URLs.
 */
export function joinExisting(
  env: Env,
  config: MemberConfig,
  cb: (err: Error | null, identity: { nodeId: bigint; clusterId: bigint } | null) => void,
): void {
  const urls = urlsOfOthers(config);
  let unknown: ConfigError | null = null;
  let unreachable = '--initial-cluster names no other member';
  let asked = 0;
  let failed = 0;
  let isOver = false;
  const finish: typeof cb = (err, identity) => {
    if (isOver) return;
    isOver = true;
    cb(err, identity);
  };
  const giveUp = (): void => {
    const fetch = `cannot fetch cluster info from peer urls: ${urls.join(',')}${urls.length === 0 ? '' : ': '}${unreachable}`;
    finish(unknown ?? new ConfigError(fetch), null);
  };
  const askFailed = (): void => (++failed === urls.length ? giveUp() : askNext());
  // Ask all peers: one that lags may not know us yet, and may never learn of us if the quorum needs our vote.
  const askNext = (): void => {
    const url = urls[asked++];
    if (url === undefined || isOver) return;
    const slow = env.timers.set(NEXT_PEER_MS, askNext);
    env.log.info('asking a member of the cluster for the id of this one', { address: url });
    ask(env, ANONYMOUS, [url], { kind: 'members', body: {}, timeoutMs: joinTimeoutMs(config) }, (err, body) => {
      env.timers.clear(slow);
      if (isOver) return;
      if (err !== null) {
        env.log.warn('failed to get cluster response', { address: url, error: err.message });
        unreachable = err.message;
        return askFailed();
      }
      const { clusterId, members, clusterVersion } = body as MembersAnswer;
      const why = incompatible(clusterVersion);
      if (why !== null) {
        env.log.warn(why, { 'cluster-version': clusterVersion, 'server-version': ETCD_VERSION });
        return finish(new ConfigError('incompatible with current running cluster'), null);
      }
      const wanted = config.advertisePeerUrls;
      const known = members.map(({ peerUrls }) => peerUrls);
      const compared = (index: number, unresolved: string[]): void => {
        const own = members[index];
        if (own === undefined) {
          const names = unresolved.length === 0 ? '' : `, or give an address to ${unresolved.join(', ')}`;
          unknown = new ConfigError(
            `the cluster has no member with the peer URLs ${wanted.join()}; add it first${names}`,
          );
          return askFailed();
        }
        // Stricter than etcd: this member has run before and its votes are lost (refuseWipedMember).
        if (own.clientUrls.length > 0) {
          return finish(new ConfigError(`member ${own.id} has already been bootstrapped`), null);
        }
        finish(null, { nodeId: BigInt(`0x${own.id}`), clusterId: BigInt(`0x${clusterId}`) });
      };
      findSameUrls(env.net, wanted, known, compared, env);
    });
  };
  if (urls.length > 0) askNext();
  else env.timers.defer(giveUp);
}

/** Least timeout of the question, ms. Short, since the members of a new cluster start together and may not answer yet. */
const REBORN_TIMEOUT_MS = 500;

/**
 * Refuses, as etcd does, to start a member with an empty folder if its peers have seen it running. It has lost its votes and
 * the entries that it acknowledged, and could vote twice in a term.
 */
export function refuseWipedMember(
  env: Env,
  config: MemberConfig,
  memberId: bigint,
  cb: (err: Error | null) => void,
): void {
  const urls = urlsOfOthers(config);
  let left = urls.length;
  const timeoutMs = Math.max(REBORN_TIMEOUT_MS, config.electionMs / 2);
  let settled = false;
  const settle = (err: Error | null): void => {
    if (settled) return;
    settled = true;
    cb(err);
  };
  if (left === 0) return settle(null);
  for (const url of urls) {
    ask(env, ANONYMOUS, [url], { kind: 'members', body: {}, timeoutMs }, (err, body) => {
      left--;
      const members = err === null ? (body as MembersAnswer).members : [];
      const known = members.find((member) => member.id === hex(memberId));
      if (known !== undefined && known.clientUrls.length > 0) {
        settle(new ConfigError(`member ${hex(memberId)} has already been bootstrapped`));
      } else if (left === 0) settle(null);
    });
  }
}

function urlsOfOthers(config: MemberConfig): string[] {
  return config.initialCluster.filter((member) => member.name !== config.name).flatMap((member) => member.peerUrls);
}
