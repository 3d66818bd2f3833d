import type { Raft } from '../../../store/raft/index.js';
import type { SimNode } from '../../env/node.js';
import { copyFiles, filesBelow, writeFiles } from './copies.js';
import { fullDisk } from './disks.js';
import type { FaultSpec } from './kinds.js';
import { LostLog } from './lost-log.js';
import type { FaultScene } from './scene.js';

/** Copies a member's data directory in one moment, as a snapshot of its VM does, and puts the copy back later. */
export const oldCopy: FaultSpec = {
  name: 'old-copy',
  victims: 'one',
  durations: [20, 300, 300, 1500],
  act(scene, { n, forMs }, [node], rng) {
    const copy = (): void => copyAndPutBack(scene, node, forMs);
    switch (n % 4) {
      case 0:
        return copy();
      case 1:
        // Two processes then start from the same files, with the same wall clock.
        copy();
        node.crash('process');
        return node.start();
      case 2:
        // A leader that is cut off appends entries that are never committed.
        scene.keepAway(node, 2 * node.config.electionMs);
        return scene.later(rng.between(50, 500), () => copyAndPutBack(scene, node, 2 * node.config.electionMs + forMs));
      case 3:
        // The second copy is taken during the repair of the first.
        copy();
        return scene.when(() => node.member?.withholdsVote === true, copy);
    }
  },
};

function copyAndPutBack(scene: FaultScene, node: SimNode, afterMs: number): void {
  if (node.member === null || !scene.mayDamage(node)) return;
  const { engine } = scene.cluster;
  const { dataDir } = node.config;
  const files = copyFiles(node, filesBelow(node, dataDir));
  const copied = { atUs: engine.now, wallOffsetMs: node.wallOffsetMs, members: membersOf(node) };
  scene.note(`the data directory of ${node.name} is copied`);
  const putBack = (): void => {
    scene.note(`${node.name} starts on the old copy`);
    scene.lostLogs.set(node, new LostLog(leaderOf(scene, node)!));
    node.rotten = true;
    node.crash('process');
    // The copy comes on a volume of its own, which has room, and none of the faults that wait for the member.
    node.disk.clearFaults();
    fullDisk.heal?.(node);
    node.disk.removeTree(dataDir);
    writeFiles(node, files);
    node.wallOffsetMs = copied.wallOffsetMs + Math.floor(copied.atUs / 1000) - Math.floor(engine.now / 1000);
    node.start();
  };
  // A member that forgets a change of members would count the wrong majority.
  const mayPutBack = (): boolean =>
    scene.mayDamage(node) && membersOf(node) === copied.members && leaderOf(scene, node) !== null;
  scene.later(afterMs, () => scene.when(mayPutBack, putBack));
}

function membersOf({ member }: SimNode): string {
  return `${member?.memberId} ${member?.configuration.voters} ${member?.configuration.learners}`;
}

/** Returns the leader's raft, unless the member has been in a later term. */
function leaderOf({ cluster, lostLogs }: FaultScene, node: SimNode): Raft | null {
  const raft = cluster.leader()?.member?.inside.raft;
  const term = Math.max(node.member?.raftTerm ?? 0, lostLogs.get(node)?.term ?? 0);
  return raft !== undefined && raft.term >= term ? raft : null;
}
