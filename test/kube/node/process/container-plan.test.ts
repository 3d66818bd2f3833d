import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hostsFile, imageMounts, ownFolders, programMount } from '../../../../src/kube/node/process/container-plan.js';
import { parseImages } from '../../../../src/kube/node/runtime/images.js';
import { podOf } from '../pod-of.js';

test('files of an image at the root lie beside those of the machine', () => {
  const files = mkdtempSync(join(tmpdir(), 'keel-image-'));
  mkdirSync(join(files, 'uploads'));
  writeFileSync(join(files, 'server.crt'), '');
  const paths = (workingDir: string): string[] =>
    imageMounts({ entrypoint: [], cmd: [], env: {}, workingDir, files, volumes: [] }).map(({ path }) => path);
  expect(paths('/').sort()).toEqual(['/server.crt', '/uploads']);
  expect(paths('/app')).toEqual(['/app']);
  rmSync(files, { recursive: true });
});

test('volumes of an image are empty folders of each container', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-run-'));
  const image = parseImages('a: { volumes: [/cache, /tmp] }', '/images').get('a')!;
  const mounts = await ownFolders(image, dir);
  expect(mounts.map(({ path }) => path)).toEqual(['/cache', '/tmp']);
  for (const { source } of mounts) {
    expect(source.startsWith(dir)).toBe(true);
    expect(statSync(source).mode & 0o7777).toBe(0o1777);
  }
  rmSync(dir, { recursive: true });
});

test('the program of an image is also where pods expect it', () => {
  const images = parseImages('a: { entrypoint: [/own/manager] }\nb: { entrypoint: [/usr/bin/node] }', '/images');
  const place = (image: string, called: string): string | undefined =>
    programMount(images.get(image)!, called, '/bin:/usr/bin', (path) => /^\/(own|bin)\//.test(path))[0]?.path;
  expect(place('a', '/own/manager')).toBe('/manager');
  expect(place('a', 'sh')).toBe('/manager');
  expect(place('a', '/usr/local/bin/manager')).toBe('/usr/local/bin/manager');
  expect(place('a', '/bin/manager')).toBeUndefined();
  expect(place('b', 'sh')).toBeUndefined();
});

test('/etc/hosts says that it is made for the pod, and has its names and aliases', () => {
  const hostAliases = [{ ip: '10.1.2.3', hostnames: ['foo', 'bar'] }];
  expect(hostsFile(podOf([], { subdomain: 'db', hostAliases }), '127.244.0.5', 'one')).toBe(
    `# Kubernetes-managed hosts file.
127.0.0.1\tlocalhost
::1\tlocalhost ip6-localhost ip6-loopback
127.244.0.5\tone.db.default.svc.cluster.local\tone
10.1.2.3\tfoo\tbar
`,
  );
});
