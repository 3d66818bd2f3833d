import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { onPath, REPO_ROOT } from '../../support/programs/binaries.js';

type Command = readonly [program: string, ...args: string[]];

/** A small program that a user of one client library would write; its sources lie in the folder of its name. */
export interface ClientProgram {
  readonly name:
    | 'python'
    | 'python-json'
    | 'erlang'
    | 'go'
    | 'java'
    | 'rust'
    | 'node'
    | `kube-${'python' | 'go' | 'java' | 'fabric8' | 'node'}`;
  /** The client library, for the table. */
  readonly library: string;
  /** Programs that must be on PATH to install the client. */
  readonly tools: readonly string[];
  /** Installs the library and builds the program, in a copy of its sources. Default: nothing to do. */
  readonly install?: (folder: string) => Command[];
  readonly run: (folder: string) => Command;
}

const SOURCES = join(REPO_ROOT, 'test', 'suites', 'clients');
const PROTOS = ['authpb', 'mvccpb', 'etcdserverpb', 'v3lockpb'].map((name) => `${name}.proto`);
const PROTOC = join('venv', 'bin', 'python-grpc-tools-protoc');
const PYTHON_PACKAGES: readonly Command[] = [
  ['python3', '-m', 'venv', 'venv'],
  [join('venv', 'bin', 'python'), '-m', 'pip', 'install', '--quiet', '--requirement', 'requirements.txt'],
];
const JARS: Command = ['mvn', '--quiet', '--batch-mode', 'dependency:copy-dependencies', '-DoutputDirectory=lib'];
export const inJava = (folder: string, name: string): Command => [
  'java',
  '-cp',
  [folder, join(folder, 'lib', '*')].join(':'),
  name,
];

export const PROGRAMS: readonly ClientProgram[] = [
  {
    name: 'python',
    library: 'grpcio',
    tools: ['python3'],
    install: () => [
      ...PYTHON_PACKAGES,
      [PROTOC, `--proto_path=${join(REPO_ROOT, 'proto')}`, '--python_out=.', '--grpc_python_out=.', ...PROTOS],
    ],
    run: (folder) => [join(folder, 'venv', 'bin', 'python'), join(folder, 'load.py')],
  },
  {
    name: 'python-json',
    library: 'etcd3gw',
    tools: ['python3'],
    install: () => [...PYTHON_PACKAGES],
    run: (folder) => [join(folder, 'venv', 'bin', 'python'), join(folder, 'load.py')],
  },
  {
    name: 'erlang',
    library: 'eetcd',
    tools: ['apt-get', 'dpkg-deb'],
    install: () => [['sh', 'install.sh']],
    run: (folder) => ['sh', join(folder, 'erl.sh'), '-run', 'load', 'main'],
  },
  {
    name: 'go',
    library: 'clientv3',
    tools: ['go'],
    install: () => [['go', 'build', '-o', 'load', '.']],
    run: (folder) => [join(folder, 'load')],
  },
  {
    name: 'java',
    library: 'jetcd',
    tools: ['java', 'javac', 'mvn'],
    install: () => [JARS, ['javac', '-cp', join('lib', '*'), 'Load.java', 'Limits.java', 'Follow.java']],
    run: (folder) => inJava(folder, 'Load'),
  },
  {
    name: 'rust',
    library: 'etcd-client',
    tools: ['cargo'],
    install: () => [['cargo', 'build', '--quiet', '--release']],
    run: (folder) => [join(folder, 'target', 'release', 'load')],
  },
  {
    name: 'node',
    library: 'etcd3',
    tools: [],
    run: () => [process.execPath, join(SOURCES, 'node', 'load.mjs')],
  },
];

/** Kubernetes clients, for `keel kube`. */
export const INFORMERS: readonly ClientProgram[] = [
  {
    name: 'kube-python',
    library: 'kubernetes',
    tools: ['python3'],
    install: () => [...PYTHON_PACKAGES],
    run: (folder) => [join(folder, 'venv', 'bin', 'python'), join(folder, 'informer.py')],
  },
  {
    name: 'kube-go',
    library: 'client-go',
    tools: ['go'],
    install: () => [['go', 'build', '-o', 'informer', '.']],
    run: (folder) => [join(folder, 'informer')],
  },
  ...(['java', 'fabric8'] as const).map(
    (name): ClientProgram => ({
      name: `kube-${name}`,
      library: name === 'java' ? 'client-java' : 'fabric8',
      tools: ['java', 'javac', 'mvn'],
      install: () => [JARS, ['javac', '-cp', join('lib', '*'), 'Informer.java']],
      run: (folder) => inJava(folder, 'Informer'),
    }),
  ),
  {
    name: 'kube-node',
    library: '@kubernetes/client-node',
    tools: [],
    run: () => [process.execPath, join(SOURCES, 'kube-node', 'informer.mjs')],
  },
];

/** Where installed clients are kept: KEEL_TEST_CLIENTS, else a folder of the user's cache. */
export function cacheFolder(): string {
  const cache = process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
  return process.env.KEEL_TEST_CLIENTS || join(cache, 'keel-clients');
}

/** The program is installed, and of today's sources. */
export function isAtHand(program: ClientProgram, cache: string): boolean {
  if (!program.install) return true;
  const stamp = join(cache, program.name, '.stamp');
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === sourceHash(program);
}

/**
 * Installs a client by its package manager, unless that is done.
 * @returns why it cannot be used, or undefined
 */
export async function install(program: ClientProgram, cache: string): Promise<string | undefined> {
  if (isAtHand(program, cache)) return undefined;
  const missing = program.tools.filter((tool) => onPath(tool) === undefined);
  if (missing.length > 0) return `no ${missing.join(', no ')} on PATH`;
  const folder = join(cache, program.name);
  mkdirSync(folder, { recursive: true });
  rmSync(join(folder, '.stamp'), { force: true });
  cpSync(join(SOURCES, program.name), folder, { recursive: true });
  const env = { ...process.env };
  // The Rust client compiles etcd's .proto files; Python's package brings a compiler where the system has none.
  if (program.name === 'rust' && !env.PROTOC && onPath('protoc') === undefined) {
    env.PROTOC = join(cache, 'python', PROTOC);
    if (!existsSync(env.PROTOC)) return 'no protoc on PATH, nor the Python client, which brings one';
  }
  for (const command of program.install?.(folder) ?? []) {
    const problem = await runToEnd(command, folder, env);
    if (problem !== undefined) return problem;
  }
  writeFileSync(join(folder, '.stamp'), sourceHash(program));
  return undefined;
}

/** @returns the program's output if it failed */
function runToEnd([program, ...args]: Command, cwd: string, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const child = spawn(program.includes('/') ? join(cwd, program) : program, args, { cwd, env });
  let said = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (said += chunk));
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`${program}: ${error.message}`));
    child.once('close', (status) => {
      const end = said.trim().split('\n').slice(-8).join('\n');
      resolve(status === 0 ? undefined : `${program} ${args[0]} ended with status ${status}\n${end}`);
    });
  });
}

function sourceHash({ name }: ClientProgram): string {
  const hash = createHash('sha256');
  const files = readdirSync(join(SOURCES, name), { withFileTypes: true, recursive: true }).filter((f) => f.isFile());
  const paths = files.map((file) => join(file.parentPath, file.name));
  if (name === 'python') paths.push(...PROTOS.map((file) => join(REPO_ROOT, 'proto', file)));
  for (const path of paths.sort()) hash.update(readFileSync(path)).update('\0');
  return hash.digest('hex');
}
