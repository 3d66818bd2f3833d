import type { Core } from './core.js';
import { name } from './core.js';
import type { ConfChange } from './entry.js';
import { afterMatch, startLeaving } from './leader.js';
import { confirmReads } from './read-index.js';
import type { ConfState } from './types.js';
import { NONE, Role } from './types.js';

/** Puts a committed change into effect. With one change at a time, majorities of consecutive configurations overlap. */
export function applyConfChange(r: Core, cc: ConfChange): ConfState {
  if (cc.nodeId !== NONE) {
    const added = r.tracker.apply(cc);
    if (added !== null) {
      added.reset(r.log.lastIndex + 1);
      // The new member has had no time to respond, so the next quorum check counts it as active.
      added.recentActive = true;
    }
    afterConfChange(r);
  }
  const conf = r.tracker.confState();
  r.trace?.(`has voters ${conf.voters.map(name).join(' ')}, learners ${conf.learners.map(name).join(' ') || '-'}`);
  return conf;
}

function afterConfChange(r: Core): void {
  if (r.role !== Role.Leader) {
    if (r.role !== Role.Follower && !r.tracker.isVoter(r.id)) r.becomeFollower(r.term, NONE);
    return;
  }
  if (r.leadTransferee !== NONE && !r.tracker.isVoter(r.leadTransferee)) r.leadTransferee = NONE;
  // Recheck commits and reads: entries may already be on a majority of the new, smaller configuration.
  r.mustReplicate = true;
  afterMatch(r);
  confirmReads(r);
  if (r.tracker.isVoter(r.id)) r.leavingIndex = 0;
  else startLeaving(r);
}
