import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { requireNode } from '../../base/release/node-version.js';
import { didYouMean } from '../../base/util/text/did-you-mean.js';
import type { ClusterConfig } from '../../cluster/index.js';
import { ClusterConfigError, loadClusterConfig, readRunFile, Supervisor, sendControl } from '../../cluster/index.js';
import { TERMINAL_STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { outliveReaders } from './closed-pipes.js';
import { FlagValueError, parseLine, UsageError } from './flags/flag-set.js';
import { acceptedKubeFlags } from './kube/kube-flags.js';
import { serverFlags } from './server/server-flags.js';

/** Simulated nodes of the API beside the cluster, so that a first deployment runs. */
const KUBE_NODES = 3;

export const USAGE = `Usage:

  keel cluster up              start the members of cluster.config.json; Ctrl-C stops them
  keel cluster status          leader, term, revision and lag of the running cluster
  keel cluster stop            stop it
  keel cluster kill NAME       kill -9 one member
  keel cluster restart NAME    stop one member if it is running, and start it

Flags:

  --config FILE    default: cluster.config.json in the working directory
  --tls            with up: TLS and client certificates on all ports; the cluster keeps them from then on
  --kube           with up: a Kubernetes API on the cluster too, with ${KUBE_NODES} simulated nodes
  --kube-FLAG=...  a flag of that API, e.g. --kube-secure-port=0; see "keel kube --help"
`;

/** Example in the package, two folders above the program. */
const EXAMPLE = fileURLToPath(new URL('../../../cluster.config.json', import.meta.url));
const KNOWN = new Set(serverFlags.map((flag) => flag.name));
const COMMANDS = ['up', 'status', 'stop', 'kill', 'restart'];

/** `keel cluster …`. Sets the process's exit status. */
export async function clusterCommand(args: readonly string[]): Promise<void> {
  const words: string[] = [];
  let file = 'cluster.config.json';
  let kube: string[] | null = null;
  let tls = false;
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string;
    if (arg === '-h' || arg === '--help') return void process.stdout.write(USAGE);
    if (arg === '--tls') tls = true;
    else if (arg === '--kube') kube ??= [];
    else if (arg.startsWith('--kube-')) (kube ??= []).push(`--${arg.slice('--kube-'.length)}`);
    else if (arg.startsWith('--config=')) file = arg.slice('--config='.length);
    else if (arg === '--config') file = args[++i] ?? '';
    else if (arg.startsWith('-')) {
      return fail(`unknown flag: ${arg}${didYouMean(arg.replace(/=.*/, ''), ['--config', '--kube', '--tls'])}`, 2);
    } else words.push(arg);
  }
  const [command, name, ...rest] = words;
  if (command === undefined || !COMMANDS.includes(command)) {
    return fail(
      command === undefined ? 'a command is missing' : `unknown command "${command}"${didYouMean(command, COMMANDS)}`,
      2,
    );
  }
  const named = command === 'kill' || command === 'restart';
  if (named && name === undefined) return fail(`keel cluster ${command}: the member's name is missing`, 2);
  if (rest.length > 0 || (!named && name !== undefined)) return fail(`keel cluster ${command}: too many arguments`, 2);
  if (kube !== null && command !== 'up') return fail('--kube goes with "keel cluster up"', 2);
  if (tls && command !== 'up') return fail('--tls goes with "keel cluster up"', 2);
  if (command === 'up') requireNode();
  let config: ClusterConfig;
  let notes: string[] = [];
  try {
    config = loadClusterConfig(file, KNOWN);
    // A cluster created with TLS keeps it: its members know each other by https URLs.
    if (command === 'up' && (tls || existsSync(join(config.dataDir, 'pki', 'etcd')))) {
      const { secured } = await import('./cluster-tls.js');
      const cluster = secured(config);
      config = cluster.config;
      notes = [cluster.note];
      kube?.unshift(...cluster.kubeFlags);
    } else if (kube !== null) {
      notes = [
        'the members accept clients without a certificate: every user of this machine can read all Secrets; use --tls',
      ];
    }
  } catch (err) {
    if (!(err instanceof ClusterConfigError)) throw err;
    return fail(existsSync(file) ? err.message : `${err.message}, copy ${EXAMPLE} as a start`, 1);
  }
  if (command === 'up') {
    try {
      return await up(config, kube === null ? null : withNodes(kube), notes);
    } catch (err) {
      if (!(err instanceof UsageError) && !(err instanceof FlagValueError)) throw err;
      const message = err.message.replace(/^flag provided but not defined/, 'unknown flag');
      return fail(message.replace(/(?<= )--?(?=[a-z])/g, '--kube-'), 2);
    }
  }
  await sendCommand(config, command as 'status' | 'stop' | 'kill' | 'restart', name);
}

function fail(message: string, status: number): void {
  process.stderr.write(status === 2 ? `Error: ${message}\n\n${USAGE}` : `Error: ${message}\n`);
  process.exitCode = status;
}

/** @throws UsageError, FlagValueError with the flag names of `keel kube` */
function withNodes(given: readonly string[]): readonly string[] {
  const { given: told } = parseLine(acceptedKubeFlags, given);
  return told.has('nodes') || told.has('node') ? given : [`--nodes=${KUBE_NODES}`, ...given];
}

async function up(config: ClusterConfig, kube: readonly string[] | null, notes: readonly string[]): Promise<void> {
  const keel = fileURLToPath(new URL('../keel.js', import.meta.url));
  const supervisor = new Supervisor(config, {
    command: [process.execPath, keel, 'server'],
    write: (line) => process.stdout.write(`${line}\n`),
  });
  let api: Promise<{ stop(): Promise<void> } | null> = Promise.resolve(null);
  const stop = (): void => {
    // Stop the API first, so that its last requests still reach the store.
    void api.then((running) => running?.stop()).then(() => supervisor.stop());
  };
  for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, stop);
  outliveReaders();
  try {
    if (!(await supervisor.start())) return;
  } catch (err) {
    return fail((err as Error).message, 1);
  }
  const clients = config.members.flatMap((member) => member.clientUrls);
  process.stdout.write(`keel: starting ${config.members.length} members; clients: ${clients.join(',')}\n`);
  const page = pageOf(config);
  if (page !== null) process.stdout.write(`keel: to look at it, open ${page}\n`);
  for (const note of notes) process.stdout.write(`keel: ${note}\n`);
  if (kube !== null) {
    const { localKube } = await import('./kube.js');
    // Members go on without it if it fails: their clients may not need it.
    api = localKube(config.dataDir, clients, kube);
  }
  // Do not wait for the API here: it may wait forever for a store that never starts.
  process.exit((await supervisor.ended) ? 1 : 0);
}

/** Address of the page; null: it is off, or browsers would need a client certificate. */
function pageOf({ members }: ClusterConfig): string | null {
  const member = members.find(({ flags }) => flags.ui !== 'false' && flags['enable-grpc-gateway'] !== 'false');
  const url = member?.clientUrls.find((one) => one.startsWith('http:'));
  return url === undefined ? null : `${url}/ui/`;
}

async function sendCommand(
  config: ClusterConfig,
  command: 'status' | 'stop' | 'kill' | 'restart',
  name?: string,
): Promise<void> {
  const run = await readRunFile(config.dataDir);
  if (run === null) return fail(`no cluster is running on ${config.dataDir}; start it with "keel cluster up"`, 1);
  try {
    const reply = await sendControl(run, name === undefined ? { command } : { command, member: name });
    if (reply.ok) process.stdout.write(`${reply.message}\n`);
    else fail(reply.message, 1);
  } catch (err) {
    fail(`the cluster does not respond: ${(err as Error).message}`, 1);
  }
}
