import { inLog } from './disks.js';
import type { FaultSpec } from './kinds.js';

const NOBODY = { ok: () => {}, fail: () => {} };

/**
 * Partitions a member until it needs a snapshot, and slows its disk while it installs it. Meanwhile the leader may have
 * a newer snapshot for it, and a client may request a defragmentation.
 */
export const lateSnapshot: FaultSpec = {
  name: 'late-snapshot',
  victims: 'all',
  durations: [700, 1500, 3000],
  act(scene, { n, forMs }, nodes, rng) {
    const leader = scene.cluster.leader();
    const victim = nodes.find((node) => node !== leader);
    if (victim === undefined) return;
    const stallMs = 200 + (n % 8) * 300;
    scene.cut(scene.pairs([victim], scene.others([victim])), forMs);
    // Late answers to heartbeats let the leader go on sending while the member installs and says nothing.
    if (leader !== null && n & 8) {
      scene.cluster.net.clog(victim.name, leader.name, 400_000);
      scene.later(forMs + 3000, () => scene.cluster.net.unclog(victim.name, leader.name));
    }
    victim.whenBusy(() => {
      victim.disk.inject({ kind: 'stall', path: inLog, us: stallMs * 1000 });
      for (const withinMs of [2, 10, 10, 100, stallMs]) {
        scene.later(rng.below(withinMs * 1000) / 1000, () => victim.enter((member) => member.defragment(NOBODY)));
      }
    });
  },
};
