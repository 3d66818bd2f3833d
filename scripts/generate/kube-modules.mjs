/** The Go modules that describe Kubernetes' API. kubernetes.json pins their version and checksums. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../ensure.mjs';

const PIN = new URL('kubernetes.json', import.meta.url);
const CACHE = join(root, '.cache', 'kubernetes');

const readPin = () => JSON.parse(readFileSync(PIN, 'utf8'));

/** @returns the pinned version, and a function from a Go import path to its folder in the cache */
export function kubernetesModules() {
  const { version, sums } = readPin();
  const modules = download(Object.keys(sums), version);
  for (const { Path, Sum } of modules) {
    if (Sum !== sums[Path]) throw new Error(`${Path} has the checksum ${Sum}, but kubernetes.json pins ${sums[Path]}`);
  }
  const folderOf = (importPath) => {
    const module = modules.find(({ Path }) => importPath.startsWith(`${Path}/`));
    if (module === undefined) throw new Error(`${importPath} is in no module of kubernetes.json`);
    return join(module.Dir, importPath.slice(module.Path.length));
  };
  return { version, folderOf };
}

/** @param {string} version of Kubernetes: `1.37.0` */
export async function pinKubernetes(version) {
  if (!/^1\.\d+\.\d+$/.test(version)) throw new Error(`--kubernetes takes a release such as 1.37.0, not "${version}"`);
  const modules = download(Object.keys(readPin().sums), version);
  const sums = Object.fromEntries(modules.map(({ Path, Sum }) => [Path, Sum]));
  writeFileSync(PIN, `${JSON.stringify({ version, sums }, null, 2)}\n`);
}

/** Modules of Kubernetes 1.x.y are tagged v0.x.y. Go asks the network only for those that the cache lacks. */
function download(paths, version) {
  mkdirSync(CACHE, { recursive: true });
  const args = ['mod', 'download', '-modcacherw', '-json', ...paths.map((path) => `${path}@v0${version.slice(1)}`)];
  const env = { ...process.env, GOMODCACHE: CACHE, GO111MODULE: 'on', GOWORK: 'off' };
  const { error, status, stdout, stderr } = spawnSync('go', args, { cwd: CACHE, env, encoding: 'utf8' });
  if (error?.code === 'ENOENT') {
    throw new Error(`"go" is not on PATH: install Go, which downloads Kubernetes' API descriptions`);
  }
  if (error) throw error;
  // Go prints one JSON object after the other.
  const modules = JSON.parse(`[${stdout.replaceAll(/^\}\r?\n\{/gm, '},{')}]`);
  if (status !== 0) throw new Error(`go mod download failed: ${modules.find((m) => m.Error)?.Error ?? stderr}`);
  return modules;
}
