/** The part of `decide` that gives an empty data directory its identity. */

import { compareVersions, ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/release/versions.js';
import { hex } from '../../../base/util/bytes/hex.js';
import { storeFolder } from '../data-dir/paths.js';
import { decideRejoin } from './decide-rejoin.js';
import type { Answered, Decision, Facts, Flags, Heard } from './facts.js';
import { expectsSurvivor, foundingOf, hasRun, joinAs, mayFound } from './identity.js';
import { awaitListing } from './listed.js';
import * as refuse from './refusals.js';

export function decideEmpty({ files, store, list, heard, hasDownload }: Facts, flags: Flags): Decision {
  const trace = files.traces[0] ?? (store?.owner ? storeFolder(flags.dataDir) : undefined);
  if (trace !== undefined && flags.initialClusterState === 'new') {
    return refuse.dataIsGone(trace, flags);
  }
  const waiting = awaitListing(list, flags);
  if (waiting !== null) return waiting;
  if (heard === null) return { kind: 'ask' };
  const answered = heard.peers.filter((peer): peer is Answered => peer.response !== null);
  if (expectsSurvivor(flags) && !answered.some(({ response }) => response.members.some(hasRun))) {
    const reason = refuse.noSurvivor(flags);
    return flags.autoRejoin || heard.peers.some(({ isPending }) => isPending) ? { kind: 'ask', reason } : reason;
  }
  if (mayFound(flags) && !flags.autoRejoin) return decideFounding(heard, answered, flags);
  const why = answered.map(({ response }) => incompatible(response.clusterVersion)).find((text) => text !== null);
  if (why) return refuse.incompatibleCluster(why);
  return flags.autoRejoin ? decideRejoin({ heard, answered, flags, hasDownload }) : decideJoin(heard, answered, flags);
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

function decideFounding({ peers }: Heard, answered: readonly Answered[], flags: Flags): Decision {
  const id = hex(foundingOf(flags).nodeId);
  const wiped = answered
    .flatMap(({ response, own }) => [own, response.members.find((one) => one.id === id)])
    .find(hasRun);
  if (wiped !== undefined) return refuse.wipedMember(wiped);
  return peers.some(({ isPending }) => isPending) ? { kind: 'ask' } : { kind: 'found', founders: [], term: 1 };
}

/** Joins as soon as one peer lists this member. Another peer may lag, and may never catch up if the quorum needs this member's vote. */
function decideJoin({ peers }: Heard, answered: readonly Answered[], flags: Flags): Decision {
  const wiped = answered.map(({ own }) => own).find(hasRun);
  if (wiped !== undefined) return refuse.wipedMember(wiped);
  for (const { own, response } of answered) if (own !== undefined) return joinAs(own, response);
  if (peers.some(({ isPending }) => isPending)) return { kind: 'ask' };
  return answered[0] === undefined ? refuse.noPeerAnswers(peers) : refuse.notListed(answered[0], flags);
}
