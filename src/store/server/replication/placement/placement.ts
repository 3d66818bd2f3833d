import { hex } from '../../../../base/util/bytes/hex.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { Task } from '../../../../base/util/time/task.js';
import { begin, runTask, wait } from '../../../../base/util/time/task.js';
import type { RequestHandlers, RoundTrip } from '../../../peer/index.js';
import { requestTimeoutMs } from '../../config.js';
import type { Degraded } from '../../metrics.js';
import type { MemberParts } from '../parts.js';
import type { HandOver, Voter } from './decide.js';
import { canWin, decideHandOver, MARGIN_MS, VOTE_TIMEOUTS } from './decide.js';
import { findSuspects, linksAmong } from './degraded.js';
import { Findings } from './findings.js';
import { HandOverCooldown } from './hand-over-cooldown.js';
import { LagWatch } from './lag-watch.js';
import type { LinkSurveyParts } from './link-survey.js';
import { measureLinks, surveyLinks } from './link-survey.js';
import { LinkWatch, otherVoters } from './link-watch.js';
import type { Successors } from './successors.js';

/** The length of a survey, unless two election timeouts are longer, ms. */
const SURVEY_MS = 3000;
/** The leader hands over once this many more surveys have spoken for it than against it. */
const EVIDENCE_NEEDED = 3;
/** While links are slow, the pause between surveys grows. */
const PAUSE_MS = { first: 500, longest: 30_000 };
/** A hand-over may take one election timeout each for its announcement, the transfer and the election. */
const HAND_OVER_TIMEOUTS = 3;
/** This is more than a jumbo frame. */
const ECHO_BYTES = 9500;

const NOT_OUR_LEADER = { code: 'ERR_BAD_REQUEST', message: 'only the leader may send this request' };

export interface PlacementParts extends LinkSurveyParts, Pick<MemberParts, 'config' | 'membership' | 'lessor'> {
  readonly successors: Successors;
  readonly wake: () => void;
}

type Handlers = Pick<
  RequestHandlers,
  'probe' | 'echo' | 'links-changed' | 'measure-links' | 'hand-over' | 'chosen-leader'
>;

/** Surveys the links when one has changed, and hands leadership over to a member that can clearly serve better (DESIGN.md). */
export class Placement {
  readonly watch: LinkWatch;
  readonly #parts: PlacementParts;
  readonly #log: Logger;
  readonly #findings: Findings;
  readonly #lagWatch: LagWatch;
  readonly #cooldown = new HandOverCooldown();
  /** The last term in which this member has known a leader. */
  #term = 0;
  /** The term for which the operator has chosen this member. */
  #chosenTerm = 0;
  #surveyAt = Number.POSITIVE_INFINITY;
  #pauseMs = PAUSE_MS.first;
  #isSurveying = false;
  #evidence = 0;

  constructor(parts: PlacementParts) {
    this.#parts = parts;
    this.#log = parts.env.log.with({ caller: 'store/server/replication/placement/placement.ts' });
    this.#findings = new Findings(this.#log, parts.membership);
    this.#lagWatch = new LagWatch(parts);
    this.watch = new LinkWatch(parts);
  }

  readonly handlers: Handlers = {
    probe: (_request, reply) => reply(null, this.#parts.env.clock.busy?.() ?? 0),
    echo: ({ padding }, reply) => reply(null, padding),
    'links-changed': (_request, reply, from) => {
      if (otherVoters(this.#parts).includes(from)) this.#surveySoon();
      reply(null, null);
    },
    'measure-links': ({ forMs }, reply, from) => {
      if (!this.#isOurLeader(from)) return reply(NOT_OUR_LEADER, null);
      runTask(measureLinks(this.#parts, this.watch, forMs), (err, report) =>
        err === null ? reply(null, report) : this.#parts.env.fatal(err),
      );
    },
    'hand-over': ({ restMs: cooldownMs }, reply, from) => {
      if (!this.#isOurLeader(from)) return reply(NOT_OUR_LEADER, null);
      this.#cooldown.start(this.#parts.env.clock.now(), cooldownMs);
      reply(null, null);
    },
    'chosen-leader': ({ term }, reply, from) => {
      if (otherVoters(this.#parts).includes(from)) this.#chosenTerm = term;
      reply(null, null);
    },
  };

  get degraded(): readonly Degraded[] {
    return this.#parts.raft.isLeader ? this.#findings.named : [];
  }

  /** Whether a hand-over for speed was just announced. Calls that require a leader must not fail during its election. */
  get isHandingOver(): boolean {
    const { env, config } = this.#parts;
    return env.clock.now() < this.#cooldown.startedAt + HAND_OVER_TIMEOUTS * config.electionMs;
  }

  /** Leader: notes that the operator has chosen a leader, which may be this member. The choice holds for that leader's term. */
  chosen(id: bigint): void {
    const { raft, hub, config } = this.#parts;
    if (id === raft.id) this.#chosenTerm = raft.term;
    else hub.request(id, 'chosen-leader', { term: raft.term + 1 }, config.electionMs, () => {});
  }

  tick(now: number): void {
    const { env, raft, hub, config } = this.#parts;
    if (raft.leader === 0n || raft.isLearner) return;
    if (raft.term !== this.#term) this.#beginTerm(now);
    if (this.watch.tick(now)) {
      if (raft.isLeader) this.#surveySoon();
      else hub.request(raft.leader, 'links-changed', {}, config.electionMs, () => {});
    }
    if (raft.isLeader && this.#lagWatch.tick(now)) this.#findings.setLagging(this.#lagWatch.lagging);
    if (now < this.#surveyAt || this.#isSurveying || !raft.isLeader) return;
    this.#surveyAt = Number.POSITIVE_INFINITY;
    this.#isSurveying = true;
    runTask(this.#survey(), (err) => {
      this.#isSurveying = false;
      if (err !== null) env.fatal(err);
    });
  }

  /** Leader: makes a short survey, and returns the voters that could win an election now. */
  *findWinners(forMs: number, limitMs: number): Task<bigint[]> {
    const { raft, successors } = this.#parts;
    const election = { caughtUpIndex: raft.lastIndex, limitMs };
    const { voters } = successors.facts(yield* surveyLinks(this.#parts, this.watch, forMs));
    return voters.filter((voter) => canWin(voter, voters, election)).map(({ id }) => id);
  }

  #isOurLeader(id: bigint): boolean {
    return id !== 0n && id === this.#parts.raft.leader;
  }

  #beginTerm(now: number): void {
    this.#term = this.#parts.raft.term;
    this.#evidence = 0;
    this.#findings.clear();
    this.#lagWatch.reset();
    this.watch.reset(now);
  }

  #surveySoon(): void {
    this.#surveyAt = 0;
    this.#pauseMs = PAUSE_MS.first;
  }

  *#survey(): Task<void> {
    const { env, raft, config, successors } = this.#parts;
    // Two voters share their only link, so there is nothing to compare.
    if (raft.confState.voters.length < 3) return this.#findings.clear();
    const { term, commitIndex } = raft;
    const { electionMs } = config;
    const reports = yield* surveyLinks(this.#parts, this.watch, Math.max(SURVEY_MS, 2 * electionMs));
    if (!raft.isLeader || raft.term !== term) return;
    successors.surveyed(reports);
    const facts = successors.facts();
    this.#noteLinks(facts.voters);
    const conditions = { caughtUpIndex: commitIndex, limitMs: VOTE_TIMEOUTS * electionMs, reliableMs: electionMs / 4 };
    const handOver = this.#mayHandOver(term) ? decideHandOver(facts, conditions) : null;
    if (env.clock.now() < this.#cooldown.endsAt) {
      if (handOver !== null) this.#surveyAt = Math.min(this.#surveyAt, this.#cooldown.endsAt);
      return;
    }
    this.#evidence = handOver === null ? Math.max(0, this.#evidence - 1) : this.#evidence + 1;
    if (handOver !== null && this.#evidence >= EVIDENCE_NEEDED) yield* this.#handOver(handOver, term);
    else if (this.#evidence > 0) this.#surveySoon();
  }

  /** Reports what is degraded. Plans another survey unless all links are fast, since the watch does not notice that a link recovers. */
  #noteLinks(voters: readonly Voter[]): void {
    this.#findings.surveyed(findSuspects(voters));
    if (this.#findings.isChanging) return this.#surveySoon();
    const links = linksAmong(voters);
    const areFast = (bound: keyof RoundTrip): boolean =>
      links.every(({ roundTrip }) => roundTrip !== null && roundTrip[bound] <= MARGIN_MS);
    if (areFast('highMs')) return;
    // If load explains all delays, add little to it. But keep looking, since the load may hide a fault.
    if (areFast('lowMs')) this.#pauseMs = PAUSE_MS.longest;
    this.#surveyAt = Math.min(this.#surveyAt, this.#parts.env.clock.now() + this.#pauseMs);
    this.#pauseMs = Math.min(4 * this.#pauseMs, PAUSE_MS.longest);
  }

  #mayHandOver(term: number): boolean {
    const { raft, config } = this.#parts;
    if (config.autoMoveLeader === false || this.#chosenTerm === term) return false;
    return raft.isLeader && raft.term === term && raft.status().leadTransferee === 0n;
  }

  *#handOver({ to, reason, leaderCost, successorCost }: HandOver, term: number): Task<void> {
    const { env, raft, lessor, wake } = this.#parts;
    const passesLargePackets = yield* this.#passesLargePackets(to);
    const cooldownMs = this.#cooldown.nextMs(env.clock.now(), 1000 * lessor.longestTtl());
    // The cooldown follows a failed attempt too, since that blocks proposals for an election timeout.
    this.#cooldown.start(env.clock.now(), cooldownMs);
    this.#evidence = 0;
    if (!passesLargePackets) {
      return this.#log.warn('keeping leadership, because large packets do not reach the successor; check its MTU', {
        'transferee-member-id': hex(to),
      });
    }
    yield* this.#announce(cooldownMs);
    if (!this.#mayHandOver(term)) return;
    this.#log.warn(`handing leadership over to a member that ${reason}`, {
      'transferee-member-id': hex(to),
      'quorum-round-trip-ms': Math.round(leaderCost.highMs),
      'transferee-quorum-round-trip-ms': Math.round(successorCost.highMs),
      'unreachable-member-ids': leaderCost.unreached.map(({ id }) => hex(id)),
      'next-hand-over-after-ms': cooldownMs,
    });
    raft.transferLeadership(to);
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
}
