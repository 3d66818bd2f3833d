import type { MemberParts } from './parts.js';

const POLL_MS = 10;

/** Transfers leadership to `target`; calls back once this member has lost it, after `timeoutMs` at the latest. */
export function handOver(
  parts: Pick<MemberParts, 'raft' | 'env'>,
  target: bigint,
  timeoutMs: number,
  cb: () => void,
): void {
  const { raft, env } = parts;
  if (!raft.isLeader || target === 0n || raft.transferLeadership(target) !== 'started') return cb();
  const until = env.clock.now() + timeoutMs;
  const poll = (): void => {
    if (!raft.isLeader || env.clock.now() >= until) return cb();
    env.timers.set(POLL_MS, poll);
  };
  poll();
}
