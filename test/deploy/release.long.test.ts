import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { KEEL_VERSION } from '../../src/store/server/index.js';
import { needs } from '../support/vitest/tiers.js';
import { offlineBuildah } from './image.js';
import { release, startRegistry, testFolder } from './registry.js';

const OPTIONS = { ...needs('helm', 'docker-registry', 'buildah', 'busybox'), timeout: 1_800_000 };
const quoted = (words: readonly string[]): string => words.map((word) => `'${word}'`).join(' ');

test(
  'npm run release pushes an image for two architectures, and saves that of this machine as a file',
  OPTIONS,
  async () => {
    const registry = `${await startRegistry()}/team`;
    const [bin, out] = [testFolder(), testFolder()];
    const { buildah, buildFlags } = await offlineBuildah(testFolder());
    // This script only adds the flags with which the real buildah needs no network for the build.
    const script = `#!/bin/sh
[ "$1" = build ] || exec unshare --mount ${quoted(buildah)} "$@"
shift
exec unshare --net --mount ${quoted([...buildah, 'build', ...buildFlags])} "$@"
`;
    writeFileSync(join(bin, 'buildah'), script, { mode: 0o755 });
    const made = await release(
      [`--out=${out}`, `--registry=${registry}`, '--plain-http', '--builder=buildah'],
      `${bin}:${process.env.PATH}`,
    );
    expect(made.code, made.err).toBe(0);

    const run = (program: string, ...args: string[]) =>
      execFileSync(program, args, { cwd: out, encoding: 'utf8', stdio: 'pipe', timeout: 300_000 }).trim();
    const archive = `keel-image-${KEEL_VERSION}.tar`;
    const image = `${registry}/keel:${KEEL_VERSION}`;
    expect(run('sha256sum', '--check', 'SHA256SUMS')).toContain(`${archive}: OK`);
    expect(JSON.parse(run('tar', '-xOf', archive, 'manifest.json'))).toMatchObject([{ RepoTags: [image] }]);
    const builder = join(bin, 'buildah');
    for (const source of [`docker://${image}`, `docker-archive:${archive}`]) {
      run(builder, 'rmi', '--all', '--force');
      const container = run(builder, 'from', '--quiet', '--tls-verify=false', source);
      expect(run(builder, 'run', '--isolation=chroot', container, 'etcd', '--version')).toContain(KEEL_VERSION);
      expect(run(builder, 'run', '--isolation=chroot', container, 'stat', '-c%a', '/var/lib/etcd')).toBe('1777');
    }

    const api = `http://${registry.replace('/', '/v2/')}/keel`;
    const headers = {
      accept:
        'application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.list.v2+json',
    };
    const get = async (path: string): Promise<any> => (await fetch(`${api}/${path}`, { headers })).json();
    const { manifests } = await get(`manifests/${KEEL_VERSION}`);
    expect(manifests.map(({ platform }: any) => platform.architecture)).toEqual(['amd64', 'arm64']);
    const { config, layers } = await get(`manifests/${manifests[1].digest}`);
    expect(await get(`blobs/${config.digest}`)).toMatchObject({ architecture: 'arm64' });
    const listings = [];
    for (const { digest } of layers) {
      writeFileSync(join(out, 'layer'), Buffer.from(await (await fetch(`${api}/blobs/${digest}`)).arrayBuffer()));
      listings.push(run('sh', '-c', 'tar -tf layer | grep linux-arm64 || true'));
    }
    for (const addon of ['classic-level', 'fs-native-extensions'])
      expect(listings.join()).toContain(`${addon}/prebuilds/linux-arm64/${addon}`);
  },
);
