import type { ClusterOptions } from '../../servers/cluster.js';
import { sleep } from '../../servers/member-process.js';
import { hasCleanLogs } from '../checks.js';
import type { Scenario, Scene, Step } from '../scenario.js';

/** Kills each role in turn, and lets a paused leader wake up in the past. The cluster must have a leader before each fault. */
export function killsInTurn(cluster: ClusterOptions, cycles: number): Scenario {
  return {
    cluster: { electionMs: 500, ...cluster },
    traffic: { clients: 9, deadlineMs: 1500 },
    faults: [
      kill('leader'),
      kill('leader', 'follower'),
      kill('follower'),
      kill('leader', 'follower', 'third'),
      pauseLeader,
    ],
    checks: [hasCleanLogs],
    cycles,
    acknowledgedPerCycle: 500,
  };
}

type Role = 'leader' | 'follower' | 'third';

async function rolesAfterRest({ cluster, rng }: Scene): Promise<Record<Role, string>> {
  await sleep(400);
  const leader = await cluster.leader();
  const [follower, third] = rng.shuffle(cluster.names.filter((name) => name !== leader)) as [string, string];
  return { leader, follower, third };
}

function kill(...victims: Role[]): Step {
  return async (scene) => {
    const roles = await rolesAfterRest(scene);
    const names = victims.map((role) => roles[role]);
    await scene.nemesis.kill(names);
    await sleep(600);
    scene.nemesis.start(names);
    await scene.cluster.allReady();
  };
}

async function pauseLeader(scene: Scene): Promise<void> {
  const { leader } = await rolesAfterRest(scene);
  scene.nemesis.pause(leader);
  await sleep(1500);
  scene.nemesis.resume(leader);
}
