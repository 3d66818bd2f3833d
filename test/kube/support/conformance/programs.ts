/** Builds the programs of Kubernetes' conformance tests with Go, from the modules of one release. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { onPath, REPO_ROOT } from '../../../support/programs/binaries.js';

/** The release whose API Keel serves, as `1.37.2`. */
export const RELEASE: string = JSON.parse(
  readFileSync(join(REPO_ROOT, 'scripts', 'generate', 'kubernetes.json'), 'utf8'),
).version;

/** The directory in which the programs are built, unless the user names another one. */
export const CACHE = join(homedir(), '.cache', 'keel', 'conformance', RELEASE);

/** Packages by the name of their program. The tests come first, as they take the longest. */
const PROGRAMS = {
  'e2e.test': 'k8s.io/kubernetes/test/e2e',
  agnhost: 'k8s.io/kubernetes/test/images/agnhost',
  'sample-apiserver': 'k8s.io/sample-apiserver',
  nonewprivs: 'k8s.io/kubernetes/test/images/nonewprivs',
} as const;

/** @returns why the programs cannot be had, or undefined once all are in the folder */
export function buildPrograms(folder: string, say: (line: string) => void): string | undefined {
  const wanted = Object.entries(PROGRAMS).filter(([name]) => !existsSync(join(folder, name)));
  if (wanted.length === 0) return undefined;
  const go = onPath('go');
  if (go === undefined) return `${folder} has no ${wanted[0]?.[0]}, and there is no go on PATH to build it`;
  mkdirSync(folder, { recursive: true });
  const listed = spawnSync(go, ['list', '-m', '-json', `k8s.io/kubernetes@v${RELEASE}`], {
    cwd: folder,
    encoding: 'utf8',
  });
  if (listed.status !== 0) return `go list: ${listed.error?.message ?? listed.stderr}`;
  // k8s.io/kubernetes takes some modules from its own folders. Release 1.x.y publishes them as v0.x.y.
  const staging = readFileSync(JSON.parse(listed.stdout).GoMod, 'utf8').matchAll(/(\S+) => \.\/staging\//g);
  const replaced = [...staging].map(([, name]) => `\t${name} => ${name} v0${RELEASE.slice(1)}`);
  const imports = Object.values(PROGRAMS).map((path) => `\t_ "${path}"`);
  writeFileSync(join(folder, 'tools.go'), `//go:build tools\n\npackage tests\n\nimport (\n${imports.join('\n')}\n)\n`);
  writeFileSync(
    join(folder, 'go.mod'),
    `module tests\n\ngo 1.24\n\nrequire k8s.io/kubernetes v${RELEASE}\n\nreplace (\n${replaced.join('\n')}\n)\n`,
  );
  const build = wanted.map(([name, path]) =>
    name.endsWith('.test') ? ['test', '-vet=off', '-c', '-o', name, path] : ['build', '-o', name, path],
  );
  // `npm run tools` builds Kubernetes without cgo too, so Go finds most packages in its cache.
  const env = { ...process.env, CGO_ENABLED: '0' };
  // Some packages that nothing here needs are in no module: -e goes on without them.
  for (const args of [['mod', 'tidy', '-e'], ...build]) {
    say(`go ${args.join(' ')}`);
    const { status, error, stderr } = spawnSync(go, args, { cwd: folder, env, encoding: 'utf8' });
    if (status !== 0) return `go ${args.join(' ')}: ${error?.message ?? stderr.split('\n').slice(-10).join('\n')}`;
  }
  return undefined;
}
