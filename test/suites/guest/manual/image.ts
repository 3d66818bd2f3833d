import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../../../support/programs/binaries.js';
import { cached, runProgram } from '../host.js';
import { buildInputs, offlineNpm } from '../package.js';
import { nodeImageFiles } from '../system.js';
import { Section } from './page.js';

/**
 * Builds the image without a network, with the page's arguments, on a stand-in that has the name of the Dockerfile's base image.
 * buildah does it outside the guest, where the TypeScript compiler has more pages than the guest's kernel can map for one process.
 * @returns the path of an archive for `docker load`
 */
export async function imageArchive(): Promise<string> {
  const [command = ''] = new Section('deploy/image.md', 'Building it').blocks;
  const base = /^ARG BASE=(.*)/m.exec(readFileSync(join(REPO_ROOT, 'deploy/Dockerfile'), 'utf8'))?.[1];
  const files = await nodeImageFiles();
  const npm = await offlineNpm();
  const dir = await cached('image', [files, command, ...buildInputs()], async (dir) => {
    const offline = ['npm-cache', 'usr/local/etc/npmrc'].map((path) => `--volume='${npm}/${path}:/${path}'`).join(' ');
    const script = `
      buildah() { command buildah --root='${dir}/store' --runroot='${dir}/store/run' --storage-driver=overlay "$@"; }
      docker() { buildah "$1" --isolation=chroot ${offline} "\${@:2}"; }
      base=$(buildah from scratch)
      buildah copy $base '${files}' /
      buildah commit $base ${base}
      ${command}
      buildah push keel:local 'docker-archive:${dir}/keel.tar:keel:local'`;
    await runProgram('unshare', ['--net', '--mount', 'bash', '-ec', script], REPO_ROOT);
    rmSync(join(dir, 'store'), { recursive: true });
  });
  return join(dir, 'keel.tar');
}
