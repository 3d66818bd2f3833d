/** `npm run release` without the image, which takes minutes and is left to release.long.test.ts. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { KEEL_VERSION } from '../../src/store/server/index.js';
import { findProgram } from '../support/programs/binaries.js';
import { needs } from '../support/vitest/tiers.js';
import { release, startRegistry, testFolder } from './registry.js';

describe('npm run release', needs('helm', 'docker-registry'), () => {
  test('writes the packages and the chart with checksums, and pushes a chart that names the image in its registry', async () => {
    const registry = `${await startRegistry()}/team`;
    const out = testFolder();
    const run = (program: string, ...args: string[]) =>
      execFileSync(program, args, { cwd: out, encoding: 'utf8', stdio: 'pipe' });
    const made = await release([
      `--out=${out}`,
      `--registry=${registry}`,
      '--plain-http',
      '--builder=none',
      `--tag=v${KEEL_VERSION}`,
    ]);
    expect(made.code, made.err).toBe(0);

    const files = ['keel', 'keel-chart', 'keel-client'].map((name) => `${name}-${KEEL_VERSION}.tgz`);
    expect(readdirSync(out).sort()).toEqual(['SHA256SUMS', ...files]);
    expect(run('sha256sum', '--check', 'SHA256SUMS')).toBe(files.map((name) => `${name}: OK\n`).join(''));
    for (const name of ['keel', 'keel-client']) {
      const file = `${name}-${KEEL_VERSION}.tgz`;
      const manifest = JSON.parse(run('tar', '-xzOf', file, 'package/package.json'));
      expect(manifest).toMatchObject({ name, version: KEEL_VERSION });
      expect(run('tar', '-tzf', file).split('\n')).toContain(join('package', manifest.main));
    }

    const helm = findProgram('helm')!;
    const pulled = join(testFolder(), `keel-${KEEL_VERSION}.tgz`);
    run(helm, 'pull', `oci://${registry}/charts/keel`, '--plain-http', `--destination=${dirname(pulled)}`);
    expect(readFileSync(pulled)).toEqual(readFileSync(join(out, `keel-chart-${KEEL_VERSION}.tgz`)));
    const images = [
      ...run(helm, 'template', 'store', pulled, '--set=networkPolicy.enabled=true').matchAll(/ image: "?([^"\s]+)/g),
    ].map(([, name]) => name);
    expect(new Set(images)).toEqual(new Set([`${registry}/keel:${KEEL_VERSION}`]));
  });

  test.each([
    ['--tag=v0.0.1', `tag this commit as v${KEEL_VERSION}`],
    ['--registry=oci://127.0.0.1:1/team', 'without a scheme'],
    ['--registry=127.0.0.1:1/Team', 'in lower case'],
    ['--registry=127.0.0.1:1/team', 'the chart would name an image that does not exist'],
    ['--builder=kaniko', '--builder must be'],
    ['--builder=podman', 'podman does not work here'],
    ['--push', 'Usage: npm run release'],
    ['--builder=none', 'is not empty'],
  ])('refuses %s on a machine without a builder, says "%s", and leaves the folder as it is', async (flag, text) => {
    const out = testFolder();
    writeFileSync(join(out, 'notes'), '');
    const refused = await release([`--out=${out}`, flag], dirname(findProgram('helm')!));
    expect(refused).toMatchObject({ code: 1, out: '', err: expect.stringContaining(text) });
    expect(readdirSync(out)).toEqual(['notes']);
  });
});
