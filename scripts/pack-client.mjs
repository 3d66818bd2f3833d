/** `npm run pack:client [-- DIR]`: writes the client as a package of its own into DIR, and prints the path of the file. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { finishDeclarations } from './declarations.mjs';
import { compile, ensureInstalled, fail, npmCommand, root } from './ensure.mjs';

/** The name of the package, which is set only here. */
const NAME = 'keel-client';

const [folder = '.', ...more] = process.argv.slice(2);
if (folder.startsWith('-') || more.length > 0) fail('usage: npm run pack:client -- [DIR]');
const destination = resolve(folder);
try {
  mkdirSync(destination, { recursive: true });
} catch (error) {
  fail(`the package cannot be written into ${destination}: ${error.message}`);
}

const keel = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const entry = keel.exports['./client'];
/** A copy for loaders that cannot require() an ES module, such as Jest's. Those that can take `module-sync`, and so load one copy. */
const COMMONJS = './dist/client/index.cjs';
const manifest = {
  name: NAME,
  version: keel.version,
  description: 'A client for Keel and etcd v3, with locks, semaphores, elections and jobs that run once',
  keywords: ['etcd', 'distributed-lock', 'semaphore', 'leader-election', 'cron'],
  license: keel.license,
  type: keel.type,
  engines: keel.engines,
  main: COMMONJS,
  types: entry.types.default,
  exports: {
    '.': { types: entry.types, 'module-sync': entry.default, require: COMMONJS, default: entry.default },
    './package.json': './package.json',
  },
  dependencies: { '@grpc/grpc-js': keel.dependencies['@grpc/grpc-js'] },
};
const file = `${NAME.replace('@', '').replace('/', '-')}-${keel.version}.tgz`;

await ensureInstalled();
const staging = mkdtempSync(join(tmpdir(), 'keel-pack-'));
process.once('exit', () => rmSync(staging, { recursive: true, force: true }));

// The compiler follows the imports of the entry point, so it writes exactly the files that the client needs.
if (!(await compile('tsconfig.client.json', join(staging, 'dist')))) fail('the build of the client failed');
finishDeclarations(join(staging, 'dist'), ['client']);
// In a new clone, rolldown is not installed before this point.
const { build } = await import('rolldown');
await build({
  cwd: staging,
  input: entry.default,
  platform: 'node',
  external: Object.keys(manifest.dependencies),
  output: { file: COMMONJS, format: 'cjs', strict: true, keepNames: true },
});
writeFileSync(join(staging, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
copyFileSync(join(root, 'LICENSE'), join(staging, 'LICENSE'));
const readme = readFileSync(join(root, 'scripts', 'pack-client-readme.md'), 'utf8');
writeFileSync(join(staging, 'README.md'), readme.replaceAll('{{name}}', NAME).replaceAll('{{file}}', file));

const pack = npmCommand(['pack', '--loglevel=error', '--pack-destination', destination]);
const { status } = spawnSync(...pack, { cwd: staging, stdio: ['ignore', 'ignore', 'inherit'] });
if (status !== 0) fail('npm pack failed; its messages above say why');
console.log(join(destination, file));
