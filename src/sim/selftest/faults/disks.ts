import { diskDefaults } from '../../env/disk/disk-faults.js';
import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import { LASTING_MS } from './kinds.js';
import { loseWrite, rotAtRest } from './rot.js';
import type { FaultScene } from './scene.js';

/** Makes an fsync take 10 ms to 30 s. */
export const stall: FaultSpec = {
  name: 'stall',
  victims: 'some',
  durations: [10, 100, 1000, 3000, 30_000],
  act(_scene, { forMs }, nodes) {
    // The stall begins with the next fsync.
    for (const victim of nodes) victim.disk.inject({ kind: 'stall', path: inLog, us: forMs * 1000 });
  },
};

/** Lets the disk hang, for the log and the store alike, while the process runs on. */
export const diskHang: FaultSpec = {
  name: 'disk-hang',
  victims: 'one',
  durations: [700, 3000, 10_000, LASTING_MS],
  act(scene, { forMs }, [node]) {
    if (!scene.mayLose(node)) return;
    node.hangDisk();
    scene.later(forMs, () => node.releaseDisk());
  },
};

/** Makes an fsync fail: the member must stop, and never acknowledge the write. */
export const syncError: FaultSpec = {
  name: 'sync-error',
  victims: 'one',
  durations: [0, 10, 300, 1500, 4000],
  act(scene, { n, forMs }, [node]) {
    if (n % 4 === 0) node.stores.failNext('sync', 'EIO');
    else node.disk.inject({ kind: 'sync-error', path: n % 4 === 1 ? (path) => path.endsWith('.val') : inLog });
    scene.restart(node, forMs + 1000);
  },
};

/** Fills the disk for a while. */
export const fullDisk: FaultSpec = {
  name: 'full-disk',
  victims: 'one',
  durations: [0, 10, 300, 1500, 4000],
  act(scene, { n, forMs }, [node]) {
    const { capacityBytes } = diskDefaults;
    const used = node.disk.options.capacityBytes - node.disk.free('');
    node.disk.configure({ capacityBytes: used + (n % 8) * 4096 });
    scene.later(forMs, () => node.disk.configure({ capacityBytes }));
    scene.restart(node, forMs + 500);
  },
  heal: (node) => node.disk.configure({ capacityBytes: diskDefaults.capacityBytes }),
};

/** Flips stored bits: the member must detect it and stop, and neither serve the data nor vote based on it. */
export const rot: FaultSpec = {
  name: 'rot',
  victims: 'one',
  durations: [50, 500, 1500, 4000, 15_000],
  act(scene, { forMs }, [node], rng) {
    if (!scene.mayDamage(node)) return;
    scene.note(rotAtRest(node, rng));
    scene.restart(node, forMs);
  },
};

/** Drops a write that the disk acknowledged: at the next start the member reads the old content. */
export const staleSector: FaultSpec = {
  name: 'stale-sector',
  victims: 'one',
  durations: [20, 200, 1000, 4000],
  act: (scene, { forMs }, [node]) => misplace(scene, node, forMs, 0),
};

/** Misdirects a write, which overwrites other data. */
export const misdirected: FaultSpec = {
  name: 'misdirected',
  victims: 'one',
  durations: [20, 200, 1000, 4000],
  act: (scene, { forMs, n }, [node]) => misplace(scene, node, forMs, 512 * (1 + (n % 16))),
};

/** Loses or misdirects the next write of the log. */
function misplace(scene: FaultScene, node: SimNode, forMs: number, shift: number): void {
  if (!scene.mayDamage(node)) return;
  node.rotten = true;
  node.disk.remember((path) => path.endsWith('.wal'));
  scene.later(forMs, () => {
    for (const line of loseWrite(node, shift)) scene.note(line);
    scene.restart(node, 300);
  });
}

export function inLog(path: string): boolean {
  return path.endsWith('.wal') || path.endsWith('.tmp');
}
