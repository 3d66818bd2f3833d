import { assert } from '../../base/util/assert.js';
import type { Core } from './core.js';
import { name } from './core.js';
import type { Entry } from './entry.js';
import { entryBytes } from './log.js';
import { sessionToEcho } from './lost-entries.js';
import { MessageKind, NO_ENTRIES } from './message.js';
import type { Progress } from './progress.js';
import { ProgressState } from './status.js';
import { NONE } from './types.js';

/** A repeated probe carries its entries only if they total at most this many bytes. */
const SMALL_PROBE_BYTES = 1024;

/** Sends each member the entries from its nextIndex on (paper, Figure 2). It is called once a turn, when the Ready is taken. */
export function flushAppends(r: Core): void {
  r.mustReplicate = false;
  const peers = r.tracker.peers;
  for (let i = 0; i < peers.length; i++) {
    const p = peers[i] as Progress;
    if (p.id === r.id) continue;
    while (maybeSendAppend(r, p)) {
      // Each call sends one append, until the member's window is full or it has all entries.
    }
  }
  r.lazyReplication.isDue = false;
}

/** @returns true if a message was sent */
function maybeSendAppend(r: Core, p: Progress): boolean {
  if (p.isPaused) return false;
  const hasEntries = p.next <= r.log.lastIndex;
  const isLazy = r.lazyReplication.holdsBack(p);
  if (hasEntries && !isLazy) return sendAppend(r, p);
  // A member that is replicated lazily learns the commit index later, and then applies many entries in one turn.
  if (isLazy) return hasEntries && p.isInQuorum && sendAppend(r, p, { commit: p.sentCommit });
  if (p.sentCommit >= r.log.committed) return false;
  // Announce the commit index. Ask for a response only in a probe, or during a change of members or leader: a leader that leaves must learn
  // which members know of the change.
  return sendAppend(r, p, { isOneWay: p.state === ProgressState.Replicate && !r.isChanging });
}

/** Sends one append, or a snapshot if the log no longer has what `p` needs. @returns true if a message was sent */
function sendAppend(
  r: Core,
  p: Progress,
  { withEntries = true, commit = r.log.committed, isOneWay = false } = {},
): boolean {
  const prev = p.next - 1;
  const isOlder = p.next < r.log.firstIndex;
  const prevTerm = isOlder ? (r.config.olderLog?.termAt(p.id, prev) ?? -1) : r.log.term(prev);
  if (prevTerm < 0) return maybeSendSnapshot(r, p);
  const entries = withEntries ? entriesFor(r, p) : NO_ENTRIES;
  if (isOlder && withEntries && entries.length === 0) return false;
  const m = r.message(MessageKind.App, p.id);
  m.index = prev;
  m.logTerm = prevTerm;
  m.commit = commit;
  m.entries = entries;
  m.isOneWay = isOneWay;
  assert(prev === 0 || prevTerm > 0, () => `raft: an append after ${prev} without its term`);
  let bytes = 0;
  for (let i = 0; i < m.entries.length; i++) bytes += entryBytes(m.entries[i] as (typeof m.entries)[number]);
  const last = prev + m.entries.length;
  // The member commits no further than the last entry of this message.
  p.sentCommit = Math.max(p.sentCommit, Math.min(m.commit, last));
  if (withEntries) p.sent(last, bytes);
  p.check();
  r.send(m);
  return true;
}

function entriesFor(r: Core, p: Progress): readonly Entry[] {
  const { log, config } = r;
  if (p.next > log.lastIndex) return NO_ENTRIES;
  if (p.next >= log.firstIndex) return log.slice(p.next, config.maxAppendBytes);
  return r.config.olderLog?.read(p.id, p.next, log.firstIndex - 1, config.maxAppendBytes) ?? NO_ENTRIES;
}

function maybeSendSnapshot(r: Core, p: Progress): boolean {
  // Send no snapshot to an unresponsive member, which would not receive the data.
  if (!p.recentActive) return false;
  const s = r.config.snapshotSource();
  if (s === null) {
    r.trace?.(`has no snapshot ready for ${name(p.id)}`);
    // The member's response to the next heartbeat ends the pause.
    p.paused = true;
    return false;
  }
  if (s.index < r.log.firstIndex - 1) {
    r.trace?.(`has only snapshot ${s.index}, before the first entry ${r.log.firstIndex}`);
    p.paused = true;
    return false;
  }
  assert(s.index <= r.log.committed && s.index > 0, () => `raft: snapshot ${s.index}, commit ${r.log.committed}`);
  r.trace?.(`sends snapshot ${s.term}/${s.index} to ${name(p.id)}, which needs ${p.next}`);
  p.becomeSnapshot(s.index);
  const m = r.message(MessageKind.Snap, p.id);
  m.snapshot = s;
  r.send(m);
  return true;
}

/** Sends an append even without news, in case an earlier append or its response was lost. */
export function resendAppend(r: Core, p: Progress): void {
  if (p.state === ProgressState.Probe && p.paused && !isProbeSmall(r, p)) {
    // Probe without entries. On a slow link the first probe may still be in flight, and a copy per heartbeat would saturate the link.
    sendAppend(r, p, { withEntries: false });
    return;
  }
  p.paused = false;
  const isBehind = p.state === ProgressState.Replicate && p.match < r.log.lastIndex;
  // If the window is full, an empty append finds out whether the messages in it were lost.
  if (p.state === ProgressState.Probe || isBehind) sendAppend(r, p, { withEntries: !p.isPaused });
}

function isProbeSmall(r: Core, p: Progress): boolean {
  if (p.next < r.log.firstIndex) return false;
  let bytes = 0;
  for (let i = p.next; i <= r.log.lastIndex && bytes <= SMALL_PROBE_BYTES; i++) bytes += entryBytes(r.log.at(i));
  return bytes <= SMALL_PROBE_BYTES;
}

/** @param round the round of reads that the response confirms; 0 for none */
export function sendHeartbeat(r: Core, p: Progress, round: number): void {
  const m = r.message(MessageKind.Heartbeat, p.id);
  // Cap the commit index, since the member may have no entries beyond its match index.
  m.commit = Math.min(p.match, r.log.committed);
  m.readRound = round;
  m.session = sessionToEcho(p);
  r.send(m);
}

export function sendTimeoutNow(r: Core, p: Progress): void {
  assert(p.id !== NONE && p.match === r.log.lastIndex, 'raft: leadership is handed to a member that lacks entries');
  r.trace?.(`tells ${name(p.id)} to campaign`);
  const m = r.message(MessageKind.TimeoutNow, p.id);
  m.isWithoutLeaderVote = p.id === r.leadTransferee && r.transfersWithoutOwnVote;
  r.send(m);
}
