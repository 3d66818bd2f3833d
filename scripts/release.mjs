/** `npm run release`: builds all that a version ships into one folder, and pushes the image and the chart to a registry. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled, fail, npmCommand, root, say } from './ensure.mjs';

const USAGE = `Usage: npm run release -- [flags]
  --out DIR         the directory for the files, which must be empty; default: release/
  --registry PATH   push the image to PATH/keel and the chart to PATH/charts/keel; log in with the builder and helm first
  --plain-http      the registry has no TLS
  --builder NAME    docker, podman, buildah, or none for no image; default: the first that works
  --tag TAG         fail unless this git tag names the version in package.json`;

const BUILDERS = ['docker', 'podman', 'buildah'];
const ARCHITECTURES = ['amd64', 'arm64'];
/** A host and a path. Builders take a first part without a dot or a port for a user of Docker Hub, and Helm takes it for a host. */
const REGISTRY = /^(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9.-]+:\d+)(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*$/;

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const flags = readFlags();
// npm runs a script in the root of the package, and INIT_CWD is where the user is.
const out = flags.out === undefined ? join(root, 'release') : resolve(process.env.INIT_CWD ?? '.', flags.out);
const repository = flags.registry === undefined ? 'keel' : `${flags.registry}/keel`;
const image = `${repository}:${version}`;
const helm = findHelm();
const builder = findBuilder();
makeEmptyFolder(out);

// The files reach the folder last, so that a run that has failed can simply be repeated.
const work = mkdtempSync(join(tmpdir(), 'keel-release-'));
process.once('exit', () => rmSync(work, { recursive: true, force: true }));
const files = join(work, 'files');
mkdirSync(files);

await ensureInstalled();
await ensureBuilt();
const chart = await packChart();
run('packing keel', ...npmCommand(['pack', '--loglevel=error', '--pack-destination', files]));
run('packing the client', process.execPath, [join(root, 'scripts', 'pack-client.mjs'), files]);
if (builder !== 'none') buildImage();
writeChecksums();
if (flags.registry !== undefined) push(chart);
cpSync(files, out, { recursive: true });
for (const name of readdirSync(out).sort()) console.log(join(out, name));

function readFlags() {
  const text = { type: 'string' };
  const bool = { type: 'boolean' };
  let values;
  try {
    ({ values } = parseArgs({
      options: { out: text, registry: text, builder: text, tag: text, 'plain-http': bool, help: bool },
    }));
  } catch (error) {
    fail(`${error.message}\n${USAGE}`);
  }
  if (values.help) {
    console.log(USAGE);
    process.exit(0);
  }
  if (values.registry !== undefined && !REGISTRY.test(values.registry)) {
    fail('--registry must be a host and a path in lower case, without a scheme, such as example.com/team');
  }
  if (values.tag !== undefined && values.tag.replace(/^v/, '') !== version) {
    fail(
      `the tag ${values.tag} does not name the version in package.json; tag this commit as v${version}, or change the version`,
    );
  }
  return values;
}

function findHelm() {
  const cached = resolve(process.env.KEEL_TOOLS || join(root, '.tools'), 'helm', 'bin', 'helm');
  if (existsSync(cached)) return cached;
  if (!succeeds('helm', 'version')) fail('the chart needs helm: put it on PATH, or run npm run tools -- helm');
  return 'helm';
}

function findBuilder() {
  const asked = flags.builder;
  if (asked === 'none') return asked;
  if (asked !== undefined && !BUILDERS.includes(asked)) fail(`--builder must be ${BUILDERS.join(', ')} or none`);
  // Docker's client is often installed without an engine, and then `info` fails.
  const found = (asked === undefined ? BUILDERS : [asked]).find((name) => succeeds(name, 'info'));
  if (found !== undefined) return found;
  if (asked !== undefined) fail(`${asked} does not work here; "${asked} info" says why`);
  const missing = `none of ${BUILDERS.join(', ')} works here`;
  if (flags.registry !== undefined) {
    fail(
      `${missing}, so the chart would name an image that does not exist; install one, or push ${image} yourself and give --builder none`,
    );
  }
  say(`${missing}, so the release has no image`);
  return 'none';
}

function makeEmptyFolder(dir) {
  try {
    mkdirSync(dir, { recursive: true });
  } catch (error) {
    fail(`the release cannot be written into ${dir}: ${error.message}`);
  }
  if (readdirSync(dir).length > 0) fail(`${dir} is not empty; remove it, or name another folder with --out`);
}

/** @returns the path of the packed chart */
async function packChart() {
  const source = join(root, 'deploy', 'helm', 'keel');
  const packed = join(work, `keel-${version}.tgz`);
  const pack = (dir) =>
    run('packing the chart', helm, [
      'package',
      dir,
      '--version',
      version,
      '--app-version',
      version,
      '--destination',
      work,
    ]);
  pack(source);
  if (flags.registry !== undefined) {
    // Helm has resolved the chart's links, so its archive is a complete copy in which a value can be changed.
    run('unpacking the chart', 'tar', ['-xzf', packed, '-C', work]);
    const valuesFile = join(work, 'keel', 'values.yaml');
    const values = (await import('yaml')).parseDocument(readFileSync(valuesFile, 'utf8'));
    values.setIn(['keelImage', 'repository'], repository);
    writeFileSync(valuesFile, values.toString({ lineWidth: 0 }));
    pack(join(work, 'keel'));
  }
  // Helm's own name for the file is also that of the npm package.
  copyFileSync(packed, join(files, `keel-chart-${version}.tgz`));
  return packed;
}

function buildImage() {
  const archive = join(files, `keel-image-${version}.tar`);
  // Podman and buildah would put a short name below localhost/, where Kubernetes does not look for it.
  const name = flags.registry === undefined ? `docker.io/library/${image}` : image;
  const own = process.arch === 'arm64' ? 'arm64' : 'amd64';
  // With cached layers, the Dockerfile's first stage runs only once. Docker and Podman cache by default.
  const build = ['build', '--file=deploy/Dockerfile', ...(builder === 'buildah' ? ['--layers'] : [])];
  // buildah 1.28 would take the target's platform for its own.
  build.push(`--build-arg=BUILDPLATFORM=linux/${own}`);
  for (const arch of flags.registry === undefined ? [own] : ARCHITECTURES) {
    run(`building the image for ${arch} (--builder none leaves it out)`, builder, [
      ...build,
      `--platform=linux/${arch}`,
      `--tag=${name}-${arch}`,
      '.',
    ]);
  }
  run('naming the image', builder, ['tag', `${name}-${own}`, name]);
  const save =
    builder === 'buildah' ? ['push', name, `docker-archive:${archive}:${name}`] : ['save', '--output', archive, name];
  run('saving the image', builder, save);
}

/** Writes the format of `sha256sum`. */
function writeChecksums() {
  const sumOf = (name) =>
    createHash('sha256')
      .update(readFileSync(join(files, name)))
      .digest('hex');
  const lines = readdirSync(files)
    .sort()
    .map((name) => `${sumOf(name)}  ${name}\n`);
  writeFileSync(join(files, 'SHA256SUMS'), lines.join(''));
}

/** The image goes first, so that no published chart names an image that is missing. */
function push(chartFile) {
  const isPlain = flags['plain-http'] === true;
  if (builder !== 'none') pushImage(isPlain);
  const charts = `oci://${flags.registry}/charts`;
  run(`pushing ${charts}/keel`, helm, ['push', chartFile, charts, ...(isPlain ? ['--plain-http'] : [])]);
}

/** Pushes the images of all architectures under one tag. */
function pushImage(isPlain) {
  const parts = ARCHITECTURES.map((arch) => `${image}-${arch}`);
  if (builder === 'docker') {
    // Docker joins only images that are in the registry. The settings of its engine list the registries without TLS.
    for (const part of parts) run(`pushing ${part}`, builder, ['push', part]);
    return run(`pushing ${image}`, builder, ['buildx', 'imagetools', 'create', '--tag', image, ...parts]);
  }
  const list = `localhost/${basename(work).toLowerCase()}`;
  run('making the list of images', builder, ['manifest', 'create', list]);
  for (const part of parts) run(`adding ${part}`, builder, ['manifest', 'add', list, `containers-storage:${part}`]);
  const tls = isPlain ? ['--tls-verify=false'] : [];
  run(`pushing ${image}`, builder, ['manifest', 'push', '--all', '--rm', ...tls, list, `docker://${image}`]);
}

function succeeds(program, ...args) {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

/** The program's output goes to standard error, so that standard output lists only the files. */
function run(doing, program, args) {
  say(`${doing} ...`);
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: ['ignore', process.stderr, process.stderr] });
  if (status !== 0) fail(`${doing} failed${error ? `: ${error.message}` : '; the messages above say why'}`);
}
