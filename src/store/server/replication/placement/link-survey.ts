import type { Task } from '../../../../base/util/task.js';
import { begin, runTask } from '../../../../base/util/task.js';
import type { LinkReport, RoundTrip } from '../../../peer/index.js';
import { isLinkReport } from '../../../peer/index.js';
import { ProgressState } from '../../../raft/index.js';
import type { MemberParts } from '../parts.js';
import { probeLink } from './probe.js';

/** A member that sends more than this to its peers may fill a link of 10 Mbit/s. */
export const BULK_BYTES_PER_MS = 800;

export interface LinkSurveyParts extends Pick<MemberParts, 'env' | 'raft' | 'hub'> {
  readonly mayLead: () => boolean;
}

export function otherVoters({ raft }: Pick<MemberParts, 'raft'>): bigint[] {
  return raft.confState.voters.filter((id) => id !== raft.id);
}

/** Leader: has all voters measure their links at the same time, and collects their reports. */
export function* surveyLinks(parts: LinkSurveyParts, forMs: number): Task<Map<bigint, LinkReport>> {
  const { raft, hub } = parts;
  const requests = otherVoters(parts).map((id) => ({
    id,
    response: begin<unknown>((done) =>
      hub.request(id, 'measure-links', { forMs }, 2 * forMs, (_err, body) => done(null, body)),
    ),
  }));
  const reports = new Map([[raft.id, yield* measureLinks(parts, forMs)]]);
  for (const { id, response } of requests) {
    const report = yield* response;
    if (isLinkReport(report)) reports.set(id, report);
  }
  return reports;
}

/** Probes the links to all other voters, and makes this member's report. */
export function* measureLinks(parts: LinkSurveyParts, forMs: number): Task<LinkReport> {
  const { raft, hub, mayLead } = parts;
  const sentBytes = (): number => hub.metrics().reduce((sum, peer) => sum + peer.sentBytes, 0);
  const sentBefore = sentBytes();
  const probes = otherVoters(parts).map((id) => ({
    id,
    result: begin<RoundTrip | null>((done) => runTask<RoundTrip | null>(probeLink(parts, id, forMs), done)),
  }));
  const links = [];
  for (const { id, result } of probes) {
    const roundTrip = yield* result;
    if (roundTrip !== null) links.push({ id: String(id), ...roundTrip });
  }
  const sendsSnapshot = raft.status().progress.some(({ state }) => state === ProgressState.Snapshot);
  const sendsBulk = sendsSnapshot || sentBytes() - sentBefore > BULK_BYTES_PER_MS * forMs;
  return { mayLead: mayLead(), sendsBulk, links };
}
