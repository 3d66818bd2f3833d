/**
 * The part of `decide` that gives an empty data directory its identity: it founds a cluster, joins one, or refuses.
 *
 * For example, a, b and c start on empty disks, with the same --initial-cluster and the state `new`.
 * 1. a starts first, and finds nobody at the URLs of b and c. It founds the cluster: it writes a log with the three members, whose IDs
 *    follow from the flags. It serves nothing yet, since it has no quorum.
 * 2. b asks a, which lists b as a member that has never run. So b founds the same cluster, and the two elect a leader. c follows later.
 * 3. Months later c loses its disk, and starts with the same flags. Now a reports that c has run before. c refuses to start, because under
 *    its old ID it could vote twice in one term, and would lack the entries that it has acknowledged.
 * 4. The operator removes c, adds it again, and starts it with the state `existing`. a lists a new ID at c's URL, and c joins under that ID.
 *
 * With --auto-rejoin, decide-rejoin.ts decides instead. a then waits in step 1 until b and c have answered that they are empty too, and in
 * step 3 c asks the leader for a new ID by itself.
 */

import { compareVersions, ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/release/versions.js';
import { hex } from '../../../base/util/bytes/hex.js';
import { storeFolder } from '../data-dir/paths.js';
import { awaitBackup } from './decide-backup.js';
import { decideRejoin } from './decide-rejoin.js';
import type { Decision, DiscoveryState, Facts, Flags, RespondingPeer } from './facts.js';
import { expectsSurvivor, foundingOf, hasRun, joinAs, mayFound } from './identity.js';
import { awaitListing } from './listed.js';
import * as refuse from './refusals.js';

export function decideEmpty({ files, store, list, discovery, hasDownload }: Facts, flags: Flags): Decision {
  const trace = files.traces[0] ?? (store?.owner ? storeFolder(flags.dataDir) : undefined);
  if (trace !== undefined && flags.initialClusterState === 'new') {
    return refuse.dataIsGone(trace, flags);
  }
  const waiting = awaitListing(list, flags);
  if (waiting !== null) return waiting;
  if (discovery === null) return { kind: 'ask' };
  const answered = discovery.peers.filter((peer): peer is RespondingPeer => peer.response !== null);
  if (expectsSurvivor(flags) && !answered.some(({ response }) => response.members.some(hasRun))) {
    const reason = refuse.noSurvivor(flags);
    return flags.autoRejoin || discovery.peers.some(({ isPending }) => isPending) ? { kind: 'ask', reason } : reason;
  }
  if (mayFound(flags) && !flags.autoRejoin)
    return awaitBackup(decideFounding(discovery, answered, flags), discovery, flags);
  const why = answered.map(({ response }) => incompatible(response.clusterVersion)).find((text) => text !== null);
  if (why) return refuse.incompatibleCluster(why);
  return flags.autoRejoin
    ? awaitBackup(decideRejoin({ discovery, answered, flags, hasDownload }), discovery, flags)
    : decideJoin(discovery, answered, flags);
}

/** Returns why this build cannot join a cluster of `clusterVersion`, in etcd's words; null if it can. */
export function incompatible(clusterVersion: string | null): string | null {
  if (clusterVersion === null) return null;
  if (compareVersions(clusterVersion, MIN_CLUSTER_VERSION) < 0) {
    return `the running cluster version(${clusterVersion}) is lower than the minimal cluster version(${MIN_CLUSTER_VERSION}) supported`;
  }
  if (compareVersions(clusterVersion, ETCD_VERSION) <= 0) return null;
  return `the running cluster version(${clusterVersion}) is higher than the maximum cluster version(${ETCD_VERSION}) supported`;
}

function decideFounding({ peers }: DiscoveryState, answered: readonly RespondingPeer[], flags: Flags): Decision {
  const id = hex(foundingOf(flags).nodeId);
  for (const peer of answered) {
    const wiped = [peer.own, peer.response.members.find((one) => one.id === id)].find(hasRun);
    if (wiped === undefined) continue;
    return wiped.id === id ? refuse.wipedMember(wiped) : refuse.wipedMemberOrOldCluster(wiped, peer);
  }
  return peers.some(({ isPending }) => isPending) ? { kind: 'ask' } : { kind: 'found', founders: [], term: 1 };
}

/** Joins as soon as one peer lists this member. Another peer may lag, and may never catch up if the quorum needs this member's vote. */
function decideJoin({ peers }: DiscoveryState, answered: readonly RespondingPeer[], flags: Flags): Decision {
  const wiped = answered.map(({ own }) => own).find(hasRun);
  if (wiped !== undefined) return refuse.wipedMember(wiped);
  for (const { own, response } of answered) if (own !== undefined) return joinAs(own, response);
  if (peers.some(({ isPending }) => isPending)) return { kind: 'ask' };
  return answered[0] === undefined ? refuse.noPeerAnswers(peers) : refuse.notListed(answered[0], flags);
}
