/** `keel try`: a learner that runs beside a real etcd for a while, and compares its data with etcd's. */

import { resolve } from 'node:path';
import { requireNode } from '../../base/release/node-version.js';
import { messageOf } from '../../base/util/thrown.js';
import type { Io } from '../../tools/terminal/io.js';
import { processIo } from '../../tools/terminal/io.js';
import { TERMINAL_STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { Etcd } from '../../tools/trial/etcd.js';
import { Output } from '../../tools/trial/output.js';
import { printWithFallback } from '../../tools/trial/print.js';
import type { TrialOptions } from '../../tools/trial/trial.js';
import { runTrial } from '../../tools/trial/trial.js';
import { Context } from '../common/context.js';
import type { FlagSpec } from '../common/flags.js';
import { FlagError, Flags, flag, HelpRequested, withJson } from '../common/flags.js';
import { applyEnv, GLOBAL_FLAGS } from '../common/globals.js';
import { flagLines } from '../common/help.js';
import { formatFlag, usageErrorText, wantsJson } from '../common/keel-flags.js';
import { outliveReaders } from './closed-pipes.js';

const OWN_FLAGS: readonly FlagSpec[] = [
  flag(
    'for',
    'duration',
    '0',
    'leave this long after catching up, but not before the first comparison (default: at Ctrl-C)',
  ),
  flag('yes', 'bool', 'false', 'do not ask for a confirmation', 'y'),
  flag('data-dir', 'string', 'keel-try.etcd', 'directory for the copy of the data; give a later run the same one'),
  flag('compare-interval', 'duration', '1m', 'shortest pause between two comparisons of the hashes'),
  formatFlag('output format: simple, or json for one object a line'),
  flag('debug', 'bool', 'false', "write the learner's log to stderr"),
  flag(
    'initial-advertise-peer-urls',
    'strings',
    '',
    'URLs at which the members reach the learner (default: where it listens)',
  ),
  flag(
    'listen-peer-urls',
    'strings',
    '',
    "URLs to listen on (default: this machine's address, and port 2380 if it is free)",
  ),
  flag('peer-cert-file', 'string', '', "certificate of the learner's peer port, for this machine's address"),
  flag('peer-key-file', 'string', '', 'key of that certificate'),
  flag('peer-trusted-ca-file', 'string', '', "CA of the members' peer certificates"),
  flag('peer-client-cert-file', 'string', '', 'certificate for connections to the members (default: --peer-cert-file)'),
  flag('peer-client-key-file', 'string', '', 'key of that certificate'),
  flag('peer-auto-tls', 'bool', 'false', 'generate the peer certificate, for a cluster that does so too'),
  flag('peer-skip-client-san-verification', 'bool', 'false', "do not compare a member's certificate with its address"),
];

const CLIENT_FLAGS = GLOBAL_FLAGS.filter(({ name }) => !OWN_FLAGS.some((own) => own.name === name));

export const TRY_FLAGS: readonly FlagSpec[] = [...OWN_FLAGS, ...CLIENT_FLAGS];

const USAGE = `Usage:

  keel try --endpoints URL,... [flags]

Tries Keel on the data of a running etcd 3.5 to 3.7. It checks the cluster, and asks before it changes anything. It then joins as a
learner that serves no client, and keeps comparing its hash with etcd's. At Ctrl-C it leaves, deletes its copy, and prints a report.
After a kill, run the same command again: it removes what was left.

It leaves early if etcd nears its quota, or if etcd's latency nears --command-timeout.

The exit status is 0 if the learner kept up and all hashes agreed, 1 if any differed, and 2 if the trial failed or is inconclusive.

Flags:
${flagLines(withJson(OWN_FLAGS)).join('\n')}

Flags of etcdctl, which also come from ETCDCTL_ variables. With authentication on, the user must have the role root.
${flagLines(CLIENT_FLAGS.filter(({ name }) => name !== 'hex')).join('\n')}
`;

const EXIT = { equal: 0, different: 1, unknown: 2 } as const;

/** Runs the command, and ends the process. */
export async function tryCommand(args: readonly string[]): Promise<never> {
  // A closed pipe or terminal must not end a member that may have a vote.
  outliveReaders();
  const toStderr = (text: string | Buffer): void => void process.stderr.write(text);
  const io: Io = { ...processIo(), out: toStderr, err: toStderr };
  let status: number = EXIT.unknown;
  try {
    const flags = parse(args, io);
    const isJson = wantsJson(flags);
    requireNode();
    const context = new Context(flags, io, -1, args);
    await context.discover();
    await context.askCredentials();
    const stop = new AbortController();
    for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, () => stop.abort());
    const output = new Output(io, isJson);
    status =
      EXIT[
        await runTrial(
          optionsOf(flags),
          new Etcd(context.client, context.endpoints, context.clientOptions()),
          output,
          stop.signal,
        )
      ];
  } catch (err) {
    if (err instanceof HelpRequested) {
      process.stdout.write(USAGE);
      status = 0;
    } else {
      const text = err instanceof FlagError ? usageErrorText('try', err) : `Error: ${messageOf(err)}\n`;
      await printWithFallback(text, [process.stderr]);
    }
  }
  await new Promise((flushed) => process.stdout.write('', flushed));
  // A member that has failed cannot be stopped, and would keep the process alive.
  process.exit(status);
}

function parse(args: readonly string[], io: Io): Flags {
  const flags = new Flags(TRY_FLAGS);
  const [extra] = flags.parse(args).args;
  if (extra !== undefined) throw new FlagError(`unexpected argument "${extra}"; name the cluster with --endpoints`);
  const conflict = applyEnv(flags, CLIENT_FLAGS, io.env, []).find(({ level }) => level === 'fatal');
  if (conflict !== undefined)
    throw new FlagError(`${conflict.variable} and its flag are both set; give only one of them`);
  if (flags.string('data-dir') === '') throw new FlagError('--data-dir must not be empty');
  for (const name of ['for', 'compare-interval']) {
    if (flags.duration(name) < 0) throw new FlagError(`--${name} must not be negative`);
  }
  return flags;
}

function optionsOf(flags: Flags): TrialOptions {
  return {
    dataDir: resolve(flags.string('data-dir')),
    durationMs: flags.changed('for') ? flags.duration('for') : Number.POSITIVE_INFINITY,
    compareIntervalMs: flags.duration('compare-interval'),
    commandTimeoutMs: flags.duration('command-timeout'),
    isConfirmed: flags.bool('yes'),
    debug: flags.bool('debug'),
    listenPeerUrls: flags.strings('listen-peer-urls'),
    advertisePeerUrls: flags.strings('initial-advertise-peer-urls'),
    peerTls: {
      certFile: flags.string('peer-cert-file'),
      keyFile: flags.string('peer-key-file'),
      trustedCaFile: flags.string('peer-trusted-ca-file'),
      clientCertFile: flags.string('peer-client-cert-file'),
      clientKeyFile: flags.string('peer-client-key-file'),
      auto: flags.bool('peer-auto-tls'),
      skipClientSanVerification: flags.bool('peer-skip-client-san-verification'),
    },
  };
}
