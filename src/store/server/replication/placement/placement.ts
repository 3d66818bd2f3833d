import type { Task } from '../../../../base/util/time/task.js';
import { runTask } from '../../../../base/util/time/task.js';
import type { RequestHandlers, RoundTrip } from '../../../peer/index.js';
import type { Degraded } from '../../metrics.js';
import type { MemberParts } from '../parts.js';
import type { Voter } from './decide.js';
import { MARGIN_MS } from './decide.js';
import { findSuspects, linksAmong } from './degraded.js';
import { Findings } from './findings.js';
import { LagWatch } from './lag-watch.js';
import type { LinkSurveyParts } from './link-survey.js';
import { factsOf, measureLinks, surveyLinks } from './link-survey.js';
import { otherVoters } from './link-watch.js';
import type { Transfers } from './transfers.js';
import { NOT_OUR_LEADER } from './transfers.js';

/** The length of a survey, unless two election timeouts are longer, ms. */
const SURVEY_MS = 3000;
/** The leader hands over once this many more surveys have spoken for it than against it. */
const EVIDENCE_NEEDED = 3;
/** While links are slow, the pause between surveys grows. */
const PAUSE_MS = { first: 500, longest: 30_000 };

export interface PlacementParts extends LinkSurveyParts, Pick<MemberParts, 'config' | 'membership'> {
  readonly transfers: Transfers;
}

type Handlers = Pick<RequestHandlers, 'probe' | 'echo' | 'links-changed' | 'measure-links'>;

/** Surveys the links when one has changed, and asks for a transfer to a member that can clearly serve better (DESIGN.md). */
export class Placement {
  readonly #parts: PlacementParts;
  readonly #findings: Findings;
  readonly #lagWatch: LagWatch;
  /** The last term in which this member has known a leader. */
  #term = 0;
  #surveyAt = Number.POSITIVE_INFINITY;
  #pauseMs = PAUSE_MS.first;
  #isSurveying = false;
  #evidence = 0;

  constructor(parts: PlacementParts) {
    this.#parts = parts;
    const log = parts.env.log.with({ caller: 'store/server/replication/placement/placement.ts' });
    this.#findings = new Findings(log, parts.membership);
    this.#lagWatch = new LagWatch(parts);
  }

  readonly handlers: Handlers = {
    probe: (_request, reply) => reply(null, this.#parts.env.clock.busy?.() ?? 0),
    echo: ({ padding }, reply) => reply(null, padding),
    'links-changed': (_request, reply, from) => {
      if (otherVoters(this.#parts).includes(from)) this.#surveySoon();
      reply(null, null);
    },
    'measure-links': ({ forMs }, reply, from) => {
      if (from === 0n || from !== this.#parts.raft.leader) return reply(NOT_OUR_LEADER, null);
      runTask(measureLinks(this.#parts, forMs), (err, report) =>
        err === null ? reply(null, report) : this.#parts.env.fatal(err),
      );
    },
  };

  get degraded(): readonly Degraded[] {
    return this.#parts.raft.isLeader ? this.#findings.named : [];
  }

  tick(now: number): void {
    const { env, raft, hub, config, linkWatch } = this.#parts;
    if (raft.leader === 0n || raft.isLearner) return;
    if (raft.term !== this.#term) this.#beginTerm(now);
    if (linkWatch.tick(now)) {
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

  #beginTerm(now: number): void {
    this.#term = this.#parts.raft.term;
    this.#evidence = 0;
    this.#findings.clear();
    this.#lagWatch.reset();
    this.#parts.linkWatch.reset(now);
  }

  #surveySoon(): void {
    this.#surveyAt = 0;
    this.#pauseMs = PAUSE_MS.first;
  }

  *#survey(): Task<void> {
    const { env, raft, config, transfers } = this.#parts;
    // Two voters share their only link, so there is nothing to compare.
    if (raft.confState.voters.length < 3) return this.#findings.clear();
    const { term, commitIndex } = raft;
    const responses = yield* surveyLinks(this.#parts, Math.max(SURVEY_MS, 2 * config.electionMs));
    if (!raft.isLeader || raft.term !== term) return;
    transfers.surveyed(responses);
    const facts = factsOf(this.#parts, responses);
    this.#noteLinks(facts.voters);
    const better = transfers.findBetter(facts, commitIndex);
    if (env.clock.now() < transfers.pauseEndsAt) {
      if (better !== null) this.#surveyAt = Math.min(this.#surveyAt, transfers.pauseEndsAt);
      return;
    }
    this.#evidence = better === null ? Math.max(0, this.#evidence - 1) : this.#evidence + 1;
    if (better !== null && this.#evidence >= EVIDENCE_NEEDED) {
      this.#evidence = 0;
      yield* transfers.forLinks(better);
    } else if (this.#evidence > 0) this.#surveySoon();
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
}
