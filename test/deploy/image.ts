/** Builds deploy/Dockerfile with buildah, without a network: the base image is a stand-in, and npm installs from its cache. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { buildImage, withBusybox } from '../kube/support/hosts/images.js';
import { findProgram, onPath, REPO_ROOT } from '../support/programs/binaries.js';

const run = promisify(execFile);

/** The name that the manifests give the image, as containerd spells it. */
export const KEEL_IMAGE = 'docker.io/library/keel:local';

/** This machine's Node and npm with busybox. Its entry point fails, since the Dockerfile must remove that of Node's image. */
function standInBase(dir: string): string {
  const busybox = findProgram('busybox') as string;
  // The bundler's native code links to this part of the C library, and Node does not.
  const librt = /\/\S+\/librt\.so\.1/.exec(execFileSync('ldconfig', ['-p'], { encoding: 'utf8' }))?.[0] as string;
  const spec = withBusybox(busybox, {
    tags: ['images.test/node:1'],
    programs: { '/usr/local/bin/node': process.execPath, [librt]: librt },
    folders: { '/usr/local/lib/node_modules/npm': dirname(dirname(realpathSync(onPath('npm') as string))) },
    links: { '/usr/local/bin/npm': '../lib/node_modules/npm/bin/npm-cli.js', '/usr/bin/env': '/busybox' },
    config: { Entrypoint: ['false'] },
  });
  return buildImage(dir, spec);
}

/** @returns the command of a buildah that keeps its images in `parent`, and the flags with which its build needs no network */
export async function offlineBuildah(parent: string): Promise<{ buildah: string[]; buildFlags: string[] }> {
  const dir = join(parent, 'buildah');
  mkdirSync(dir);
  const npmSetting = async (name: string) => (await run('npm', ['config', 'get', name])).stdout.trim();
  // The cache holds packages under the address that they came from.
  writeFileSync(
    join(dir, 'npmrc'),
    `offline=true\ncache=/npm-cache\nlogs-max=0\nregistry=${await npmSetting('registry')}\n`,
  );
  const buildah = [
    findProgram('buildah') as string,
    `--root=${dir}/store`,
    `--runroot=${dir}/run`,
    '--storage-driver=overlay',
  ];
  // The base image of the other architecture has no programs, so a build that runs anything in it fails.
  const base = 'localhost/base:1';
  const script = `
    "$@" manifest create ${base}
    "$@" manifest add ${base} containers-storage:$("$@" pull --quiet "docker-archive:$0")
    other=$("$@" from scratch)
    "$@" config --arch=${process.arch === 'arm64' ? 'amd64' : 'arm64'} $other
    "$@" commit --rm --manifest=${base} $other localhost/other`;
  await run('unshare', ['--net', '--mount', 'sh', '-ec', script, standInBase(dir), ...buildah]);
  const buildFlags = [
    '--isolation=chroot',
    '--pull-never',
    `--build-arg=BASE=${base}`,
    `--volume=${await npmSetting('cache')}:/npm-cache`,
    `--volume=${dir}/npmrc:/usr/local/etc/npmrc:ro`,
  ];
  return { buildah, buildFlags };
}

/** @returns the path of an archive in `parent`, for `ctr images import` */
export async function buildKeelImage(parent: string): Promise<string> {
  const { buildah, buildFlags } = await offlineBuildah(parent);
  const archive = join(parent, 'keel.tar');
  const build = ['build', ...buildFlags, '--file=deploy/Dockerfile', `--tag=docker-archive:${archive}:${KEEL_IMAGE}`];
  await run('unshare', ['--net', '--mount', ...buildah, ...build, '.'], {
    cwd: REPO_ROOT,
    maxBuffer: 64 * 1024 * 1024,
  });
  return archive;
}
