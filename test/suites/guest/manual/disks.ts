/** Disks on which the slow first steps of the manual have been taken. Each is kept until what it was made from changes. */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Guest } from '../guest.js';
import { cached, copySparse, runProgram } from '../host.js';
import { buildInputs, offlineNpm, pack } from '../package.js';
import { systemDisk } from '../system.js';
import { imageArchive } from './image.js';
import { Section } from './page.js';

async function diskAfter(name: string, base: string, inputs: string[], steps: (guest: Guest) => Promise<void>) {
  const dir = await cached(name, [base, ...inputs], async (dir) => {
    await Guest.with(base, dir, async (guest) => {
      await steps(guest);
      await guest.shutDown();
    });
    rmSync(join(dir, 'share'), { recursive: true });
  });
  return join(dir, 'disk');
}

/** Keel's package is installed in /usr/local. */
export async function withPackage(): Promise<string> {
  const commands = new Section('store/deployment.md', 'Installing').blocks;
  const npm = await offlineNpm();
  return diskAfter('package', await systemDisk(), [...buildInputs(), ...commands], async (guest) => {
    renameSync(await pack(guest.share), join(guest.share, 'keel-VERSION.tgz'));
    await runProgram('cp', ['-r', npm, join(guest.share, 'npm')]);
    const offline = 'export npm_config_userconfig=/share/npm/usr/local/etc/npmrc npm_config_cache=/share/npm/npm-cache';
    await guest.run(['cd /share', offline, ...commands].join('\n'));
  });
}

/** Docker is enabled, and has the image `keel:local`. */
export async function withImage(): Promise<string> {
  const archive = await imageArchive();
  return diskAfter('docker', await systemDisk(), [archive], async (guest) => {
    await copySparse(archive, join(guest.share, 'keel.tar'));
    // The guest's kernel has no nftables for IPv4.
    await guest.run(`
      update-alternatives --set iptables /usr/sbin/iptables-legacy
      update-alternatives --set ip6tables /usr/sbin/ip6tables-legacy
      systemctl enable --now containerd docker
      docker load --input /share/keel.tar`);
  });
}
