import type { Task } from '../../../../base/util/time/task.js';
import { begin, runTask } from '../../../../base/util/time/task.js';
import type { LinkReport } from '../../../peer/index.js';
import { isLinkReport } from '../../../peer/index.js';
import type { MemberParts } from '../parts.js';
import type { Facts, Fitness } from './decide.js';
import type { LinkWatch } from './link-watch.js';
import { otherVoters } from './link-watch.js';
import type { Probed } from './probe.js';
import { probeLink } from './probe.js';

export interface LinkSurveyParts extends Pick<MemberParts, 'env' | 'raft' | 'hub'> {
  readonly linkWatch: LinkWatch;
  readonly mayLead: () => boolean;
  readonly syncs: { readonly expectedMs: number };
}

/** A voter that has not responded is missing. */
export type Responses = Map<bigint, LinkReport | 'etcd'>;

/** Leader: has all voters measure their links at the same time, and collects their reports. With a `forMs` of 0 they report only their fitness. */
export function* surveyLinks(parts: LinkSurveyParts, forMs: number, timeoutMs = 2 * forMs): Task<Responses> {
  const responses: Responses = new Map();
  const requests = otherVoters(parts).map((id) =>
    begin((done) =>
      parts.hub.request(id, 'measure-links', { forMs }, timeoutMs, (err, body) => {
        if (isLinkReport(body)) responses.set(id, body);
        else if (err?.code === 'ERR_UNKNOWN_REQUEST') responses.set(id, 'etcd');
        done(null);
      }),
    ),
  );
  responses.set(parts.raft.id, yield* measureLinks(parts, forMs));
  for (const request of requests) yield* request;
  return responses;
}

/** Reads the responses and raft's progress into facts. There are no voters unless this member leads. @param links an earlier survey */
export function factsOf({ raft, hub }: LinkSurveyParts, responses: Responses, links = responses): Facts {
  const progress = raft.status().progress.filter(({ isLearner }) => !isLearner);
  const voters = progress.map(({ id, match }) => {
    const connectedSince = hub.activeSince(id);
    const fitness = id === raft.id || connectedSince >= 0 ? fitnessOf(responses.get(id)) : 'silent';
    const report = links.get(id);
    return { id, match, connectedSince, fitness, report: typeof report === 'object' ? report : null };
  });
  return { leader: raft.id, voters };
}

function fitnessOf(response: LinkReport | 'etcd' | undefined): Fitness {
  if (typeof response !== 'object') return response ?? 'silent';
  return response.mayLead && Number.isFinite(response.voteMs) ? 'fit' : 'unfit';
}

/** Probes the links to all other voters, and makes this member's report. */
export function* measureLinks(parts: LinkSurveyParts, forMs: number): Task<LinkReport> {
  const { linkWatch: watch } = parts;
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
