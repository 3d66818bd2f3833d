import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { program } from '../../kube/support/hosts/host-cluster.js';
import { buildImage, withBusybox } from '../../kube/support/hosts/images.js';

const HOME = '/usr/local/lib/keel';

/** Packs a built tree of any release into an image with the paths of the Dockerfile. @returns the path of an archive in `parent` */
export function imageOfTree(parent: string, tree: string, tags: readonly string[]): string {
  const { packages } = JSON.parse(readFileSync(join(tree, 'package-lock.json'), 'utf8'));
  const dependencies = Object.keys(packages).filter((path) => path !== '' && !packages[path].dev);
  const paths = ['package.json', 'dist', 'proto', ...dependencies].filter((path) => existsSync(join(tree, path)));
  const commands = ['', 'ctl', 'utl'].flatMap((suffix) =>
    ['keel', 'etcd'].map((name) => [`/usr/local/bin/${name}${suffix}`, `${HOME}/dist/cli/keel${suffix}.js`]),
  );
  const spec = withBusybox(program('busybox'), {
    tags: tags.map((tag) => `docker.io/library/keel:${tag}`),
    programs: { '/usr/local/bin/node': process.execPath },
    folders: Object.fromEntries(paths.map((path) => [join(HOME, path), join(tree, path)])),
    links: { '/usr/bin/env': '/busybox', ...Object.fromEntries(commands) },
  });
  return buildImage(parent, spec);
}
