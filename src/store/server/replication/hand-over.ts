import type { MemberParts } from './parts.js';

const POLL_MS = 10;
/** Time for which a former leader stays once it knows its successor, so that proposals on their way to it still arrive. */
const LINGER_MS = 50;

/**
 * Transfers leadership to `target`, and calls back when this member is no longer needed, after `timeoutMs` at the latest. Until then the
 * member votes, and relays to the new leader the proposals that an etcd or an older Keel has forwarded, since those senders never repeat a
 * proposal.
 */
export function handOver(
  parts: Pick<MemberParts, 'raft' | 'env' | 'hub'>,
  target: bigint | undefined,
  timeoutMs: number,
  cb: () => void,
): void {
  const { raft, env, hub } = parts;
  if (!raft.isLeader || target === undefined || raft.transferLeadership(target) !== 'started') return cb();
  let until = env.clock.now() + timeoutMs;
  const poll = (): void => {
    const now = env.clock.now();
    if (!raft.isLeader && raft.leader !== 0n) until = Math.min(until, now + LINGER_MS);
    // The next leader may be stopping too, as when a whole cluster is stopped.
    if (now >= until || hub.activeSince(target) < 0) return cb();
    env.timers.set(POLL_MS, poll);
  };
  poll();
}
