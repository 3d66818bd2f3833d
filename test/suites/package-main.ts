/** `npm run suite -- package`: installs both packages as a user would, and runs the system test, the tutorial and the client's page on them. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { checkAlone, checkBesideKeel, checkUnderJest } from '../support/client-package/checks.js';
import type { Runtime } from '../support/client-package/page.js';
import type { Program } from '../support/programs/binaries.js';
import { findProgram, missingProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { checkSize, checkUnderYarn } from '../support/programs/installation.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- package [--nodes 20,22] [--bun] [--deno] [--jest] [--yarn] [--git] [--tutorial]

  --nodes A,B   run on these releases of Node, from \`npm run tools\`; default: the Node that runs this
  --bun, --deno run the small package of the client on these too, from \`npm run tools\`
  --jest        run the small package under Jest too, from \`npm run tools\`
  --yarn        also install the package with Yarn 4, from \`npm run tools\`, and use its worker threads
  --git         install the last commit by its git URL, and not the file that \`npm pack\` makes
  --tutorial    run docs/tutorial.md too, on the first of these Nodes; it needs bash and kubectl
`;
const flags = suiteArgs(USAGE, {
  nodes: { type: 'string' },
  bun: { type: 'boolean' },
  deno: { type: 'boolean' },
  jest: { type: 'boolean' },
  yarn: { type: 'boolean' },
  git: { type: 'boolean' },
  tutorial: { type: 'boolean' },
});

function fail(problem: string): never {
  console.error(`package: ${problem}`);
  process.exit(2);
}

function nodeOf(major: string): string {
  if (!['20.0', '20', '22', '24', '26'].includes(major)) fail('--nodes takes 20.0, 20, 22, 24 and 26');
  return pathOf(`node-${major}` as Program);
}

function pathOf(program: Program): string {
  return findProgram(program) ?? fail(missingProgram(program)!);
}

function npm(cwd: string, ...args: string[]): string {
  const cli = process.env.npm_execpath ?? fail('start this with npm run suite -- package');
  return execFileSync(process.execPath, [cli, ...args], {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
}

const nodes = flags.nodes?.split(',').map(nodeOf) ?? [process.execPath];
// The client's page has `await using`, whose symbols Node 20.0 lacks.
const clientNodes = nodes.filter((node) => node !== findProgram('node-20.0'));
const runtimes = clientNodes.map((node): Runtime => [node]);
if (flags.bun) runtimes.push([pathOf('bun'), '--no-install']);
if (flags.deno) runtimes.push([pathOf('deno'), 'run', '--allow-all']);

function newProject(manifest: object): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-package-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true, maxRetries: 10 }));
  writeFileSync(join(dir, 'package.json'), JSON.stringify(manifest));
  return dir;
}

function install(dir: string, source: string): void {
  console.log(`installing ${source}`);
  npm(dir, 'install', '--no-audit', '--no-fund', '--prefer-offline', source);
}

const clientProject = newProject({ type: 'module' });
const smallPackage = npm(REPO_ROOT, 'run', '--silent', 'pack:client', '--', clientProject).trim();
install(clientProject, smallPackage);
await checkAlone(clientProject, runtimes);
if (flags.jest) await checkUnderJest(clientProject, pathOf('jest'), clientNodes);

const project = newProject({});
// The scripts would build, which is done.
const pack = () => npm(REPO_ROOT, 'pack', '--ignore-scripts', '--silent', '--pack-destination', project).trim();
const file = join(project, pack());
install(project, flags.git ? `git+${pathToFileURL(REPO_ROOT)}` : file);
checkSize(project);
if (flags.yarn)
  await checkUnderYarn(newProject({}), file, pathOf('yarn'), npm(project, 'config', 'get', 'registry').trim());
install(project, smallPackage);
await checkBesideKeel(project);

const system = fileURLToPath(new URL('system-main.js', import.meta.url));

async function passesOn(node: string): Promise<boolean> {
  const env = {
    ...process.env,
    PATH: `${dirname(node)}${delimiter}${process.env.PATH}`,
    KEEL_TEST_PROGRAM: join(project, 'node_modules', 'keel', 'dist', 'cli', 'keel.js'),
  };
  const hasTutorial = flags.tutorial && node === nodes[0];
  const child = spawn(node, [system, ...(hasTutorial ? ['--tutorial'] : [])], { env, stdio: 'inherit' });
  const [status] = await once(child, 'exit');
  return status === 0;
}

// Each run waits for half of its time, and has ports and folders of its own.
const results = await Promise.all(nodes.map(passesOn));
if (results.includes(false)) process.exitCode = 1;
