import { majority } from '../base/util/majority.js';
import type { ClusterMember } from './cluster-config.js';
import type { Faults } from './faults.js';
import type { ListedMember, MemberReport } from './member-channel.js';
import type { ClusterStatus, MemberStatus } from './status.js';
import { isSameMember, largestClusters } from './stored-members.js';

/** A read times out after 7 s by default, and the member needs some of that time itself. */
export const READ_DELAY_MS_MAX = 6500;
/** By default, a member closes a new connection if its peer's first response takes this long. */
const DIAL_DELAY_MS_MAX = 4500;

/** What is known of one member at one moment. */
export interface MemberView extends ClusterMember, Pick<MemberStatus, 'state' | 'pid'> {
  readonly report: MemberReport | null;
}

/** Derives from the members' own reports and from the faults which member leads, and which ones can serve. */
export class ClusterView {
  readonly members: readonly MemberView[];
  /** A leader that has lost its quorum steps down only after a while. It is not the leader here. */
  readonly leader: MemberView | undefined;
  readonly #faults: Faults;

  constructor(members: readonly MemberView[], faults: Faults) {
    this.members = members;
    this.#faults = faults;
    [this.leader] = members
      .filter((member) => member.state === 'up' && roleOf(member) === 'leader' && this.reachesQuorum(member))
      .filter((member) => !this.#isOfAnotherCluster(member))
      .sort((a, b) => b.report!.term - a.report!.term);
  }

  /**
   * Whether a majority of the voters runs, and is not cut from this member.
   * @param countsOthers whether to count the members that run elsewhere. All that is known of them is whether there is a leader.
   */
  reachesQuorum({ name, state, report }: MemberView, countsOthers = report?.leaderId !== null): boolean {
    const reaches = (other: MemberView): boolean => isRunning(other.state) && !this.#faults.isCut(name, other.name);
    const hasVote = (voter: ListedMember): boolean => {
      const local = this.#localOf(voter);
      return local === undefined ? countsOthers : reaches(local);
    };
    const voters = this.#newestListWith(report).filter(({ isLearner }) => !isLearner);
    const votes = voters.length > 0 ? voters.map(hasVote) : this.members.map(reaches);
    return isRunning(state) && votes.filter(Boolean).length >= majority(votes.length);
  }

  /** A member that was down may have an old list of members, and one that joins has none. */
  #newestListWith(member: MemberReport | null | undefined): readonly ListedMember[] {
    const reports = this.members.flatMap(({ report }) =>
      report?.members.some(({ id }) => id === member?.id) ? [report] : [],
    );
    return reports.sort((a, b) => b.appliedIndex - a.appliedIndex)[0]?.members ?? [];
  }

  #isOfAnotherCluster({ report }: MemberView): boolean {
    const ids = this.members.flatMap((member) => member.report?.clusterId ?? []);
    return report !== null && !largestClusters(ids).includes(report.clusterId);
  }

  #localOf({ id, peerUrls }: ListedMember): MemberView | undefined {
    return this.members.find((member) => member.report?.id === id || isSameMember(member, { peerURLs: peerUrls }));
  }

  /** A follower's read takes a round trip to the leader, and one from the leader to its quorum. */
  isTooSlow({ name }: MemberView): boolean {
    const leader = this.leader?.name;
    if (leader === undefined || leader === name) return false;
    const toQuorumMs = 2 * this.#faults.delayOf(leader);
    const toLeaderMs = 2 * this.#faults.delayOf(name) + toQuorumMs;
    return toLeaderMs >= DIAL_DELAY_MS_MAX || toLeaderMs + toQuorumMs > READ_DELAY_MS_MAX;
  }

  /** @returns why it is no use to wait until this member serves, or null if it can come to serve */
  obstacleOf(member: MemberView): string | null {
    if (this.#isOfAnotherCluster(member)) return 'it has the data of another cluster';
    if (this.isTooSlow(member)) return 'its links are too slow';
    const { leader } = this;
    if (leader !== undefined && !this.#faults.isCut(member.name, leader.name)) return null;
    if (!this.reachesQuorum(member)) return 'it reaches no quorum';
    return leader === undefined ? null : `it is cut from the leader ${leader.name}`;
  }

  /** Picks a running voter that does not lead. It prefers a member without a fault, so that two commands affect two members. */
  followerBeside(other?: string): MemberView | undefined {
    const followers = this.members.filter((member) => {
      return isRunning(member.state) && member !== this.leader && member.name !== other && roleOf(member) !== 'learner';
    });
    const struck = this.#faults.list().map(({ member }) => member);
    return followers.find(({ name }) => !struck.includes(name)) ?? followers[0];
  }

  get status(): ClusterStatus {
    const ofLeader = this.leader?.report;
    const members = this.members.map((member): MemberStatus => {
      const { name, state, pid, clientUrls, peerUrls, dataDir, report } = member;
      const { id = null, term = null, revision = null } = report ?? {};
      const lag = ofLeader && report ? Math.max(0, ofLeader.raftIndex - report.appliedIndex) : null;
      return { name, state, pid, clientUrls, peerUrls, dataDir, id, role: roleOf(member), term, revision, lag };
    });
    const listed = this.#newestListWith(ofLeader ?? this.members.find(({ report }) => report !== null)?.report);
    const { term = null, revision = null } = ofLeader ?? {};
    return {
      pid: process.pid,
      leader: this.leader?.name ?? null,
      term,
      revision,
      members,
      otherMembers: listed.filter((member) => this.#localOf(member) === undefined),
      faults: this.#faults.list(),
    };
  }
}

export function isRunning(state: MemberStatus['state']): boolean {
  return state === 'up' || state === 'starting' || state === 'unreachable';
}

function roleOf({ report }: MemberView): MemberStatus['role'] {
  if (report === null) return null;
  if (report.isLearner) return 'learner';
  if (report.leaderId === null) return 'leaderless';
  return report.leaderId === report.id ? 'leader' : 'follower';
}
