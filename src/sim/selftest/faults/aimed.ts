import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import type { RaftEvent } from './raft-events.js';
import { RAFT_EVENTS } from './raft-events.js';
import type { FaultScene } from './scene.js';

type Effect = (scene: FaultScene, node: SimNode, forMs: number) => void;

/** A crash here is a power cut that keeps nothing unsynced. */
const EFFECTS = {
  crash(scene, node, forMs) {
    node.crash('none');
    scene.restart(node, forMs);
  },
  'crash-all'(scene, node, forMs) {
    for (const victim of scene.cluster.nodes) victim.crash('none');
    // The others may elect a leader before the member of the event is back.
    for (const victim of scene.cluster.nodes) scene.restart(victim, victim === node ? forMs : 0);
  },
  isolate(scene, node, forMs) {
    scene.cut(scene.pairs([node], scene.others([node])), forMs);
  },
  pause(scene, node, forMs) {
    node.pause();
    scene.later(forMs, () => node.resume());
  },
} satisfies Record<string, Effect>;

/** The member's last messages are lost after a short delay, and arrive after a long one. */
const DELAYS_MS = [0, 0, 0, 1, 5];

function aimed(effectName: string, effect: Effect, event: RaftEvent): FaultSpec {
  const name = `${effectName}-after-${event}`;
  return {
    name,
    victims: 'all',
    durations: effectName.startsWith('crash') ? [1, 10, 300, 2500] : [300, 1500, 2500, 4000],
    act(scene, { forMs }, _nodes, rng) {
      const leader = scene.cluster.leader();
      // A healthy cluster holds no election.
      if (leader !== null && (event === 'vote' || event === 'election')) EFFECTS.crash(scene, leader, 100);
      scene.aim(event, event === 'election' ? 0 : rng.below(3), (node) =>
        scene.later(rng.pick(DELAYS_MS), () => {
          scene.note(`${name} hits ${node.name}`);
          scene.cluster.onFault?.(effectName, [node.name], forMs);
          effect(scene, node, forMs);
        }),
      );
    },
  };
}

/** Faults that wait for an event, and hit the member at which it happens. */
export const AIMED_FAULTS: readonly FaultSpec[] = Object.entries(EFFECTS).flatMap(([name, effect]) =>
  RAFT_EVENTS.map((event) => aimed(name, effect, event)),
);

export const AIMED_KINDS = AIMED_FAULTS.map(({ name }) => name);
