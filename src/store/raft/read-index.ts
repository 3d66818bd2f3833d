import type { Core } from './core.js';
import { name } from './core.js';
import { MessageKind } from './message.js';
import { sendHeartbeat } from './replication.js';
import type { NodeId } from './types.js';

/** Leader: queues a local read or a follower's read (thesis 6.4). @returns false if too many reads are waiting */
export function leadRead(r: Core, ctx: number, from: NodeId): boolean {
  if (!r.hasCommittedInTerm) {
    // Earlier leaders may have committed more than we know yet, so the read has to wait.
    r.trace?.(`postpones read ${ctx} of ${name(from)}: nothing of term ${r.term} is committed`);
    return r.reads.postpone(ctx, from);
  }
  if (!r.reads.add(ctx, from, r.log.committed)) return false;
  if (r.reads.needsRound) r.mustReplicate = true;
  return true;
}

/** Leader: starts the postponed reads once an entry of our term is committed. */
export function leadPostponedReads(r: Core): void {
  if (!r.reads.hasPostponed || !r.hasCommittedInTerm) return;
  for (const { ctx, from } of r.reads.takePostponed()) leadRead(r, ctx, from);
}

/** Leader: sends one round of heartbeats for all reads of this turn. */
export function flushReads(r: Core): void {
  if (!r.reads.needsRound) return;
  r.reads.round++;
  const self = r.tracker.get(r.id);
  if (self !== undefined) self.readRound = r.reads.round;
  for (const p of r.tracker.peers) if (p.id !== r.id && !p.isLearner) sendHeartbeat(r, p, r.reads.round);
  confirmReads(r);
}

/** Leader: responds to the reads that a majority has confirmed. */
export function confirmReads(r: Core): void {
  if (!r.reads.hasPending) return;
  const round = r.tracker.quorumReadRound();
  if (round === 0) return;
  for (const read of r.reads.takeConfirmed(round)) respond(r, read.ctx, read.from, read.index);
}

function respond(r: Core, ctx: number, from: NodeId, index: number): void {
  if (from === r.id) {
    r.readStates.push({ ctx, index });
    return;
  }
  const m = r.message(MessageKind.ReadIndexResp, from);
  m.index = index;
  m.readId = ctx;
  r.send(m);
}
