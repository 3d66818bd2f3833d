import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import type { MemberConfig } from '../config.js';
import { memberFolder } from '../data-dir/paths.js';
import { handOver } from '../replication/hand-over.js';
import type { MemberParts } from '../replication/parts.js';

const HOUR_MS = 3_600_000;
const PREFIX = 'diverged: ';

/** Ends a member whose state differs from the majority's; its next start sets that state aside. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';
  readonly code = 'ERR_DIVERGED';
}

/**
 * Whether this member may stop by itself to be rebuilt. Not with --on-disk-damage=stop, and not twice within an hour: the cause would
 * still be there.
 */
export function mayRebuild(env: Pick<Env, 'disk' | 'clock'>, config: MemberConfig): boolean {
  if (config.onDiskDamage === 'stop') return false;
  return Math.abs(env.clock.wall() - lastRebuilt(env.disk, config.dataDir)) > HOUR_MS;
}

/** Last time a diverged state was set aside here, ms on the wall clock; -Infinity if never. */
function lastRebuilt(disk: Disk, dataDir: string): number {
  let last = Number.NEGATIVE_INFINITY;
  const member = memberFolder(dataDir);
  for (const name of disk.list(member)) {
    if (!name.startsWith('damaged-')) continue;
    const path = `${member}/${name}/REASON`;
    const size = disk.size(path);
    if (size < 0) continue;
    try {
      const { reason, 'wall-ms': at } = JSON.parse(disk.read(path, 0, size).toString()) as Record<string, unknown>;
      if (typeof reason === 'string' && reason.startsWith(PREFIX) && typeof at === 'number') last = Math.max(last, at);
    } catch {
      // A crash may have cut the REASON short.
    }
  }
  return last;
}

export function divergedReason(index: number, sound: readonly bigint[]): string {
  return `${PREFIX}at entry ${index} the state differs from that of members ${sound.map(hex).join(' ')}`;
}

/** Transfers leadership and ends the process. The next start sets the store aside and rebuilds it (start/decide.ts). */
export function stopDiverged(
  parts: Pick<MemberParts, 'env' | 'config' | 'hub' | 'raft'>,
  successor: bigint | undefined,
  reason: string,
): void {
  handOver(parts, successor, parts.config.electionMs, () => parts.env.fatal(new DivergedError(reason)));
}
