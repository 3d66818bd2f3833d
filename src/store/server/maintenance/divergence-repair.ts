import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import type { MemberConfig } from '../config.js';
import { noteDamage } from '../data-dir/damage.js';
import { memberFolder } from '../data-dir/paths.js';
import { handOver } from '../replication/hand-over.js';
import type { MemberParts } from '../replication/parts.js';
import type { Successors } from '../replication/placement/successors.js';

const HOUR_MS = 3_600_000;
const PREFIX = 'diverged: ';

/** Ends a member whose state differs from the majority's; its next start sets that state aside. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';
  readonly code = 'ERR_DIVERGED';
}

/**
 * Whether this member's state may be rebuilt. Not with --on-disk-damage=stop, and not twice within an hour: the cause would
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

/**
 * Transfers leadership to a member with a sound state, notes this store as damaged, and ends the process: the next start
 * sets the store aside and rebuilds it (start/decide.ts). The caller must refuse requests from now on.
 * @param sound members of the majority
 */
export function stopDiverged(
  parts: Pick<MemberParts, 'env' | 'config' | 'hub' | 'raft'> & { readonly successors: Successors },
  index: number,
  sound: readonly bigint[],
): void {
  const { env, config, successors } = parts;
  const others = sound.map(hex).join(' ');
  const reason = `${PREFIX}at entry ${index} the state differs from that of members ${others}`;
  const successor = successors.ranked().find((id) => sound.includes(id));
  handOver(parts, successor, config.electionMs, () => {
    noteDamage(env.disk, config.dataDir, 'store', reason);
    env.fatal(new DivergedError(reason));
  });
}
