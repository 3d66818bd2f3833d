import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import { isNeeded, isPodNeeded } from './decide.js';
import type { Inspector } from './inspector.js';

/** Longest time for which a member votes after it was told to stop, ms. A ConfigMap can take two minutes to reach a pod. */
const VOTING_MS = 180_000;
const POLL_MS = 250;

export interface DepartureParts extends MemberParts {
  readonly log: Logger;
  readonly transfers: Transfers;
  readonly inspector: Inspector;
  readonly removal: { readonly isKnown: boolean; readonly isOver: boolean };
}

/** Tells the peers that this member is stopping, and calls back once they can do without it. */
export function depart(parts: DepartureParts, cb: () => void): void {
  if (!parts.config.membersFile) return cb();
  runTask(keepVoting(parts), (err) => (err === null ? cb() : parts.env.fatal(err)));
}

function* keepVoting(parts: DepartureParts): Task<void> {
  const { env, log, config, hub, inspector, removal, transfers } = parts;
  // A pod that has never served may have wrong settings, and should make way for its replacement.
  const isPod = config.statefulSet && inspector.state === 'serving';
  const known = inspector.facts().members.flatMap(({ id }) => hub.incarnationsOf(id));
  // Set this before asking the peers. If two members stop together, at least one of them then learns of the other.
  inspector.isStopping = true;
  const since = env.clock.now();
  for (let polls = 0; env.clock.now() < since + VOTING_MS; polls++) {
    const facts = yield* inspector.ask();
    const restarted = facts.members.filter(({ id }) => hub.incarnationsOf(id).some((one) => !known.includes(one)));
    const mustStay = isPod ? isPodNeeded(facts, restarted, env.clock.now() - since) : isNeeded(facts);
    // If this member was removed, wait for `Removal` to end it. That must happen while the data directory is still locked.
    if (removal.isKnown ? removal.isOver : !mustStay) return;
    if (polls === 1 && !removal.isKnown) {
      const wayOut = `it stops once it is removed from --members-file, or the other members are back${isPod ? '' : ' or stop too'}`;
      log.warn(`this member goes on voting, since the quorum needs it; ${wayOut}`, { 'timeout-ms': VOTING_MS });
    }
    transfers.request('departure');
    yield* wait((done) => env.timers.set(POLL_MS, () => done(null)));
  }
  log.warn('this member stops although the quorum needs it; start it again to bring the quorum back');
}
