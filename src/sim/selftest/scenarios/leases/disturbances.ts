/** Troubles that recur and move between the members. They leave a quorum, and change the leader only by transfers. */
import type { Rng } from '../../../../base/util/rng.js';
import { AS_ROOT } from '../../../caller.js';
import type { SimNode } from '../../../env/node.js';
import type { FaultScene } from '../../faults/scene.js';

export const STALL_KINDS = ['disk', 'pause', 'restart'] as const;

export interface Stalls {
  readonly kinds: readonly (typeof STALL_KINDS)[number][];
  readonly victims: 'in turns' | 'the leader' | 'any';
  /** The longest time between the end of a stall and the next one, ms. */
  readonly gapMs: number;
}

export const IGNORED = { ok: () => {}, fail: () => {} };

/** Returns the member that leads the newest term. */
export function newestLeader({ cluster }: FaultScene): SimNode | undefined {
  const term = Math.max(...cluster.members().map(({ raftTerm }) => raftTerm));
  return cluster.nodes.find(({ member }) => member?.inside.raft.isLeader === true && member.raftTerm === term);
}

/** Stalls one member at a time, again and again. */
export function stallRepeatedly(scene: FaultScene, rng: Rng, stalls: Stalls, turn = 0): void {
  const { nodes } = scene.cluster;
  const inTurn = nodes[turn % nodes.length] as SimNode;
  const victims = { 'in turns': inTurn, 'the leader': newestLeader(scene) ?? inTurn, any: rng.pick(nodes) };
  const node = victims[stalls.victims];
  const next = (): void =>
    scene.later(rng.between(stalls.gapMs / 2, stalls.gapMs), () => stallRepeatedly(scene, rng, stalls, turn + 1));
  const stall = (ms: number, end: () => void): void =>
    scene.later(ms, () => {
      end();
      next();
    });
  const kind = rng.pick(stalls.kinds);
  scene.note(`${kind} ${node.name}`);
  switch (kind) {
    case 'disk':
      node.hangDisk();
      return stall(rng.pick([300, 850, 850, 1600]), () => node.releaseDisk());
    case 'pause':
      node.pause();
      return stall(rng.pick([100, 400, 650]), () => node.resume());
    case 'restart':
      return restart(scene, node, next);
  }
}

function restart(scene: FaultScene, node: SimNode, then: () => void): void {
  node.terminate();
  scene.when(
    () => !node.up,
    () => {
      node.start();
      scene.when(() => node.ready, then);
    },
  );
}

/** Calls MoveLeader again and again, at intervals of up to `everyMs`, and does not wait for its responses. */
export function moveLeaderRepeatedly(scene: FaultScene, rng: Rng, everyMs: number): void {
  scene.later(rng.between(everyMs / 2, everyMs), () => moveLeaderRepeatedly(scene, rng, everyMs));
  const leader = newestLeader(scene);
  const target = rng.pick(scene.others(leader === undefined ? [] : [leader]));
  if (leader?.ready !== true || !target.ready || target.member === null) return;
  const { memberId } = target.member;
  leader.enter((member) => member.moveLeader(memberId, AS_ROOT, IGNORED));
}
