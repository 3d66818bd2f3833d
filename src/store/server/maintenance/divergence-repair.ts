import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import { majority } from '../../../base/util/majority.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { MembersResponse } from '../../peer/index.js';
import { ANONYMOUS, ask, isMembersResponse } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { memberFolder } from '../data-dir/paths.js';
import type { MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import { urlsKey } from '../requests/peer-urls.js';
import type { MemberRecord } from '../state/member-record.js';

const HOUR_MS = 3_600_000;
const PREFIX = 'diverged: ';

/** Ends a member whose state differs from the majority's; its next start sets that state aside. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';
  readonly code = 'ERR_DIVERGED';
}

/**
 * Whether this member may stop by itself to be rebuilt. Not with --on-disk-damage=stop, and not twice within an hour: the cause would
 * still be there.
 */
export function mayRebuild(env: Pick<Env, 'disk' | 'clock'>, config: MemberConfig): boolean {
  if (config.onDiskDamage === 'stop') return false;
  return Math.abs(env.clock.wall() - lastRebuilt(env.disk, config.dataDir)) > HOUR_MS;
}

/** Last time a diverged state was set aside here, ms on the wall clock; -Infinity if never. */
function lastRebuilt(disk: Disk, dataDir: string): number {
  let last = Number.NEGATIVE_INFINITY;
  const member = memberFolder(dataDir);
  for (const name of disk.list(member)) {
    if (!name.startsWith('damaged-')) continue;
    const path = `${member}/${name}/REASON`;
    const size = disk.size(path);
    if (size < 0) continue;
    try {
      const { reason, 'wall-ms': at } = JSON.parse(disk.read(path, 0, size).toString()) as Record<string, unknown>;
      if (typeof reason === 'string' && reason.startsWith(PREFIX) && typeof at === 'number') last = Math.max(last, at);
    } catch {
      // A crash may have cut the REASON short.
    }
  }
  return last;
}

export function divergedReason(index: number, sound: readonly bigint[]): string {
  return `${PREFIX}at entry ${index} the state differs from that of members ${sound.map(hex).join(' ')}`;
}

/** What a member knows of its cluster, and what it has heard at the peer URLs of the other members. */
interface Heard {
  readonly own: Metadata;
  readonly voters: readonly bigint[];
  readonly members: readonly Pick<MemberRecord, 'id' | 'peerUrls'>[];
  readonly peers: readonly { readonly urls: readonly string[]; readonly response: MembersResponse | null }[];
}

/**
 * Whether the other voters have a quorum without this member, which loses its vote for a while if its rebuild drops the log. Both the exit
 * for a rebuild and the start ask this, with the same request, or the member could exit again and again for a rebuild that never begins.
 */
export function othersHaveQuorum({ own, voters, members, peers }: Heard): boolean {
  const isSoundVoter = ({ id, peerUrls }: Heard['members'][number]): boolean => {
    const response = peers.find(({ urls }) => urlsKey(urls) === urlsKey(peerUrls))?.response;
    if (response?.clusterId !== hex(own.clusterId) || response.needsRepair === true) return false;
    return response.members.some((member) => member.id === hex(id) && !member.isLearner);
  };
  const others = members.filter(({ id }) => id !== own.nodeId && voters.includes(id));
  return others.filter(isSoundVoter).length >= majority(voters.length);
}

/** Asks the other voters as a start does, and calls back with whether they have a quorum without this member. */
export function askOthers(
  {
    env,
    config,
    clusterId,
    raft,
    membership,
  }: Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'membership'>,
  cb: (haveQuorum: boolean) => void,
): void {
  const { voters } = raft.confState;
  const members = membership.all().filter(({ id }) => id !== raft.id && voters.includes(id));
  if (members.length < majority(voters.length)) return cb(false);
  const peers: Heard['peers'][number][] = [];
  for (const { peerUrls: urls } of members) {
    ask(env, ANONYMOUS, urls, { kind: 'members', body: {}, timeoutMs: 2 * config.electionMs }, (err, body) => {
      peers.push({ urls, response: err === null && isMembersResponse(body) ? body : null });
      if (peers.length < members.length) return;
      cb(othersHaveQuorum({ own: { nodeId: raft.id, clusterId }, voters, members, peers }));
    });
  }
}

/** Transfers leadership and ends the process. The next start sets the store aside and rebuilds it (start/decide.ts). */
export function stopDiverged(
  parts: Pick<MemberParts, 'env' | 'backend'> & { readonly transfers: Transfers },
  reason: string,
): void {
  const { env, backend, transfers } = parts;
  // Flush first, since the start reads the members' URLs from the store.
  transfers.beforeStop(() => backend.flush(() => env.fatal(new DivergedError(reason))));
}
