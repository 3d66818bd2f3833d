/** What the operators of both worlds do with a machine. */
import type { InitialMember } from '../../../../store/server/index.js';
import type { SimNode } from '../../../env/node.js';
import { giveFile, MEMBERS_FILE } from '../lists/fleet.js';

/** The flags by which a cluster can be run. The first stands for a cluster without the other two. */
export const MODES = ['--initial-cluster', '--auto-rejoin', '--members-file'] as const;
export type Mode = (typeof MODES)[number];

export function urlOf({ config }: SimNode): string {
  return config.advertisePeerUrls[0]!;
}

export function entryOf({ config }: SimNode): InitialMember {
  return { name: config.name, peerUrls: config.advertisePeerUrls };
}

export function describe(node: SimNode): string {
  return `${node.config.name}=${urlOf(node)}`;
}

/** Gives a machine a list of members. A file counts at once, and the flags at the next start. */
export function giveList(node: SimNode, mode: Mode, list: readonly InitialMember[]): void {
  const membersFile = mode === '--members-file' ? MEMBERS_FILE : '';
  node.configure({ initialCluster: list, autoRejoin: mode === '--auto-rejoin', membersFile });
  giveFile(node, list.map(({ name, peerUrls }) => `${name}=${peerUrls[0]}`).join());
}

export function copyDisk(from: SimNode, to: SimNode, kind: 'files' | 'disks'): void {
  to.disk.copyFrom(from.disk, kind);
  to.stores.copyFrom(from.stores);
  to.configure({ dataDir: from.config.dataDir });
}
