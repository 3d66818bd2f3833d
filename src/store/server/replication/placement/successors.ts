import type { LinkReport } from '../../../peer/index.js';
import type { MemberParts } from '../parts.js';
import type { Facts } from './decide.js';
import { rankSuccessors } from './decide.js';

/** The reports of a survey are ignored after this time, ms. */
const REPORTS_VALID_MS = 60_000;

type SuccessorsParts = Pick<MemberParts, 'env' | 'raft' | 'hub'>;

/** Reads what the leader knows of the voters into facts. Every part that hands leadership over asks here for the successor. */
export class Successors {
  readonly #parts: SuccessorsParts;
  #reports: ReadonlyMap<bigint, LinkReport> = new Map();
  #validUntil = 0;

  constructor(parts: SuccessorsParts) {
    this.#parts = parts;
  }

  surveyed(reports: ReadonlyMap<bigint, LinkReport>): void {
    this.#reports = reports;
    this.#validUntil = this.#parts.env.clock.now() + REPORTS_VALID_MS;
  }

  /** @param reports default: those of the last survey, if it is recent */
  facts(reports = this.#parts.env.clock.now() < this.#validUntil ? this.#reports : null): Facts {
    const { raft, hub } = this.#parts;
    const voters = raft
      .status()
      .progress.filter(({ isLearner }) => !isLearner)
      .map(({ id, match }) => ({ id, match, connectedSince: hub.activeSince(id), report: reports?.get(id) ?? null }));
    return { leader: raft.id, voters };
  }

  /** Returns the connected voters, the best successor first. The list is empty unless this member leads. */
  ranked(): bigint[] {
    return rankSuccessors(this.facts()).map(({ id }) => id);
  }
}
