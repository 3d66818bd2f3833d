import { hex } from '../../../../base/util/bytes/hex.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { Task } from '../../../../base/util/time/task.js';
import { begin, runTask, wait } from '../../../../base/util/time/task.js';
import type { RequestHandlers } from '../../../peer/index.js';
import { Role } from '../../../raft/index.js';
import { requestTimeoutMs } from '../../config.js';
import type { DiskWatch } from '../disk-watch.js';
import { ELECTION_MS_MIN } from '../disk-watch.js';
import type { MemberParts } from '../parts.js';
import type { Facts, Gain, Reason } from './decide.js';
import { chooseSuccessor, gainOf } from './decide.js';
import { HandOverCooldown } from './hand-over-cooldown.js';
import type { LinkSurveyParts, Responses } from './link-survey.js';
import { factsOf, surveyLinks } from './link-survey.js';
import { otherVoters } from './link-watch.js';

// These times are in election timeouts.
/** A leader that could go on accepts votes that take this long. No leader waits longer to hear how fit a voter is. */
const VOTE_TIMEOUTS = 0.5;
/** A leader that cannot go on accepts votes that take this long. A candidate of etcd waits no longer. */
const CAMPAIGN_TIMEOUTS = 2;
/** The time between two attempts. A failed attempt blocks proposals for one timeout, and a successor may need an entry to become fit. */
const RETRY_TIMEOUTS = 2;
/** The first survey during a wait for the disk takes this long. It begins `lead` before the transfer is due, so as not to delay it. */
const DISK_SURVEY_TIMEOUTS = { length: 0.2, lead: 0.3 };
/** An announced transfer may take one timeout each for its announcement, the transfer and the election. */
const ANNOUNCED_TIMEOUTS = 3;

/** A survey of the links, and the target of an attempt, are forgotten after this time. */
const RECENT_MS = 60_000;
const POLL_MS = 10;
/** Time for which a former leader stays once it knows its successor, so that proposals on their way to it still arrive. */
const LINGER_MS = 50;
/** This is more than a jumbo frame. */
const ECHO_BYTES = 9500;

export const NOT_OUR_LEADER = { code: 'ERR_BAD_REQUEST', message: 'only the leader may send this request' };

export interface TransfersParts extends LinkSurveyParts, Pick<MemberParts, 'config' | 'lessor'> {
  readonly wake: () => void;
}

/** A successor with clearly better links than the leader's. */
export interface Better extends Gain {
  readonly id: bigint;
}

/** Begins every automatic transfer of leadership. The callers give their reasons, and DESIGN.md has the rule for each. */
export class Transfers {
  readonly #parts: TransfersParts;
  readonly #log: Logger;
  readonly #cooldown = new HandOverCooldown();
  /** The term for which the operator has chosen this member. */
  #chosenTerm = 0;
  /** It is Infinity once this member stops. */
  #retryAt = 0;
  #isAttempting = false;
  #lastAttempt: { readonly target: bigint; readonly at: number } | null = null;
  #lastSurvey: { readonly responses: Responses; readonly at: number } | null = null;

  constructor(parts: TransfersParts) {
    this.#parts = parts;
    this.#log = parts.env.log.with({ caller: 'store/server/replication/placement/transfers.ts' });
  }

  readonly handlers: Pick<RequestHandlers, 'hand-over' | 'chosen-leader'> = {
    'hand-over': ({ restMs }, reply, from) => {
      if (from === 0n || from !== this.#parts.raft.leader) return reply(NOT_OUR_LEADER, null);
      this.#cooldown.start(this.#now, restMs);
      reply(null, null);
    },
    'chosen-leader': ({ term }, reply, from) => {
      if (otherVoters(this.#parts).includes(from)) this.#chosenTerm = term;
      reply(null, null);
    },
  };

  /** No transfer that can wait begins before this time. */
  get pauseEndsAt(): number {
    return this.#cooldown.endsAt;
  }

  /** Whether a transfer was just announced. Calls that require a leader must not fail during its election. */
  get isAnnounced(): boolean {
    return this.#now < this.#cooldown.startedAt + ANNOUNCED_TIMEOUTS * this.#parts.config.electionMs;
  }

  /** Leader: notes that the operator has chosen a leader, which may be this member. The choice holds for that leader's term. */
  chosen(id: bigint): void {
    const { raft, hub, config } = this.#parts;
    if (id === raft.id) this.#chosenTerm = raft.term;
    else hub.request(id, 'chosen-leader', { term: raft.term + 1 }, config.electionMs, () => {});
  }

  /** Gives leadership away if this member has it. Call it again and again for as long as the reason holds. */
  request(kind: 'departure' | 'quarantine' | 'trial'): void {
    this.#maybeAttempt(this.#forRequest(kind));
  }

  /** Gives leadership away if the disk hangs. Heartbeats need no disk, so no election would start by itself. Call it at each tick. */
  forDisk(disk: DiskWatch): void {
    if (isNearHang(disk)) this.#maybeAttempt(this.#forDisk(disk));
  }

  /**
   * Gives leadership away, and calls back when this member is no longer needed. Until then it votes, and relays to the new leader the
   * proposals that an etcd has forwarded, since etcd never repeats a proposal.
   */
  beforeStop(cb: () => void): void {
    this.#retryAt = Number.POSITIVE_INFINITY;
    this.#run(this.#forStop(), cb);
  }

  /** Keeps a full survey, for the transfers that have no time to measure the links. */
  surveyed(responses: Responses): void {
    this.#lastSurvey = { responses, at: this.#now };
  }

  /** Finds a successor whose links are clearly better. It must have `caughtUpIndex`. */
  findBetter(facts: Facts, caughtUpIndex: number): Better | null {
    if (!this.#mayMoveForLinks) return null;
    const { electionMs } = this.#parts.config;
    const conditions = { caughtUpIndex, limitMs: VOTE_TIMEOUTS * electionMs, reliableMs: electionMs / 4 };
    const successor = this.#choose(facts, { kind: 'links', ...conditions });
    return successor === undefined ? null : { id: successor.id, ...gainOf(successor, facts, conditions)! };
  }

  /** Begins the pause, tells the voters of it, and gives leadership to a member with better links. */
  *forLinks({ id, text, leaderCost, successorCost }: Better): Task<void> {
    const { raft, lessor } = this.#parts;
    const { term } = raft;
    const passesLargePackets = yield* this.#passesLargePackets(id);
    const cooldownMs = this.#cooldown.nextMs(this.#now, 1000 * lessor.longestTtl());
    // The pause follows a failed attempt too, since that blocks proposals for an election timeout.
    this.#cooldown.start(this.#now, cooldownMs);
    if (!passesLargePackets) {
      return this.#log.warn('keeping leadership, because large packets do not reach the successor; check its MTU', {
        'transferee-member-id': hex(id),
      });
    }
    yield* this.#announce(cooldownMs);
    if (!this.#mayMoveForLinks || raft.term !== term) return;
    this.#log.warn(`handing leadership over to a member that ${text}`, {
      'transferee-member-id': hex(id),
      'quorum-round-trip-ms': Math.round(leaderCost.highMs),
      'transferee-quorum-round-trip-ms': Math.round(successorCost.highMs),
      'unreachable-member-ids': leaderCost.unreached.map((voter) => hex(voter.id)),
      'next-hand-over-after-ms': cooldownMs,
    });
    this.#transfer(id);
  }

  *#forRequest(kind: 'departure' | 'quarantine' | 'trial'): Task<void> {
    const successor = this.#choose(yield* this.#askFitness(), { kind });
    if (successor !== undefined && this.#mayBegin) this.#transfer(successor.id);
  }

  *#forDisk(disk: DiskWatch): Task<void> {
    const { raft, config } = this.#parts;
    const { term, lastIndex } = raft;
    // A leader at which every request times out cannot go on. It also gives way to a successor whose election is slow.
    const canGoOn = disk.wait!.waitedMs < requestTimeoutMs(config);
    const limitMs = (canGoOn ? VOTE_TIMEOUTS : CAMPAIGN_TIMEOUTS) * config.electionMs;
    const firstMs = DISK_SURVEY_TIMEOUTS.length * Math.max(config.electionMs, ELECTION_MS_MIN);
    // Later surveys also see the voters that are too far away for the first one.
    const responses = yield* surveyLinks(
      this.#parts,
      disk.wait!.timeoutsLeft > 0 ? firstMs : Math.max(firstMs, limitMs),
    );
    const isWanted = (): boolean => isNearHang(disk) && this.#mayBegin && raft.term === term;
    while (isWanted() && disk.wait!.timeoutsLeft > 0) yield* this.#sleep();
    if (!isWanted()) return;
    const { stuckAt, waitedMs } = disk.wait!;
    const { logHangs } = disk;
    // The time of the last sync says nothing of a log that hangs now, so this member's own vote does not count then.
    if (logHangs) responses.delete(raft.id);
    const reason = { kind: 'disk', stuckAt, caughtUpIndex: lastIndex, limitMs, countsUnknown: !canGoOn } as const;
    const successor = this.#choose(factsOf(this.#parts, responses), reason);
    if (successor === undefined) return;
    this.#log.warn(`the disk of the ${logHangs ? 'log' : 'store'} hangs; handing leadership over`, {
      'waited-ms': waitedMs,
      'transferee-member-id': hex(successor.id),
    });
    this.#transfer(successor.id, { withoutOwnVote: logHangs && canGoOn });
  }

  *#forStop(): Task<void> {
    const { raft, hub, config } = this.#parts;
    // The voters have left the old leader for this candidate. Without it they would wait for an election timeout.
    const votesDueAt = this.#now + VOTE_TIMEOUTS * config.electionMs;
    while (raft.role === Role.Candidate && this.#now < votesDueAt) yield* this.#sleep();
    if (!raft.isLeader) return;
    const successor = this.#choose(yield* this.#askFitness(), { kind: 'stop' });
    if (successor === undefined) return;
    this.#transfer(successor.id);
    // The next leader may be stopping too, as when a whole cluster is stopped.
    for (let until = this.#now + config.electionMs; this.#now < until && hub.activeSince(successor.id) >= 0; ) {
      if (!raft.isLeader && raft.leader !== 0n) until = Math.min(until, this.#now + LINGER_MS);
      yield* this.#sleep();
    }
  }

  *#askFitness(): Task<Facts> {
    const responses = yield* surveyLinks(this.#parts, 0, VOTE_TIMEOUTS * this.#parts.config.electionMs);
    return factsOf(this.#parts, responses, this.#ifRecent(this.#lastSurvey)?.responses ?? new Map());
  }

  #choose(facts: Facts, reason: Reason) {
    // A transfer that is under way has not failed, and a second target would split the vote.
    const isUnderWay = this.#parts.raft.status().leadTransferee !== 0n;
    const lastTarget = isUnderWay ? undefined : this.#ifRecent(this.#lastAttempt)?.target;
    return chooseSuccessor({ ...facts, lastTarget }, reason);
  }

  #ifRecent<T extends { readonly at: number }>(event: T | null): T | null {
    return event !== null && this.#now < event.at + RECENT_MS ? event : null;
  }

  get #now(): number {
    return this.#parts.env.clock.now();
  }

  get #mayBegin(): boolean {
    const { raft } = this.#parts;
    return raft.isLeader && this.#now >= this.#retryAt && raft.status().leadTransferee === 0n;
  }

  get #mayMoveForLinks(): boolean {
    const { raft, config } = this.#parts;
    if (config.autoMoveLeader === false || this.#chosenTerm === raft.term) return false;
    return this.#mayBegin;
  }

  #maybeAttempt(attempt: Task<void>): void {
    if (this.#isAttempting || !this.#mayBegin) return;
    this.#isAttempting = true;
    this.#run(attempt, () => {
      this.#isAttempting = false;
    });
  }

  #transfer(target: bigint, options?: { readonly withoutOwnVote: boolean }): void {
    const { raft, config, wake } = this.#parts;
    this.#retryAt = Math.max(this.#retryAt, this.#now + RETRY_TIMEOUTS * config.electionMs);
    this.#lastAttempt = { target, at: this.#now };
    raft.transferLeadership(target, options);
    wake();
  }

  /** Probes are small, so a member with a wrong MTU looks healthy. As the leader it would stop all writes at the first large one. */
  #passesLargePackets(id: bigint): Task<boolean> {
    const { hub, config } = this.#parts;
    const request = { padding: new Uint8Array(ECHO_BYTES) };
    return wait((done) =>
      hub.request(id, 'echo', request, requestTimeoutMs(config), (err) => done(null, err === null)),
    );
  }

  /** Waits for the replies, so that the successor's request for votes does not overtake the announcement. */
  *#announce(cooldownMs: number): Task<void> {
    const { hub, config } = this.#parts;
    const replies = otherVoters(this.#parts).map((id) =>
      begin((done) => hub.request(id, 'hand-over', { restMs: cooldownMs }, config.electionMs, () => done(null))),
    );
    for (const reply of replies) yield* reply;
  }

  #sleep(): Task<void> {
    return wait((done) => this.#parts.env.timers.set(POLL_MS, () => done(null)));
  }

  #run(task: Task<void>, cb: () => void): void {
    runTask(task, (err) => (err === null ? cb() : this.#parts.env.fatal(err)));
  }
}

function isNearHang({ wait }: DiskWatch): boolean {
  return wait !== null && wait.timeoutsLeft <= DISK_SURVEY_TIMEOUTS.lead;
}
