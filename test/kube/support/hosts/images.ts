/** Container images made of this machine's programs, so that nothing is pulled. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

export interface ImageSpec {
  readonly tags: readonly string[];
  /** Programs of this machine by their path in the image. Their libraries come along. */
  readonly programs: Readonly<Record<string, string>>;
  /** Folders of this machine by their path in the image. */
  readonly folders?: Readonly<Record<string, string>>;
  /** Targets of links by their path. */
  readonly links?: Readonly<Record<string, string>>;
  readonly config?: { readonly Entrypoint?: readonly string[]; readonly Cmd?: readonly string[] };
}

/** Adds busybox, with all its commands in /bin. */
export function withBusybox(busybox: string, spec: ImageSpec): ImageSpec {
  const applets = execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n');
  const links = Object.fromEntries(applets.map((name) => [`/bin/${name}`, '/busybox']));
  return { ...spec, programs: { ...spec.programs, '/busybox': busybox }, links: { ...links, ...spec.links } };
}

/** @returns the path of an archive in `parent`, for `ctr images import` */
export function buildImage(parent: string, { tags, programs, folders = {}, links = {}, config }: ImageSpec): string {
  const dir = mkdtempSync(join(parent, 'image-'));
  const place = (path: string): string => {
    mkdirSync(dirname(join(dir, 'root', path)), { recursive: true });
    return join(dir, 'root', path);
  };
  for (const [path, program] of Object.entries(programs)) {
    copyFileSync(program, place(path));
    const libraries = spawnSync('ldd', [program], { encoding: 'utf8' }).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
    for (const library of libraries) copyFileSync(library, place(library));
  }
  for (const [path, folder] of Object.entries(folders)) cpSync(folder, place(path), { recursive: true });
  for (const [path, target] of Object.entries(links)) symlinkSync(target, place(path));
  execFileSync('tar', ['-C', 'root', '-cf', 'layer.tar', '.'], { cwd: dir });
  const digest = createHash('sha256')
    .update(readFileSync(join(dir, 'layer.tar')))
    .digest('hex');
  const files = {
    'config.json': {
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Env: ['PATH=/bin:/usr/local/bin'], ...config },
      rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
      history: [{ created: '1970-01-01T00:00:00Z' }],
    },
    'manifest.json': [{ Config: 'config.json', RepoTags: tags, Layers: ['layer.tar'] }],
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(dir, name), JSON.stringify(content));
  execFileSync('tar', ['-cf', `${dir}.tar`, ...Object.keys(files), 'layer.tar'], { cwd: dir });
  rmSync(dir, { recursive: true });
  return `${dir}.tar`;
}
