import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireNode } from '../../../base/release/node-version.js';
import type { ClusterConfig } from '../../../cluster/index.js';
import {
  hasData,
  loadClusterConfig,
  logFilePath,
  mustBeStartable,
  mustNotRun,
  Supervisor,
  writeDefaultConfig,
} from '../../../cluster/index.js';
import { TERMINAL_STOP_SIGNALS } from '../../../tools/terminal/stop-signals.js';
import { FlagError } from '../../common/flags.js';
import { programPath, shellDirectory } from '../../common/hints.js';
import { outliveReaders } from '../closed-pipes.js';
import { FlagValueError, parseLine, UsageError } from '../flags/flag-set.js';
import { acceptedKubeFlags } from '../kube/kube-flags.js';
import { serverFlags } from '../server/server-flags.js';
import type { CommandLine } from './command-line.js';
import { KUBE_NODES, newSizeOf } from './command-line.js';
import { detach, reportRefusal, reportToStarter, takeDetachedMark } from './detach.js';
import { appendToLog, openLog, show } from './output.js';
import { pasteable } from './pasteable.js';
import { readData } from './read-data.js';

/** The Kubernetes API may never stop if its store has no quorum. */
const KUBE_STOP_MS = 60_000;

export function loadConfig(file: string): ClusterConfig {
  return loadClusterConfig(file, new Set(serverFlags.map(({ name }) => name)));
}

/** `keel cluster up`. @param args the whole command line, which a detached cluster gets too */
export async function up(line: CommandLine, args: readonly string[]): Promise<void> {
  requireNode();
  const { file, flags } = line;
  const kube = flags.has('kube') ? withNodes(line.kubeFlags) : null;
  if (!flags.has('config') && !existsSync(file)) {
    writeDefaultConfig(file, newSizeOf(line));
    show(`keel: there was no ${file} here, so the default one was written; --config FILE names another file`);
  }
  const config = loadConfig(file);
  const size = config.members.length;
  if (Number(flags.get('members') ?? size) !== size) {
    throw new Error(
      `--members ${flags.get('members')} contradicts ${file}, which has ${size}. Leave the flag out; "keel cluster add" then adds a member`,
    );
  }
  const isDetached = takeDetachedMark();
  if (!flags.has('detach') || isDetached) return supervise(config, { hasTls: flags.has('tls'), kube, isDetached });
  // Decide here too, because a rejected start must not empty the log of the last run.
  await mustNotRun(config.dataDir);
  const tls = hasCertificates(config) && config.members.some(hasData) ? await import('../cluster-tls.js') : null;
  await mustBeStartable(tls?.secured(config).config ?? config, readData);
  await detach(config, args);
}

/** A cluster created with TLS keeps it: its members know each other by https URLs. */
function hasCertificates({ dataDir }: ClusterConfig): boolean {
  return existsSync(join(dataDir, 'pki', 'etcd'));
}

/** @throws FlagError */
function withNodes(given: readonly string[]): readonly string[] {
  try {
    const { given: told } = parseLine(acceptedKubeFlags, given);
    return told.has('nodes') || told.has('node') ? given : [`--nodes=${KUBE_NODES}`, ...given];
  } catch (err) {
    if (!(err instanceof UsageError) && !(err instanceof FlagValueError)) throw err;
    const message = err.message.replace(/^flag provided but not defined/, 'unknown flag');
    throw new FlagError(message.replace(/(?<= )--?(?=[a-z])/g, '--kube-'));
  }
}

interface UpOptions {
  readonly hasTls: boolean;
  /** The flags of the Kubernetes API, or null if there is none. */
  readonly kube: readonly string[] | null;
  readonly isDetached: boolean;
}

async function supervise(plain: ClusterConfig, { hasTls, kube, isDetached }: UpOptions): Promise<void> {
  const { file, dataDir } = plain;
  const tls = hasTls || hasCertificates(plain) ? await import('../cluster-tls.js') : null;
  const removeUnusedCertificates = tls?.certificateRemover(plain);
  const { config = plain, kubeFlags = [], note } = tls?.secured(plain) ?? {};
  const hasLog = process.stdout.isTTY === true;
  let log: number | undefined;
  const write = (text: string): void => {
    const line = text.startsWith('keel: ') ? pasteable(text, file) : text;
    if (log !== undefined) appendToLog(log, line);
    show(line, supervisor.subjects);
  };
  let api: Promise<{ stop(): Promise<void> } | null> = Promise.resolve(null);
  const supervisor: Supervisor = new Supervisor(config, {
    command: [process.execPath, programPath('keel'), 'server'],
    write,
    readData,
    reread: (running) => tls?.securedAs(running, loadConfig(file)) ?? loadConfig(file),
    beforeStop: () => Promise.race([api.then((running) => running?.stop()), sleep(KUBE_STOP_MS)]),
    isDetached,
    hasLog,
  });
  for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, () => void supervisor.stop());
  outliveReaders();
  let hasStarted: boolean;
  try {
    hasStarted = await supervisor.start();
  } catch (err) {
    await removeUnusedCertificates?.();
    if (!isDetached) throw err;
    return reportRefusal(err as Error);
  }
  if (!hasStarted) return removeUnusedCertificates?.();
  try {
    if (hasLog) log = openLog(dataDir);
  } catch (err) {
    write(`keel: the members run without a full log: ${(err as Error).message}`);
  }
  const clients = config.members.flatMap((member) => member.clientUrls);
  write(`keel: starting ${config.members.length} members; clients: ${clients.join(',')}`);
  const page = pageOf(config);
  if (page !== null) write(`keel: to look at it, open ${page}`);
  if (log !== undefined) write(`keel: the members' full log is in ${relative(shellDirectory(), logFilePath(dataDir))}`);
  if (note !== undefined) write(`keel: ${note}`);

  /** The members go on if the API fails: their clients may not need it. @returns whether all that was asked for runs */
  const startKube = async (): Promise<boolean> => {
    if (kube === null) return true;
    const { localKube } = await import('../kube.js');
    if (await supervisor.untilAnyIsUp()) api = localKube(dataDir, clients, [...kubeFlags, ...kube]);
    return (await api) !== null;
  };
  const isComplete = startKube();
  if (isDetached) void reportToStarter(supervisor, isComplete);
  if (!(await supervisor.untilAnyIsUp())) await supervisor.ended.then(removeUnusedCertificates);
  process.exit((await supervisor.ended) ? 1 : 0);
}

/** Address of the page; null: it is off, or browsers would need a client certificate. */
function pageOf({ members }: ClusterConfig): string | null {
  const member = members.find(({ flags }) => flags.ui !== 'false' && flags['enable-grpc-gateway'] !== 'false');
  const url = member?.clientUrls.find((one) => one.startsWith('http:'));
  return url === undefined ? null : `${url}/ui/`;
}
