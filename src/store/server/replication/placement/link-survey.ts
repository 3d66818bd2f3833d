import type { Task } from '../../../../base/util/time/task.js';
import { begin, runTask } from '../../../../base/util/time/task.js';
import type { LinkReport } from '../../../peer/index.js';
import { isLinkReport } from '../../../peer/index.js';
import type { MemberParts } from '../parts.js';
import type { LinkWatch } from './link-watch.js';
import { otherVoters } from './link-watch.js';
import type { Probed } from './probe.js';
import { probeLink } from './probe.js';

export interface LinkSurveyParts extends Pick<MemberParts, 'env' | 'raft' | 'hub'> {
  readonly mayLead: () => boolean;
  readonly syncs: { readonly expectedMs: number };
}

/** Leader: has all voters measure their links at the same time, and collects their reports. */
export function* surveyLinks(parts: LinkSurveyParts, watch: LinkWatch, forMs: number): Task<Map<bigint, LinkReport>> {
  const { raft, hub } = parts;
  const requests = otherVoters(parts).map((id) => ({
    id,
    response: begin<unknown>((done) =>
      hub.request(id, 'measure-links', { forMs }, 2 * forMs, (_err, body) => done(null, body)),
    ),
  }));
  const reports = new Map([[raft.id, yield* measureLinks(parts, watch, forMs)]]);
  for (const { id, response } of requests) {
    const report = yield* response;
    if (isLinkReport(report)) reports.set(id, report);
  }
  return reports;
}

/** Probes the links to all other voters, and makes this member's report. */
export function* measureLinks(parts: LinkSurveyParts, watch: LinkWatch, forMs: number): Task<LinkReport> {
  const probes = otherVoters(parts).map((id) => ({
    id,
    result: begin<Probed | null>((done) => runTask<Probed | null>(probeLink(parts, id, forMs), done)),
  }));
  const links = [];
  for (const { id, result } of probes) {
    const roundTrip = yield* result;
    if (roundTrip !== null) links.push({ id: String(id), ...roundTrip, baselineMs: watch.baselineMs(id) });
  }
  const voteMs = parts.raft.lostEntries.withholdsVote ? Number.POSITIVE_INFINITY : parts.syncs.expectedMs;
  return { mayLead: parts.mayLead(), sendsBulk: watch.carriesBulk, voteMs, links };
}
