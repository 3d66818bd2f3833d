import { JsonLogger } from '../../base/env/logs/json-logger.js';
import { prefetch } from '../../base/env/reread/file-reader.js';
import { requireNode } from '../../base/release/node-version.js';
import { ETCD_VERSION, KEEL_VERSION } from '../../base/release/versions.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { redactedArgs } from '../../base/util/text/redact.js';
import { SUPERVISED } from '../../cluster/member-channel.js';
import type { RunningMember, StartOptions } from '../../index.js';
import { startMember } from '../../index.js';
import { isDataFailure } from '../../store/embed/start-member.js';
import { STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { sizeHeapFor } from '../../tools/v8/size-heap.js';
import { outliveReaders } from './closed-pipes.js';
import { inertGateWarnings } from './flags/feature-gates.js';
import type { Parsed } from './flags/flag-set.js';
import { FlagValueError, parseLine, ShadowedError, UsageError, withVariables } from './flags/flag-set.js';
import { besideFile, readConfigFile } from './server/config-file.js';
import { createLogger, toggleDebug } from './server/logging.js';
import type { ServerConfig } from './server/server-config.js';
import { ConfigError, serverConfig } from './server/server-config.js';
import { SHORT_USAGE, serverFlags, serverUsage } from './server/server-flags.js';
import { obeyParent } from './server/supervised.js';
import { notifySystemd } from './server/systemd.js';

/** `keel server`, and plain `keel --name …`. Sets the process's exit status; returns when the member has stopped. */
export async function serverCommand(args: readonly string[]): Promise<void> {
  if (args.some((arg) => arg === '-h' || arg === '--h' || arg === '--help' || arg === '-help')) {
    process.stdout.write(serverUsage());
    return;
  }
  let line: Parsed;
  let parsed: Parsed;
  let config: ServerConfig;
  let logger: JsonLogger;
  try {
    line = parseLine(serverFlags, args);
    if (line.values.get('version') === true) {
      printVersion();
      return;
    }
    parsed = await settings(line, process.env);
    config = serverConfig(parsed);
    logger = createLogger(config.log);
  } catch (err) {
    reportFlagError(err);
    return;
  }
  requireNode();
  await run(config, line, parsed, logger);
}

/**
 * Collects the settings: from the configuration file if there is one, else from command line and variables. The variable that the
 * image sets is only a default: it also holds beside a file, and it does not conflict with its flag.
 */
async function settings(line: Parsed, { ETCD_IMPORT_ETCD_DATA, ...env }: NodeJS.ProcessEnv): Promise<Parsed> {
  const file = (line.values.get('config-file') as string) || env.KEEL_CONFIG_FILE || env.ETCD_CONFIG_FILE || '';
  const parsed =
    file === '' ? withVariables(serverFlags, line, env, ['ETCD', 'KEEL']) : await fromFile(file, line, env);
  if (parsed.given.has('import-etcd-data')) return parsed;
  return { ...parsed, ...withVariables(serverFlags, parsed, { ETCD_IMPORT_ETCD_DATA }, ['ETCD']) };
}

async function fromFile(path: string, line: Parsed, env: NodeJS.ProcessEnv): Promise<Parsed> {
  return besideFile(serverFlags, await readConfigFile(serverFlags, path), line, env);
}

function optionsOf({ options, member }: ServerConfig): StartOptions {
  return { ...options, config: member };
}

async function rereadOptions(file: string, line: Parsed): Promise<StartOptions> {
  await prefetch([file]);
  return optionsOf(serverConfig(await settings(line, process.env)));
}

/** Prints etcd's four lines; test suites for etcd parse the first. */
function printVersion(): void {
  process.stdout.write(
    [
      `etcd Version: ${ETCD_VERSION}`,
      `Git SHA: keel-${KEEL_VERSION}`,
      `Go Version: node ${process.version}`,
      `Go OS/Arch: ${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`,
      '',
    ].join('\n'),
  );
}

/** Reports wrong flags as etcd does: usage on stderr and status 2, or a log line and status 1. */
function reportFlagError(err: unknown): void {
  if (err instanceof UsageError) {
    process.stderr.write(`${err.message}\n${SHORT_USAGE}\n`);
    process.exitCode = 2;
    return;
  }
  if (!(err instanceof FlagValueError) && !(err instanceof ConfigError)) throw err;
  process.exitCode = 1;
  const log = new JsonLogger({ caller: 'cli/keel/server.ts' });
  if (err instanceof ShadowedError) {
    log.log('fatal', err.message, { 'environment-variable': err.variable });
    return;
  }
  log.info('Running: ', { args: redactedArgs(process.argv.slice(1)) });
  log.warn('failed to verify flags', { error: err.message });
}

function logSettings(log: Logger, { given, notes, values }: Parsed): void {
  for (const { level, msg, fields } of notes) log[level](msg, fields);
  log.info('Running: ', { args: redactedArgs(process.argv.slice(1)) });
  for (const flag of serverFlags) {
    if (!given.has(flag.name)) continue;
    if (flag.name.startsWith('experimental-')) {
      log.warn(`--${flag.name} is deprecated; see --help for the name it has now`);
    }
    if (flag.inert !== undefined) log.warn(`--${flag.name} has no effect here: ${flag.inert}`);
  }
  for (const warning of inertGateWarnings({ given, values })) log.warn(warning);
  const retention = values.get('auto-compaction-retention') as string;
  if (values.get('auto-compaction-mode') === 'revision' && /[^\d+]/.test(retention)) {
    log.warn(
      `--auto-compaction-retention=${retention} keeps one revision for each nanosecond, so that nothing is compacted; use --auto-compaction-mode=periodic`,
    );
  }
}

async function run(config: ServerConfig, line: Parsed, parsed: Parsed, logger: JsonLogger): Promise<void> {
  const log = logger.with({ caller: 'cli/keel/server.ts' });
  outliveReaders();
  logSettings(log, parsed);
  if (parsed.values.get('adaptive-compaction') && !config.member.compactNearQuota) {
    log.info('--adaptive-compaction is replaced by your --auto-compaction-retention or --auto-compaction-mode');
  }
  process.on('SIGUSR2', () => toggleDebug(logger, config.log.level));
  // A start may wait for other members for long, and PID 1 of a container ignores a signal that has no handler.
  if (process.pid === 1) for (const signal of STOP_SIGNALS) process.on(signal, endBySignal);
  // Other process managers also have an IPC channel, and may close it at any time.
  const start = process.env[SUPERVISED] === '1' ? obeyParent() : startMember;
  try {
    if (process.env.GOFAIL_FAILPOINTS || process.env.GOFAIL_HTTP) await startFailpoints(log);
    const followBudgetOf = sizeHeapFor(config.member);
    const { file } = parsed;
    const options = {
      ...optionsOf(config),
      logger,
      ...(file && { rereadOptions: () => rereadOptions(file, line) }),
    };
    // With --members-file a removed member starts again, and joins once it is listed.
    do {
      const member = await start(options);
      followBudgetOf(member);
      if ((await serve(member, log)) === 'stopped') return;
    } while (config.member.membersFile);
  } catch (err) {
    const fields = isDataFailure(err) ? { 'data-dir': config.member.dataDir } : {};
    log.error('failed to start the member', { error: (err as Error).message, ...fields });
    process.exitCode = 1;
    return;
  }
  process.exit(0);
}

/** Waits until a signal has stopped the member, or its cluster has removed it. */
async function serve(member: RunningMember, log: Logger): Promise<'stopped' | 'removed'> {
  let stopping = false;
  const stop = (signal: NodeJS.Signals): void => {
    if (stopping) return;
    stopping = true;
    log.info('received signal; shutting down', { signal: signal === 'SIGINT' ? 'interrupt' : 'terminated' });
    // Wait for the child process that notifies systemd: it must end before we do.
    Promise.all([member.stop(), notifySystemd(process.env, 'STOPPING=1', log)]).then(
      () => endBySignal(signal),
      (err: unknown) => {
        log.error('failed to stop', { error: String(err) });
        process.exit(1);
      },
    );
  };
  for (const signal of STOP_SIGNALS) process.on(signal, stop).off(signal, endBySignal);
  member.ready.then(
    () => notifySystemd(process.env, 'READY=1', log),
    () => {},
  );
  await member.ended;
  if (stopping) return 'stopped';
  for (const signal of STOP_SIGNALS) process.on(signal, endBySignal).off(signal, stop);
  return 'removed';
}

/**
 * Starts etcd's failpoints, as its runtime does before anything else.
 * @throws GofailError for a wrong setting
 */
async function startFailpoints(log: Logger): Promise<void> {
  const { Gofail } = await import('./server/gofail/gofail.js');
  const gofail = await Gofail.start(process.env);
  log.warn('failpoints are on: for tests only', { 'gofail-http': gofail?.address ?? '' });
}

/**
 * Ends the process by the signal that stopped it, so that its parent sees the reason. PID 1 and Windows cannot do that, and exit.
 */
function endBySignal(signal: NodeJS.Signals): void {
  if (process.pid === 1 || process.platform === 'win32') process.exit(0);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}
