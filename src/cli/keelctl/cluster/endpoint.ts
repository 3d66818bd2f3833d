import { formatDurationMs } from '../../../base/go/duration.js';
import * as wire from '../../../base/wire/index.js';
import { KeelError } from '../../../client/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { errorText } from '../../common/context.js';
import { flag } from '../../common/flags.js';
import { call } from '../rpc.js';
import { compareEndpoints } from './compare-endpoints.js';
import type { EndpointHash, EndpointStatus, Health } from './endpoint-output.js';
import { HASH_KV, HEALTH, STATUS } from './endpoint-output.js';
import { ALARM_NAMES } from './maintenance.js';

const { Cluster, KV, Maintenance } = wire;

/** @returns the endpoints of --endpoints, or of all members with --cluster. @throws Fail */
export async function endpointsOf(context: Context): Promise<string[]> {
  if (!context.flags.bool('cluster')) return context.endpoints;
  return (await membersOf(context)).flatMap((m) => m.clientUrls);
}

async function membersOf(context: Context): Promise<readonly wire.Member[]> {
  const list = await call(context, Cluster.MemberList, { linearizable: true }, 'read').catch((err: unknown) => {
    if (err instanceof Fail) throw err;
    throw new Fail(Exit.ERROR, `failed to fetch endpoints from etcd cluster member list: ${errorText(err)}`);
  });
  return list.members;
}

async function runHealth(context: Context): Promise<void> {
  void context.printer;
  const found: Health[] = [];
  const endpoints = await endpointsOf(context);
  await Promise.all(endpoints.map(async (endpoint) => found.push(await health(context, endpoint))));
  context.printer.print(HEALTH, found);
  if (found.some((h) => !h.health)) throw new Fail(Exit.ERROR, 'unhealthy cluster');
}

/** Checks that a member answers a linearizable read and that no alarm is active. */
async function health(context: Context, endpoint: string): Promise<Health> {
  const start = performance.now();
  let error = '';
  try {
    await call(context, KV.Range, { key: 'health' }, 'read', { endpoint });
  } catch (err) {
    // Permission denied is healthy: the refusal needed a quorum too.
    if (!(err instanceof KeelError && err.code === 'ERR_PERMISSION_DENIED')) error = errorText(err);
  }
  if (error === '') {
    try {
      const { alarms } = await call(context, Maintenance.Alarm, {}, 'read', { endpoint });
      if (alarms.length > 0) error = `Active Alarm(s): ${alarms.map((a) => `${ALARM_NAMES[a.alarm]} `).join('')}`;
    } catch {
      error = 'Unable to fetch the alarm list';
    }
  }
  return { endpoint, health: error === '', took: formatDurationMs(performance.now() - start), error };
}

async function runStatus(context: Context): Promise<void> {
  const found: EndpointStatus[] = [];
  let failed = false;
  for (const endpoint of await endpointsOf(context)) {
    try {
      found.push({ endpoint, status: await call(context, Maintenance.Status, {}, 'read', { endpoint }) });
    } catch (err) {
      if (err instanceof Fail) throw err;
      failed = true;
      context.io.err(`Failed to get the status of endpoint ${endpoint} (${errorText(err)})\n`);
    }
  }
  context.printer.print(STATUS, found);
  if (failed) throw new Fail(Exit.ERROR, null);
}

async function runHashKv(context: Context): Promise<void> {
  if (context.flags.bool('compare')) {
    return compareEndpoints(context, context.flags.bool('cluster') ? await membersOf(context) : null);
  }
  const found: EndpointHash[] = [];
  let failure: string | null = null;
  for (const endpoint of await endpointsOf(context)) {
    try {
      const request = { revision: context.flags.int('rev') };
      found.push({ endpoint, hash: await call(context, Maintenance.HashKV, request, 'read', { endpoint }) });
    } catch (err) {
      if (err instanceof Fail) throw err;
      failure = errorText(err);
      context.io.err(`Failed to get the hash of endpoint ${endpoint} (${failure})\n`);
    }
  }
  context.printer.print(HASH_KV, found);
  if (failure !== null) throw new Fail(Exit.ERROR, failure);
}

async function runDefrag(context: Context): Promise<void> {
  let failed = false;
  for (const endpoint of await endpointsOf(context)) {
    const start = performance.now();
    try {
      await call(context, Maintenance.Defragment, {}, 'write', { endpoint });
      context.io.out(
        `Finished defragmenting etcd member[${endpoint}]. took ${formatDurationMs(performance.now() - start)}\n`,
      );
    } catch (err) {
      if (err instanceof Fail) throw err;
      failed = true;
      const took = formatDurationMs(performance.now() - start);
      context.io.err(`Failed to defragment etcd member[${endpoint}]. took ${took}. (${errorText(err)})\n`);
    }
  }
  if (failed) throw new Fail(Exit.ERROR, null);
}

const CLUSTER = flag('cluster', 'bool', 'false', 'use all endpoints from the cluster member list');

export const ENDPOINT: Command = {
  name: 'endpoint',
  use: 'endpoint <subcommand>',
  short: 'Endpoint related commands',
  addressesMember: true,
  persistent: [CLUSTER],
  commands: [
    {
      name: 'health',
      use: 'health',
      short: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
      run: runHealth,
    },
    {
      name: 'status',
      use: 'status',
      short: 'Prints out the status of endpoints specified in `--endpoints` flag',
      long: `When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
The items in the lists are endpoint, ID, version, storage version, db size, db size in use, percentage of db size not in use, quota, is leader, is learner, raft term, raft index, raft applied index, errors, downgrade target version, downgrade enabled.`,
      run: runStatus,
    },
    {
      name: 'hashkv',
      use: 'hashkv',
      short: 'Prints the KV history hash for each endpoint in --endpoints',
      flags: [
        flag('compare', 'bool', 'false', 'hash at a revision that all endpoints have, and fail if the hashes differ'),
        flag('rev', 'int', '0', 'maximum revision to hash (default: latest revision)'),
      ],
      run: runHashKv,
    },
  ],
};

export const DEFRAG: Command = {
  name: 'defrag',
  use: 'defrag',
  short: 'Defragments the storage of the etcd members with given endpoints',
  addressesMember: true,
  flags: [CLUSTER],
  run: runDefrag,
};
