import { expect, test } from 'vitest';
import type { FileSystem } from '../../../../src/kube/node/process/view.js';
import { planView } from '../../../../src/kube/node/process/view.js';

/** A machine: folders end with a slash, links have an arrow. */
function machine(...paths: string[]): FileSystem {
  const links = new Map<string, string>();
  const there = new Map<string, 'folder' | 'file'>([['/', 'folder']]);
  for (const path of paths) {
    const [at = '', to] = path.split(' -> ');
    if (to !== undefined) links.set(at, to);
    else there.set(at.replace(/\/$/, ''), at.endsWith('/') ? 'folder' : 'file');
  }
  const real = (path: string): string => {
    for (const [link, to] of links) if (`${path}/`.startsWith(`${link}/`)) return real(to + path.slice(link.length));
    return path;
  };
  return {
    kind: (path) => there.get(real(path)) ?? null,
    real,
    names: (folder) =>
      [...there.keys(), ...links.keys()]
        .filter((path) => path !== '/' && path.slice(0, path.lastIndexOf('/')) === folder.replace(/^\/$/, ''))
        .map((path) => path.slice(path.lastIndexOf('/') + 1)),
    isLink: (path) => links.has(path),
    mode: () => 0o755,
    isShared: (folder) => folder.startsWith('/shared'),
  };
}

const laptop = machine(
  '/bin -> /usr/bin',
  '/usr/',
  '/usr/bin/',
  '/usr/share/',
  '/usr/share/doc/',
  '/etc/',
  '/etc/hosts',
  '/etc/ssl/',
  '/run/',
  '/run/lock/',
  '/var/',
  '/var/lib/',
  '/var/run -> /run',
  '/swap',
  '/v/',
  '/v/text',
  '/v/folder/',
);
const at = (path: string, source = '/v/folder') => ({ path, source, readOnly: false });

test("a container without mounts sees the machine's file system", () => {
  expect(planView([], [], laptop)).toEqual({
    folders: [],
    files: [],
    bound: ['/usr', '/etc', '/run', '/var', '/v'],
    rest: [{ folder: '/', mode: 0o755, linked: ['swap'], copied: ['bin'] }],
    mounts: [],
  });
});

test.each([
  ['an existing folder is only covered', '/usr/share/doc', '/usr/share/doc', []],
  ['a missing folder is created in a private root', '/data/a', '/data/a', ['/data', '/data/a']],
  ['the parent of a missing folder is recreated', '/etc/config', '/etc/config', ['/etc', '/etc/config']],
  [
    'all ancestors of a missing folder are recreated',
    '/usr/share/x/y',
    '/usr/share/x/y',
    ['/usr', '/usr/share', '/usr/share/x', '/usr/share/x/y'],
  ],
  ['behind a link', '/var/run/secrets/x', '/run/secrets/x', ['/run', '/run/secrets', '/run/secrets/x']],
  ['dots and slashes are normalized', '//data/../d/./', '/d', ['/d']],
])('the view of a mount: %s', (_, path, real, folders) => {
  const view = planView([at(path)], [], laptop);
  expect(view.mounts).toEqual([at(real)]);
  expect(view.folders).toEqual(folders);
});

test('the other content of a folder that is created anew remains visible', () => {
  const { bound, rest } = planView([at('/etc/config'), at('/var/lib/x')], [], laptop);
  expect(bound).toEqual(['/usr', '/run', '/v', '/etc/ssl']);
  expect(rest).toEqual([
    { folder: '/', mode: 0o755, linked: ['swap'], copied: ['bin'] },
    { folder: '/etc', mode: 0o755, linked: ['hosts'], copied: [] },
    // A link is copied: what it points to may be the container's own.
    { folder: '/var', mode: 0o755, linked: [], copied: ['run'] },
    { folder: '/var/lib', mode: 0o755, linked: [], copied: [] },
  ]);
});

test('the content of a folder that pods can write to is neither bound nor copied', () => {
  const view = planView(
    [at('/shared/new')],
    [],
    machine('/shared/', '/shared/a/', '/shared/b -> /v', '/v/', '/v/folder/'),
  );
  expect(view.bound).toEqual(['/v']);
  expect(view.rest[1]).toMatchObject({ folder: '/shared', linked: ['a', 'b'], copied: [] });
});

test('a file is mounted on a file', () => {
  expect(planView([at('/etc/app.conf', '/v/text')], [], laptop).files).toEqual(['/etc/app.conf']);
  expect(planView([at('/etc/hosts', '/v/text')], [], laptop)).toMatchObject({ files: [], folders: [] });
});

test("a mount point next to a new one is not a link to the machine's path", () => {
  const mounts = [at('/etc/hosts', '/v/text'), at('/etc/hosts-original', '/v/text'), at('/etc/ssl')];
  const { files, folders, rest, bound } = planView(mounts, [], laptop);
  expect([files, folders]).toEqual([
    ['/etc/hosts-original', '/etc/hosts'],
    ['/etc', '/etc/ssl'],
  ]);
  expect(rest[1]).toEqual({ folder: '/etc', mode: 0o755, linked: [], copied: [] });
  expect(bound).toEqual(['/usr', '/run', '/var', '/v']);
});

test('a mount inside another one is mounted after it', () => {
  const view = planView([at('/data/in/ner'), at('/data')], ['/data/work'], laptop);
  expect(view.mounts.map(({ path }) => path)).toEqual(['/data', '/data/in/ner']);
  expect(view.folders).toEqual(['/data']);
});
