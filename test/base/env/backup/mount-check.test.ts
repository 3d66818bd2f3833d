/** The rules for tables of mounts that a test cannot make without being root. test/e2e/backup-mount.test.ts has real mounts. */
import { posix } from 'node:path';
import { expect, test } from 'vitest';
import { mountCheck } from '../../../../src/base/env/backup/mount-check.js';
import { skipFor } from '../../../support/vitest/tiers.js';

const LINUX = skipFor(process.platform === 'linux' ? undefined : 'only Linux lists its mounts in a file');

interface Machine {
  /** The first fields of the lines of mountinfo, after that of the root file system. */
  readonly mounts?: string[];
  readonly fstab?: string;
  readonly unit?: string;
  readonly links?: Record<string, string>;
  readonly known?: string;
}

function outcomeOn({ mounts = [], fstab = '', unit = '', links = {}, known = '' }: Machine, dir: string): string {
  const files: Record<string, string> = {
    '/proc/self/mountinfo': ['1 0 8:1 / /', ...mounts].join('\n'),
    '/etc/fstab': `UUID=1 / ext4 defaults 0 1\n${fstab}`,
    '/etc/systemd/system/some.mount': unit,
  };
  const fs = {
    existsSync: () => false,
    readdirSync: () => ['some.mount'],
    readFileSync: (path: string) => files[path],
    readlinkSync: (path: string) => links[path] ?? null,
  };
  try {
    return mountCheck((name) => (name === 'node:fs' ? fs : posix), dir, known)();
  } catch (err) {
    return (err as Error).message.replace(/ is not mounted.*/, ' is missing');
  }
}

const NFS = '2 1 0:50 / /mnt/share';
const DECLARED = 'server:/share /mnt/share nfs nofail 0 0';

test.for<[string, Machine, string, string]>([
  ['a directory on the root file system', { fstab: DECLARED }, '/mnt/shared', ''],
  ['a mount that is there', { mounts: [NFS], fstab: DECLARED }, '/mnt/share/keel', '/mnt/share'],
  ['a comment in fstab', { fstab: `#${DECLARED}` }, '/mnt/share', ''],
  ['a space in fstab', { fstab: 'a /mnt/a\\040b nfs' }, '/mnt/a b/keel', '/mnt/a b is missing'],
  ['a unit of systemd', { unit: '[Mount]\nWhere=/mnt/share\n' }, '/mnt/share/keel', '/mnt/share is missing'],
  ['a link to a mount', { fstab: DECLARED, links: { '/b': 'mnt/share/keel' } }, '/b', '/mnt/share is missing'],
  [
    'a mount point that is a link',
    { mounts: ['2 1 0:50 / /var/mnt/share'], fstab: DECLARED, links: { '/mnt': '/var/mnt' } },
    '/mnt/share/keel',
    '/var/mnt/share',
  ],
  [
    'a link in fstab, and a URL without it',
    { fstab: 'server:/share /link nfs', links: { '/link': '/mnt/share' } },
    '/mnt/share/keel',
    '/mnt/share is missing',
  ],
  ['a mount that has moved further down', { mounts: [NFS], known: '/mnt' }, '/mnt/share/keel', '/mnt/share'],
  [
    'a mount that another one hides',
    { mounts: [NFS, '3 1 0:51 / /mnt'], known: '/mnt/share' },
    '/mnt/share/keel',
    '/mnt/share is missing',
  ],
  ['ReadWritePaths= on a mount', { mounts: [NFS, '3 2 0:50 /keel /mnt/share/keel'] }, '/mnt/share/keel', '/mnt/share'],
  [
    'ReadWritePaths= without its mount',
    { mounts: ['2 1 8:1 /mnt/share /mnt/share'], known: '/mnt/share' },
    '/mnt/share',
    '/mnt/share is missing',
  ],
  ['a subvolume at its own place', { mounts: ['2 1 8:1 /var /var'], fstab: 'a /var btrfs' }, '/var/backup', ''],
])('the check of a mount understands %s', LINUX, ([, machine, dir, outcome]) => {
  expect(outcomeOn(machine, dir)).toBe(outcome);
});
