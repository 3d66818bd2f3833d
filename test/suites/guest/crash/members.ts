/** The members of the recordings. They have the same flags in the guest and at their start after a crash. */
import { join } from 'node:path';
import type { StoreKind } from '../../../support/binaries.js';
import { MemberProcess } from '../../../support/member-process.js';

/** The disk of `recorded` is recorded. The others are its peers in one scenario. */
const NAMES = ['recorded', 'survivor', 'leader'] as const;
export type Name = (typeof NAMES)[number];

export const clientPort = (name: Name): number => 2379 + 10 * NAMES.indexOf(name);
const peerUrl = (name: Name): string => `http://127.0.0.1:${clientPort(name) + 1}`;

export interface Layout {
  readonly dataDir: string;
  readonly logDir: string;
  readonly hasPeers?: boolean | undefined;
  readonly kind?: StoreKind;
  readonly nodeArgs?: string[];
}

/** The flags that `keel server` and `keelutl snapshot restore` share. */
export function identity(name: Name, { dataDir, hasPeers }: Layout): string[] {
  const cluster = hasPeers ? NAMES : [name];
  return [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--initial-advertise-peer-urls=${peerUrl(name)}`,
    `--initial-cluster=${cluster.map((member) => `${member}=${peerUrl(member)}`)}`,
  ];
}

export function startMember(name: Name, layout: Layout): MemberProcess {
  const { kind = 'keel', hasPeers, logDir, nodeArgs = [] } = layout;
  const clientUrl = `http://127.0.0.1:${clientPort(name)}`;
  const flags = [
    ...identity(name, layout),
    `--listen-peer-urls=${peerUrl(name)}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    // A short log makes the leader send a snapshot.
    ...(hasPeers ? ['--election-timeout=2000', '--snapshot-count=20', '--snapshot-catchup-entries=5'] : []),
    ...(kind === 'keel' ? ['--import-etcd-data'] : []),
  ];
  const member = new MemberProcess({ kind, name, flags, nodeArgs, logFile: join(logDir, `${name}.log`) });
  member.start();
  return member;
}
