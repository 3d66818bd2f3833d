import { formatDurationMs } from '../../../base/go/duration.js';
import { setLongTimeout } from '../../../base/util/time/timeout.js';
import * as wire from '../../../base/wire/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { Progress } from '../../../tools/terminal/progress.js';
import type { Write } from '../../../tools/terminal/save-file.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { errorText, orFail } from '../../common/context.js';
import type { Output } from '../../common/printers/output.js';
import { memberId } from '../../common/printers/output.js';
import { call } from '../rpc.js';
import { findMemberId, memberCandidates } from './member-names.js';

const { Maintenance } = wire;

async function runAlarmList(context: Context): Promise<void> {
  context.printer.print(ALARMS, await orFail(call(context, Maintenance.Alarm, {}, 'read')));
}

/** Disarms all active alarms and prints them. */
async function runAlarmDisarm(context: Context): Promise<void> {
  const { alarms } = await orFail(call(context, Maintenance.Alarm, {}, 'read'));
  const disarmed = wire.AlarmResponse.make();
  for (const { memberId, alarm } of alarms) {
    const request = { action: wire.AlarmAction.DEACTIVATE, memberId, alarm };
    const reply = await orFail(call(context, Maintenance.Alarm, request, 'write'));
    disarmed.alarms.push(...reply.alarms);
  }
  context.printer.print(ALARMS, disarmed);
}

/** Names by the number of the alarm. */
export const ALARM_NAMES: readonly string[] = Object.keys(wire.AlarmType);

const ALARMS: Output<wire.AlarmResponse> = {
  codec: wire.AlarmResponse,
  simple: ({ alarms }) => alarms.map((a) => `memberID:${a.memberId} alarm:${nameOf(a)}\n`).join(''),
  fields: ({ alarms }) => alarms.flatMap((a) => [['MemberID', memberId(a.memberId)], ['AlarmType', nameOf(a)], '']),
};

function nameOf({ alarm }: wire.AlarmMember): string {
  return ALARM_NAMES[alarm] ?? String(alarm);
}

export const ALARM: Command = {
  name: 'alarm',
  use: 'alarm <subcommand>',
  short: 'Alarm related commands',
  commands: [
    {
      name: 'disarm',
      use: 'disarm',
      args: exactly(0, 'alarm disarm command accepts no arguments'),
      short: 'Disarms all alarms',
      run: runAlarmDisarm,
    },
    {
      name: 'list',
      use: 'list',
      args: exactly(0, 'alarm list command accepts no arguments'),
      short: 'Lists all alarms',
      run: runAlarmList,
    },
  ],
};

async function runMoveLeader(context: Context, args: string[]): Promise<void> {
  const target = await findMemberId(context, args[0]!, (why) => why);
  for (const endpoint of context.endpoints) {
    const status = await orFail(call(context, Maintenance.Status, {}, 'read', { endpoint }));
    const member = status.header?.memberId ?? 0n;
    if (status.leader !== member) continue;
    const reply = await orFail(call(context, Maintenance.MoveLeader, { targetId: target }, 'write', { endpoint }));
    const simple = (): string => `Leadership transferred from ${member.toString(16)} to ${target.toString(16)}\n`;
    context.printer.print({ codec: wire.MoveLeaderResponse, simple }, reply);
    return;
  }
  throw badArgs(`no leader endpoint given at [${context.endpoints.join(' ')}]`);
}

export const MOVE_LEADER: Command = {
  name: 'move-leader',
  use: 'move-leader <transferee-member-id>',
  args: exactly(1, 'move-leader command needs 1 argument'),
  short: 'Transfers leadership to another etcd cluster member.',
  candidates: memberCandidates,
  run: runMoveLeader,
};

async function runSnapshotSave(context: Context, args: string[]): Promise<void> {
  const path = args[0]!;
  const endpoint = await snapshotSource(context);
  // A wrong flag keeps its own exit status.
  void context.client;
  // Other commands start faster without this code.
  const { exitOnInterrupt, saveFile } = await import('../../../tools/terminal/save-file.js');
  exitOnInterrupt(context.io, () => `interrupted; ${path} was not written`);
  const version = await saveFile(path, (write) => fetchSnapshot(context, endpoint, write)).catch((err: unknown) => {
    throw new Fail(Exit.INTERRUPTED, errorText(err));
  });
  logLine(context)('saved', { path });
  context.io.out(`Snapshot saved at ${path}\n`);
  if (version !== '') context.io.out(`Server version ${version}\n`);
}

/** @returns the server's version */
async function fetchSnapshot(context: Context, endpoint: string, write: Write): Promise<string> {
  const log = logLine(context);
  const start = performance.now();
  const timeout = new AbortController();
  const timer = context.flags.changed('command-timeout')
    ? setLongTimeout(() => timeout.abort(), context.timeoutMs)
    : undefined;
  let size = 0;
  let version = '';
  const progress = new Progress(context.io);
  try {
    const stream = context.client.maintenance.snapshot(endpoint, { signal: timeout.signal });
    log('fetching snapshot', { endpoint });
    for await (const chunk of stream) {
      write(chunk.blob);
      size += chunk.blob.length;
      progress.show('Saving', size, size + chunk.remainingBytes, formatBytes);
      version = chunk.version === '' ? version : chunk.version;
    }
    if (size % 512 !== 32) throw new Fail(Exit.INTERRUPTED, `sha256 checksum not found [bytes: ${size}]`);
  } catch (err) {
    throw timeout.signal.aborted ? new Fail(Exit.INTERRUPTED, 'context deadline exceeded') : err;
  } finally {
    clearTimeout(timer);
    progress.clear();
  }
  const took = formatDurationMs(performance.now() - start);
  log('fetched snapshot', { endpoint, size: formatBytes(size), took });
  return version;
}

/**
 * Like etcdctl, refuses several endpoints in the flag. ETCDCTL_ENDPOINTS is set for a whole shell, and no flag may override it. So of
 * its members, this chooses the voter that has applied the most.
 */
async function snapshotSource(context: Context): Promise<string> {
  const { endpoints } = context;
  if (endpoints.length === 1) return endpoints[0]!;
  const refusal = new Fail(
    Exit.INTERRUPTED,
    `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`,
  );
  if (!context.io.env.ETCDCTL_ENDPOINTS) throw refusal;
  const { maintenance } = context.client;
  const results = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({ ...(await maintenance.status(endpoint)), endpoint })),
  );
  const members = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  if (new Set(members.map(({ header }) => header.clusterId)).size > 1) throw refusal;
  const [newest] = members
    .filter(({ isLearner }) => !isLearner)
    .sort((a, b) => b.raftAppliedIndex - a.raftAppliedIndex);
  if (newest !== undefined) return newest.endpoint;
  const failure = results.find((result) => result.status === 'rejected');
  throw failure === undefined ? refusal : new Fail(Exit.INTERRUPTED, errorText(failure.reason));
}

function logLine(context: Context): (msg: string, fields: Record<string, string>) => void {
  return (msg, fields) =>
    context.io.err(
      `${JSON.stringify({ level: 'info', ts: new Date().toISOString(), caller: 'cli/keelctl/cluster/maintenance.ts', msg, ...fields })}\n`,
    );
}

export const SNAPSHOT: Command = {
  name: 'snapshot',
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  addressesMember: true,
  commands: [
    {
      name: 'save',
      use: 'save <filename>',
      args: exactly(1, 'snapshot save expects one argument <filename>'),
      short: 'Stores an etcd node backend snapshot to a given file',
      run: runSnapshotSave,
    },
  ],
};
