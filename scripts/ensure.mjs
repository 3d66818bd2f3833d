/**
 * The steps that `npm start`, `npm test` and the rest do for themselves on a fresh clone: install and build, and neither where
 * it is done already. Only Node's own modules are imported here, since nothing else may be installed yet.
 */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { alone, SIGNALS } from './alone.mjs';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

const isWindows = process.platform === 'win32';
// At SIGUSR1 Node would open its debugger, also while `npm start` is still building (src/base/util/runtime/user-signals.ts).
if (!isWindows && !/--inspect/.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`)) process.on('SIGUSR1', () => {});
const NODE_MAJOR_MIN = 20;
/** Silence of a child process after which a progress message is printed. */
const SILENCE_MS = 5000;
/** Tells `prepare` that the caller of npm runs the build itself. */
export const NO_PREPARE = 'KEEL_NO_PREPARE';

/** Installs the dependencies that package-lock.json names, unless exactly these are installed. */
export async function ensureInstalled() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < NODE_MAJOR_MIN) fail(`Node ${NODE_MAJOR_MIN} or newer is needed; this is ${process.versions.node}`);
  if (isInstalled()) return;
  await alone(root, install, wait);
}

async function install() {
  if (isInstalled()) return;
  say('installing dependencies (npm ci) ...');
  const [command, argv] = npmCommand(['ci', '--include=dev', '--no-audit', '--no-fund']);
  // Broken off, it must not pass for complete.
  rmSync(join(root, 'node_modules', '.package-lock.json'), { force: true });
  const env = { ...process.env, [NO_PREPARE]: '1' };
  const { status, error } = await run('installing', command, argv, { env, stdio: 'inherit' });
  if (status !== 0) fail(`npm ci failed${error ? `: ${error.message}` : '; its messages above say why'}`);
}

/** Returns the program and arguments that run npm: inside `npm run` the one that is running, else the one on the path. */
export function npmCommand(args) {
  const npm = process.env.npm_execpath;
  if (npm?.endsWith('.js')) return [process.execPath, [npm, ...args]];
  // On Windows npm is a .cmd file, which only the shell runs.
  return isWindows ? [process.env.ComSpec ?? 'cmd.exe', ['/d', '/c', 'npm', ...args]] : ['npm', args];
}

/** Another process installs or builds here. */
function wait(pid, lock) {
  say(`process ${pid} installs or builds here already; waiting for it (if it does not, remove ${lock})`);
}

/**
 * Runs a program to its end. Ctrl-C kills it with all that it started, before we end: what it has done counts only when
 * it is complete, and who starts again meanwhile must not have two of them in one folder.
 * @param doing said again and again while it takes long
 */
async function run(doing, command, argv, { env = process.env, stdio = ['ignore', 'pipe', 'pipe'] } = {}) {
  let interruption;
  let child;
  const interrupt = (signal) => {
    interruption ??= signal;
    killGroup(child.pid);
  };
  for (const signal of SIGNALS) process.on(signal, interrupt);
  const began = Date.now();
  const timer = setInterval(() => say(`still ${doing}, ${Math.round((Date.now() - began) / 1000)} s`), SILENCE_MS);
  const result = await new Promise((resolve) => {
    // On Windows a detached program has no console, and each of its children would open a window.
    child = spawn(command, argv, { cwd: root, env, stdio, detached: !isWindows });
    child.stdout?.on('data', (chunk) => interruption ?? process.stdout.write(chunk));
    child.stderr?.on('data', (chunk) => interruption ?? process.stderr.write(chunk));
    child.once('error', (error) => resolve({ status: null, error }));
    // `close` waits for every process that holds the pipes: the compiler's launcher exits before the compiler.
    child.once('close', (status) => resolve({ status }));
  });
  clearInterval(timer);
  for (const signal of SIGNALS) process.off(signal, interrupt);
  if (interruption !== undefined) process.exit(128 + constants.signals[interruption]);
  return result;
}

function killGroup(pid) {
  try {
    if (isWindows) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
    else process.kill(-pid, 'SIGKILL');
  } catch {
    // The process has ended already.
  }
}

/**
 * npm writes node_modules/.package-lock.json when an installation is complete. It is ours if every package in it has
 * the version and checksum of package-lock.json, only optional ones (of other platforms) are missing, and its folder is
 * there.
 */
function isInstalled() {
  const wanted = readJson(join(root, 'package-lock.json'))?.packages;
  const present = readJson(join(root, 'node_modules', '.package-lock.json'))?.packages;
  if (!wanted) fail('package-lock.json is missing or damaged');
  if (!present) return false;
  // The build needs the types of Keel's own optional dependencies.
  const optional = Object.keys(wanted['']?.optionalDependencies ?? {});
  if (optional.some((name) => present[`node_modules/${name}`] === undefined)) return false;
  for (const [path, pkg] of Object.entries(wanted)) {
    if (path === '') continue;
    const have = present[path];
    if (
      have === undefined
        ? !pkg.optional
        : have.version !== pkg.version || (pkg.integrity ?? have.integrity) !== have.integrity
    )
      return false;
  }
  // Somebody may have taken a folder away since.
  return Object.keys(present).every((path) => path in wanted && existsSync(join(root, path, 'package.json')));
}

const BUILDERS = ['scripts/bundle.mjs', 'scripts/bundle-page.mjs', 'scripts/declarations.mjs', 'scripts/ensure.mjs'];

/**
 * Compiles src/ into dist/ unless dist/ is of exactly these sources.
 * @param options.force build in any case
 * @param options.loose keep what was emitted although there are type errors (for work in progress)
 */
export async function ensureBuilt({ force = false, loose = false } = {}) {
  const stamp = sourceHash(['src', 'tsconfig.json', 'tsconfig.build.json', ...BUILDERS]);
  await ensureFolder('dist', stamp, { force, loose }, async (next) => {
    say('building (tsc) ...');
    if (!(await compile('tsconfig.build.json', next)) && !loose) fail('the build failed');
    copyAssets(join(root, 'src'), next);
    const bundle = [join(root, 'scripts', 'bundle.mjs'), next];
    const packed = await run('packing the programs', process.execPath, bundle);
    if (packed.status !== 0) fail('packing the programs failed');
    for (const bin of Object.values(readJson(join(root, 'package.json')).bin)) {
      const file = join(next, relative('dist', bin));
      if (existsSync(file)) chmodSync(file, 0o755);
    }
  });
}

/** bench/ and what it needs, into dist-bench/bench. */
export async function ensureBenchBuilt() {
  await ensureProgramsBuilt({ folder: 'bench', out: 'dist-bench', config: 'tsconfig.bench.json' });
}

/** test/suites/ (the runs with real processes) and what it needs, into dist-suites/test/suites. */
export async function ensureSuitesBuilt() {
  await ensureProgramsBuilt({ folder: 'test/suites', out: 'dist-suites', config: 'tsconfig.suites.json' });
}

/**
 * Compiles a folder of programs, and the parts of test/support/ that they use, with src/ as a link to
 * dist/: what they try is the code that is shipped.
 */
async function ensureProgramsBuilt({ folder, out, config }) {
  await ensureBuilt();
  const shared = [
    'test/support',
    'test/kube/support',
    'test/sim/support',
    'test/faults',
    'test/base/h2',
    'test/store/storage',
    'test/store/raft/support',
    'test/store/mvcc/support',
    'test/store/rpc/support',
    'test/base/wire',
  ];
  const stamp = sourceHash([folder, ...shared, 'src', 'tsconfig.json', config]);
  await ensureFolder(out, stamp, {}, async (next) => {
    say(`building ${folder} (tsc) ...`);
    if (!(await compile(config, next))) fail(`the build of ${folder} failed`);
    // The compiler follows the imports and emits src/ as well; that copy is not used.
    rmSync(join(next, 'src'), { recursive: true, force: true });
    // A junction needs no privilege on Windows. Other systems ignore the type.
    symlinkSync(join('..', 'dist'), join(next, 'src'), 'junction');
    copyAssets(join(root, folder), join(next, folder));
  });
}

/**
 * Lets `build` fill a folder beside the one of this name, and moves it into place, so that a half-built one is never
 * seen. Does nothing where the folder has this stamp already.
 */
async function ensureFolder(name, stamp, { force = false, loose = false }, build) {
  const place = join(root, name);
  const isBuilt = () => !force && readText(join(place, '.build-stamp')) === stamp;
  if (isBuilt()) return;
  const make = async () => {
    if (isBuilt()) return;
    const next = workFolder();
    await build(next);
    if (!loose) writeFileSync(join(next, '.build-stamp'), stamp);
    await swap(next, place);
  };
  await alone(root, make, wait);
}

/** A folder for a build in progress, gone when this process ends, however it ends. */
function workFolder() {
  const folder = join(root, `dist.${process.pid}`);
  const remove = () => rmSync(folder, { recursive: true, force: true });
  remove();
  process.once('exit', remove);
  return folder;
}

/** @returns whether there were no errors */
export async function compile(config, outDir) {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const args = [tsc, '-p', config, '--outDir', outDir, ...(process.stdout.isTTY ? ['--pretty'] : [])];
  const { status, error } = await run('compiling', process.execPath, args);
  if (error) fail(error.message);
  return status === 0;
}

/** Copies run-time files that are not TypeScript (a worker's .mjs, a .json) to the compiled files. */
function copyAssets(from, to) {
  for (const file of listFiles(from)) {
    if (/\.(tsx?|md)$/.test(file)) continue;
    mkdirSync(dirname(join(to, file)), { recursive: true });
    cpSync(join(from, file), join(to, file));
  }
}

async function swap(next, place) {
  const old = `${place}.old.${process.pid}`;
  if (existsSync(place)) await rename(place, old);
  await rename(next, place);
  rmSync(old, { recursive: true, force: true, maxRetries: 5 });
}

/** Windows renames no folder in which a file is open, and a virus scanner opens every new one. Tries for half a minute. */
async function rename(from, to) {
  for (let tries = 1; ; tries++) {
    try {
      return renameSync(from, to);
    } catch (error) {
      if (!isWindows || !['EPERM', 'EACCES', 'EBUSY'].includes(error.code) || tries === 150) throw error;
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }
}

/** A hash over the names and contents of files and folders: a checkout changes times, an edit may not. */
function sourceHash(paths) {
  const hash = createHash('sha256');
  hash.update(readText(join(root, 'node_modules/typescript/package.json')) ?? '');
  for (const path of paths) {
    const full = join(root, path);
    const isDirectory = statSync(full, { throwIfNoEntry: false })?.isDirectory() ?? false;
    for (const file of isDirectory ? listFiles(full).map((name) => join(path, name)) : [path]) {
      const content = readFileSync(join(root, file));
      hash.update(`${file.split(sep).join('/')}\0${content.length}\0`).update(content);
    }
  }
  return hash.digest('hex');
}

/** Paths of all files below `folder`, relative to it, sorted. */
function listFiles(folder) {
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath ?? entry.path, entry.name)))
    .sort();
}

function readText(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

function readJson(file) {
  const text = readText(file);
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined; // damaged is as good as missing: the caller decides
  }
}

export function say(message) {
  process.stderr.write(`keel: ${message}\n`);
}

export function fail(message) {
  say(message);
  process.exit(1);
}
