import { quoteLatin1 } from '../../../base/go/quote.js';
import { parseInteger } from '../../../base/go/strconv.js';
import * as wire from '../../../base/wire/index.js';
import type { KeelError } from '../../../client/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { errorText, orFail } from '../../common/context.js';
import { flag } from '../../common/flags.js';
import { jsonObject, jsonWithHeader } from '../../common/printers/json.js';
import type { Output } from '../../common/printers/output.js';
import { id16, leaseId, NO_FIELDS } from '../../common/printers/output.js';
import { parseLeaseId } from '../ids.js';
import { call } from '../rpc.js';

const { Lease } = wire;

async function runGrant(context: Context, args: string[]): Promise<void> {
  const ttl = parseInteger(args[0]!, 10, 'ParseInt');
  if (typeof ttl === 'string') throw badArgs(`bad TTL (${ttl})`);
  const reply = await call(context, Lease.LeaseGrant, { ttl: Number(ttl) }, 'write').catch((err: unknown) => {
    throw err instanceof Fail ? err : new Fail(Exit.ERROR, `failed to grant lease (${errorText(err)})`);
  });
  context.printer.print(GRANTED, reply);
}

async function runRevoke(context: Context, args: string[]): Promise<void> {
  const id = parseLeaseId(args[0]!);
  const reply = await call(context, Lease.LeaseRevoke, { id }, 'write').catch((err: unknown) => {
    throw err instanceof Fail ? err : new Fail(Exit.ERROR, `failed to revoke lease (${errorText(err)})`);
  });
  context.printer.print(revoked(id), reply);
}

async function runTimeToLive(context: Context, args: string[]): Promise<void> {
  const id = parseLeaseId(args[0]!);
  const keys = context.flags.bool('keys');
  const reply = await orFail(call(context, Lease.LeaseTimeToLive, { id, keys }, 'read'), Exit.BAD_CONNECTION);
  context.printer.print(timesOf(keys), reply);
}

async function runList(context: Context): Promise<void> {
  context.printer.print(LIST, await orFail(call(context, Lease.LeaseLeases, {}, 'read'), Exit.BAD_CONNECTION));
}

async function runKeepAlive(context: Context, args: string[]): Promise<void> {
  const id = parseLeaseId(args[0]!);
  if (context.flags.bool('once')) {
    context.printer.print(KEPT, await orFail(context.client.lease.keepAliveOnce(id), Exit.BAD_CONNECTION));
    return;
  }
  const kept = context.client.lease.keepAlive(id);
  kept.on('renewed', (result) => context.printer.print(KEPT, result));
  const lost: KeelError = await kept.lost;
  if (lost.code === 'ERR_LEASE_NOT_FOUND' || lost.code === 'ERR_LEASE_LOST') {
    context.io.out(`lease ${id16(id)} expired or revoked.\n`);
    return;
  }
  throw new Fail(Exit.BAD_CONNECTION, errorText(lost));
}

const GRANTED: Output<wire.LeaseGrantResponse> = {
  codec: wire.LeaseGrantResponse,
  simple: ({ id, ttl }) => `lease ${id16(id)} granted with TTL(${ttl}s)\n`,
  fields: ({ id, ttl }) => [
    ['ID', leaseId(id)],
    ['TTL', ttl],
  ],
  json: ({ header, id, ttl, error }) =>
    jsonWithHeader(header, [
      ['ID', id],
      ['TTL', ttl],
      ['Error', error],
    ]),
  headerOnly: true,
};

function revoked(id: bigint): Output<wire.LeaseRevokeResponse> {
  return { codec: wire.LeaseRevokeResponse, simple: () => `lease ${id16(id)} revoked\n`, fields: NO_FIELDS };
}

const KEPT: Output<wire.LeaseKeepAliveResponse> = {
  codec: wire.LeaseKeepAliveResponse,
  simple: ({ id, ttl }) => `lease ${id16(id)} keepalived with TTL(${ttl})\n`,
  fields: ({ id, ttl }) => [
    ['ID', leaseId(id)],
    ['TTL', ttl],
  ],
  json: ({ header, id, ttl }) =>
    jsonWithHeader(header, [
      ['ID', id],
      ['TTL', ttl],
    ]),
  headerOnly: true,
};

function timesOf(withKeys: boolean): Output<wire.LeaseTimeToLiveResponse> {
  return {
    codec: wire.LeaseTimeToLiveResponse,
    simple: ({ id, ttl, grantedTtl, keys }) => {
      if (grantedTtl === 0 && ttl === -1) return `lease ${id16(id)} already expired\n`;
      const text = `lease ${id16(id)} granted with TTL(${grantedTtl}s), remaining(${ttl}s)`;
      return Buffer.from(withKeys ? `${text}, attached keys([${keys.join(' ')}])\n` : `${text}\n`, 'latin1');
    },
    fields: ({ id, ttl, grantedTtl, keys }) => [
      ['ID', leaseId(id)],
      ['TTL', ttl],
      ['GrantedTTL', grantedTtl],
      ...keys.map((key) => ['Key', quoteLatin1(key)] as const),
    ],
    json: ({ header, id, ttl, grantedTtl, keys }) =>
      jsonWithHeader(header, [
        ['id', id],
        ['ttl', ttl],
        ['granted-ttl', grantedTtl],
        ['keys', keys.length === 0 ? null : keys.map((key) => Buffer.from(key, 'latin1').toString('base64'))],
      ]),
    headerOnly: true,
  };
}

const LIST: Output<wire.LeaseLeasesResponse> = {
  codec: wire.LeaseLeasesResponse,
  simple: ({ leases }) => [`found ${leases.length} leases`, ...leases.map(({ id }) => id16(id)), ''].join('\n'),
  fields: ({ leases }) => leases.map(({ id }) => ['ID', leaseId(id)]),
  json: ({ header, leases }) => jsonWithHeader(header, [['leases', leases.map(({ id }) => jsonObject([['id', id]]))]]),
  headerOnly: true,
};

export const LEASE: Command = {
  name: 'lease',
  use: 'lease <subcommand>',
  short: 'Lease related commands',
  commands: [
    {
      name: 'grant',
      use: 'grant <ttl>',
      args: exactly(1, 'lease grant command needs TTL argument'),
      short: 'Creates leases',
      run: runGrant,
    },
    {
      name: 'revoke',
      use: 'revoke <leaseID>',
      args: exactly(1, 'lease revoke command needs 1 argument'),
      short: 'Revokes leases',
      run: runRevoke,
    },
    {
      name: 'timetolive',
      use: 'timetolive <leaseID> [options]',
      args: exactly(1, 'lease timetolive command needs lease ID as argument'),
      short: 'Get lease information',
      flags: [flag('keys', 'bool', 'false', 'Get keys attached to this lease')],
      run: runTimeToLive,
    },
    { name: 'list', use: 'list', short: 'List all active leases', run: runList },
    {
      name: 'keep-alive',
      use: 'keep-alive [options] <leaseID>',
      args: exactly(1, 'lease keep-alive command needs lease ID as argument'),
      short: 'Keeps leases alive (renew)',
      flags: [
        flag(
          'once',
          'bool',
          'false',
          'Resets the keep-alive time to its original value and cobrautl.Exits immediately',
        ),
      ],
      run: runKeepAlive,
    },
  ],
};
