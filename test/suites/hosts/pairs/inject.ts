import { execFile } from 'node:child_process';
import { appendFile, mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Cluster, Member } from '../../../support/servers/cluster.js';
import { volumeOf } from '../cluster.js';
import { setDisk } from '../disk.js';
import { LIMIT_MS } from '../faults.js';
import type { Network } from '../network.js';
import { hostOf } from '../network.js';
import type { LastingFault, Role } from './draw.js';

export interface Stage {
  readonly cluster: Cluster;
  readonly network: Network;
  readonly members: Record<Role, Member>;
}

const MEBIBYTE = 2 ** 20;
const ROOMY = 'size=2g';
const mount = (...args: string[]) => promisify(execFile)('mount', args);

/** Gives a member a file system of its own, which can then be filled. */
export async function mountVolume(volume: string): Promise<void> {
  await mkdir(volume, { recursive: true });
  await mount('-t', 'tmpfs', '-o', ROOMY, 'tmpfs', volume);
}

/** Shrinks the file system first, so that filling it takes little memory. */
async function fillVolume(volume: string): Promise<void> {
  const { blocks, bfree, bsize } = await statfs(volume);
  await mount('-o', `remount,size=${(blocks - bfree) * bsize + 4 * MEBIBYTE}`, volume);
  try {
    for (;;) await appendFile(join(volume, 'filler'), Buffer.alloc(MEBIBYTE));
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code !== 'ENOSPC') throw err;
  }
}

/** Begins a fault. @returns a function that ends it, but does not start a member that has exited */
export async function inject({ cluster, network, members }: Stage, fault: LastingFault): Promise<() => unknown> {
  const victim = members[fault.victim];
  const { process, name } = victim;
  const volume = volumeOf(cluster.dir, name);
  switch (fault.kind) {
    case 'down':
      await process.kill9();
      return () => {};
    case 'paused':
      process.pause();
      return () => process.resume();
    case 'stopped':
      void process.stop(LIMIT_MS);
      return () => process.kill9();
    case 'full-disk':
      await fillVolume(volume);
      return () => mount('-o', `remount,${ROOMY}`, volume);
    case 'lost-directory':
      // Keel stops working without its directory, so the member counts as down in both clusters.
      await (cluster.kind === 'etcd' ? process.kill9() : rm(victim.dataDir, { recursive: true, maxRetries: 10 }));
      return () => process.kill9();
    case 'cut': {
      const peers = fault.from.map((role) => hostOf(members[role]));
      await Promise.all(peers.map((peer) => network.separate(hostOf(victim), peer)));
      return () => Promise.all(peers.map((peer) => network.reunite(hostOf(victim), peer)));
    }
    case 'slow-link':
      // The delay stays until the trial ends. It is too short to keep the cluster from recovering.
      await network.delay(hostOf(victim), fault.delayMs);
      return () => {};
    case 'slow-disk':
      setDisk(cluster.dir, name, fault.syncMs);
      return () => setDisk(cluster.dir, name, 0);
  }
}
