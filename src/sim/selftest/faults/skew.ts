import { AlarmAction, AlarmType } from '../../../base/wire/index.js';
import { noteDamage } from '../../../store/server/data-dir/damage.js';
import { readNote } from '../../../store/server/data-dir/markers.js';
import { memberFolder } from '../../../store/server/data-dir/paths.js';
import { Bucket } from '../../../store/storage/backend/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import { hasSkew, SKEW } from './skew-row.js';

/**
 * Makes a member diverge: it applies an entry with an additional row, which no response shows. Its state hash must
 * reveal that; then the member stops, hands over leadership and is rebuilt.
 */
export const skew: FaultSpec = {
  name: 'skew',
  victims: 'one',
  durations: [0],
  act(scene, _event, [node]) {
    const { member } = node;
    if (member === null || !node.ready || node.rotten || !scene.mayDamage(node)) return;
    node.rotten = true;
    scene.cluster.skewedMember = member;
    const { backend, applier } = member.inside;
    const apply = applier.apply.bind(applier);
    applier.apply = (entries) => {
      applier.apply = apply;
      backend.put(Bucket.meta, SKEW, SKEW);
      return apply(entries);
    };
  },
};

/**
 * Returns a problem while the members' states differ by that row, or while an alarm from that time is active; else
 * null.
 */
export function skewed({ nodes, skewed: ever }: SimCluster): string | null {
  if (!ever) return null;
  const up = nodes.filter((node) => node.ready && !node.leaving);
  const some = up.filter(hasSkew);
  const none = up.filter((node) => !hasSkew(node));
  const alarm = disarm(up);
  if (alarm !== null || some.length === 0 || none.length === 0) return alarm;
  return `the states of ${some.map((node) => node.name).join(' ')} differ, and nobody has done anything about it`;
}

/** Disarms the CORRUPT alarm of that time, which blocks everything else. So an operator accepts the state of the majority. */
function disarm(nodes: readonly SimNode[]): string | null {
  const [node] = nodes;
  const found = node?.member?.alarms().find(({ alarm }) => alarm === AlarmType.CORRUPT);
  if (node === undefined || found === undefined) return null;
  const req = { ...found, action: AlarmAction.DEACTIVATE };
  node.enter((member) => member.alarm(req, AS_ROOT, { ok: () => {}, fail: () => {} }));
  return 'CORRUPT is raised';
}

/**
 * Empties a member that cannot repair itself, as an operator would. That happens if the diverged state has reached the majority before it
 * was detected: the others then rebuild theirs from their logs, and differ again.
 */
export function emptyIfStuck(node: SimNode): void {
  if (!node.member?.isDiverged) return;
  const { disk, config } = node;
  const { dataDir } = config;
  const tried = disk.list(memberFolder(dataDir)).some((name) => name.startsWith('damaged-'));
  if (!tried || !readNote(disk, dataDir, 'state.diverged')) return;
  node.rotten = true;
  node.crash('process');
  for (const part of ['store', 'log'] as const) noteDamage(disk, dataDir, part, 'an operator wants it empty');
  node.start();
}
