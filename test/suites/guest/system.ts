/** Debian's systems that the suite builds with mmdebstrap, from this machine's mirror. */
import { copyFileSync, cpSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onPath } from '../../support/programs/binaries.js';
import { cached, runProgram } from './host.js';

const RELEASE = 'trixie';
const MODULES = '/usr/lib/uml/modules';
const NODE_LIBRARIES = ['libstdc++6', 'libatomic1'];
const PACKAGES = [
  ...NODE_LIBRARIES,
  ...['systemd-sysv', 'systemd-container', 'dbus', 'kmod', 'procps', 'iproute2', 'sudo', 'curl', 'openssl'],
  ...['e2fsprogs', 'xfsprogs', 'dmsetup', 'etcd-server', 'etcd-client', 'openssh-server', 'openssh-client'],
  ...['docker.io', 'docker-cli', 'docker-buildx', 'docker-compose'],
];
const NOT_ENABLED = ['etcd', 'docker', 'docker.socket', 'containerd', 'ssh'];

async function bootstrap(root: string, options: readonly string[]): Promise<void> {
  const mirrors = await runProgram('apt-get', ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']);
  // Without a mirror, mmdebstrap takes Debian's own.
  const mirror = mirrors.split('\n').slice(0, 1).filter(Boolean);
  const withoutManuals = ['doc', 'man', 'locale'].map((folder) => `--dpkgopt=path-exclude=/usr/share/${folder}/*`);
  const flags = ['--dpkgopt=force-unsafe-io', ...withoutManuals, ...options];
  await runProgram('unshare', ['--mount', 'mmdebstrap', ...flags, RELEASE, root, ...mirror]);
}

/** Puts this machine's Node and npm into /usr/local, as Node's own archive and image have them. */
function addNode(root: string): void {
  const npm = dirname(dirname(realpathSync(onPath('npm') as string)));
  copyFileSync(process.execPath, join(root, 'usr/local/bin/node'));
  cpSync(npm, join(root, 'usr/local/lib/node_modules/npm'), { recursive: true, dereference: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'));
}

/** The guest's disk: Debian with systemd and Node. Debian's etcd, Docker and sshd are installed, but not enabled. */
export async function systemDisk(): Promise<string> {
  const dir = await cached('system', [RELEASE, ...PACKAGES, process.version, ...readdirSync(MODULES)], async (dir) => {
    const root = join(dir, 'root');
    await bootstrap(root, ['--variant=apt', `--include=${PACKAGES}`]);
    await runProgram('chroot', [root, 'systemctl', 'disable', ...NOT_ENABLED]);
    addNode(root);
    cpSync(MODULES, join(root, 'usr/lib/modules'), { recursive: true });
    await runProgram('mkfs.ext4', ['-q', '-E', 'lazy_itable_init=0', '-d', root, join(dir, 'disk'), '12G']);
    rmSync(root, { recursive: true });
  });
  return join(dir, 'disk');
}

/** The files of a stand-in for `node:24-slim`, which has Node on Debian's essential packages too. */
export function nodeImageFiles(): Promise<string> {
  return cached('node-image', [RELEASE, process.version], async (root) => {
    await bootstrap(root, ['--variant=essential', `--include=${NODE_LIBRARIES}`]);
    addNode(root);
  });
}

/** Debian's Node for ARM64, with its libraries. */
export function armRoot(): Promise<string> {
  return cached('arm64', [RELEASE], async (root) => {
    await bootstrap(root, ['--variant=extract', '--architectures=arm64', '--include=nodejs']);
    symlinkSync('usr/lib', join(root, 'lib'));
  });
}
