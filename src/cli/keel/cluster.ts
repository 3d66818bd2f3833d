import { nodeProblem } from '../../base/release/node-version.js';
import type { ControlRequest } from '../../cluster/index.js';
import {
  awaitAcknowledgement,
  findCluster,
  mustNotServeDeletedData,
  sendControl,
  stopCluster,
} from '../../cluster/index.js';
import { fitTo } from '../../tools/terminal/fit.js';
import { processIo } from '../../tools/terminal/io.js';
import { askPassword } from '../../tools/terminal/password.js';
import { FlagError, wantsHelp } from '../common/flags.js';
import { reportError } from '../common/keel-flags.js';
import type { CommandLine } from './cluster/command-line.js';
import { DEFAULT_FILE, delayMsOf, parseCommandLine, USAGE } from './cluster/command-line.js';
import { logs } from './cluster/logs.js';
import { pasteable } from './cluster/pasteable.js';
import { loadConfig, up } from './cluster/up.js';

/** `keel cluster …`. Sets the process's exit status. */
export async function clusterCommand(args: readonly string[]): Promise<void> {
  if (wantsHelp(args)) return void process.stdout.write(fitTo(process.stdout, USAGE));
  let file = DEFAULT_FILE;
  try {
    const line = parseCommandLine(args);
    file = line.file;
    if (line.command === 'up') await up(line, args);
    else if (line.command === 'logs') await logs(line);
    else if (line.command === 'reset') await (await import('./cluster/reset.js')).reset(line);
    else process.stdout.write(`${await send(line.command, line)}\n`);
  } catch (err) {
    const { message } = err as Error;
    // The launcher says which Node is needed.
    if (message === nodeProblem()) throw err;
    reportError('cluster', err instanceof FlagError ? err : new Error(pasteable(message, file)));
  }
}

/** Sends a command to the running cluster. @returns its answer */
async function send(command: ControlRequest['command'], line: CommandLine): Promise<string> {
  const { file, flags, names } = line;
  const [member, peer] = names;
  const byMs = command === 'slow' ? delayMsOf(line) : undefined;
  const { run } = (await findCluster(file)) ?? {};
  if (run === undefined) {
    const config = loadConfig(file);
    await mustNotServeDeletedData(config);
    throw new Error(`no cluster is running on ${config.dataDir}; start it with "keel cluster up"`);
  }
  const user = await loginOf(flags.get('user'));
  await awaitAcknowledgement(run);
  if (command === 'stop' && member === undefined) {
    await stopCluster(run);
    return 'stopped the cluster';
  }
  const json = flags.has('json');
  const request = { command, member, peer, json, oneWay: flags.has('one-way'), byMs, disk: flags.has('disk'), user };
  process.once('SIGINT', () => {
    process.stderr.write(
      pasteable(`keel: the cluster goes on with this command; "keel cluster status" shows the result\n`, file),
    );
    process.kill(process.pid, 'SIGINT');
  });
  const { ok, message } = await sendControl(run, request);
  if (!ok) throw new Error(message);
  return json ? message : fitTo(process.stdout, pasteable(message, file));
}

async function loginOf(user: string | undefined): Promise<ControlRequest['user']> {
  if (user === undefined) return undefined;
  const [name = '', ...rest] = user.split(':');
  return { name, password: rest.length > 0 ? rest.join(':') : await askPassword(processIo(), 'Password: ') };
}
