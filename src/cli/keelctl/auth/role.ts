import { quote, quoteLatin1 } from '../../../base/go/quote.js';
import * as wire from '../../../base/wire/index.js';
import { bytePrefixEnd } from '../../../client/messages/bytes.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import { bytesOf } from '../../../tools/terminal/raw-text.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';
import { flag } from '../../common/flags.js';
import type { Output } from '../../common/printers/output.js';
import { NO_FIELDS } from '../../common/printers/output.js';
import { call } from '../rpc.js';

const { Auth } = wire;
const OPEN_END = '\0';

async function runAdd(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const reply = await orFail(call(context, Auth.RoleAdd, { name }, 'write'));
  const simple = (): string => `Role ${name} created\n`;
  context.printer.print({ codec: wire.AuthRoleAddResponse, simple, fields: NO_FIELDS }, reply);
}

async function runDelete(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const reply = await orFail(call(context, Auth.RoleDelete, { role: name }, 'write'));
  const simple = (): string => `Role ${name} deleted\n`;
  context.printer.print({ codec: wire.AuthRoleDeleteResponse, simple, fields: NO_FIELDS }, reply);
}

async function runGet(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  context.printer.print(roleOutput(name), await orFail(call(context, Auth.RoleGet, { role: name }, 'read')));
}

const PERM_NAMES = ['READ', 'WRITE', 'READWRITE'];

export function roleOutput(role: string): Output<wire.AuthRoleGetResponse> {
  return {
    codec: wire.AuthRoleGetResponse,
    simple: ({ perm }) => roleText(role, perm),
    fields: ({ perm }) =>
      perm.flatMap(({ permType, key, rangeEnd }) => [
        // etcdctl has two spaces here.
        ['PermType', ` ${PERM_NAMES[permType] ?? permType}`],
        ['Key', quoteLatin1(key)],
        ['RangeEnd', quoteLatin1(rangeEnd)],
      ]),
  };
}

function roleText(role: string, perms: readonly wire.Permission[]): Buffer {
  const without = (other: number): string =>
    perms
      .filter(({ permType }) => permType !== other)
      .map(rangeLine)
      .join('');
  const { READ, WRITE } = wire.PermissionType;
  return Buffer.concat([
    Buffer.from(`Role ${role}\nKV Read:\n`),
    Buffer.from(without(WRITE), 'latin1'),
    Buffer.from('KV Write:\n'),
    Buffer.from(without(READ), 'latin1'),
  ]);
}

/** @returns latin1, as keys are */
function rangeLine({ key, rangeEnd }: wire.Permission): string {
  if (rangeEnd === '') return `\t${key}\n`;
  const range = rangeEnd === OPEN_END ? `[${key}, <open ended>` : `[${key}, ${rangeEnd})`;
  return `\t${range}${key !== '' && bytePrefixEnd(key) === rangeEnd ? ` (prefix ${key})` : ''}\n`;
}

async function runList(context: Context): Promise<void> {
  const reply = await orFail(call(context, Auth.RoleList, {}, 'read'));
  context.printer.print(ROLES, reply);
}

const ROLES: Output<wire.AuthRoleListResponse> = {
  codec: wire.AuthRoleListResponse,
  simple: ({ roles }) => roles.map((role) => `${role}\n`).join(''),
  fields: ({ roles }) => [`"Roles" :${roles.map((role) => ` ${quote(role)}`).join('')}`],
};

const TYPES: Readonly<Record<string, number>> = { READ: 0, WRITE: 1, READWRITE: 2 };

async function runGrant(context: Context, args: string[]): Promise<void> {
  const [name, type] = args as [string, string];
  const permType = TYPES[type.toUpperCase()];
  if (permType === undefined) throw badArgs(`invalid permission type: ${type}`);
  const perm = { permType, ...permRange(args.slice(2), context.flags) };
  const reply = await orFail(call(context, Auth.RoleGrantPermission, { name, perm }, 'write'));
  const simple = (): string => `Role ${name} updated\n`;
  context.printer.print({ codec: wire.AuthRoleGrantPermissionResponse, simple, fields: NO_FIELDS }, reply);
}

async function runRevoke(context: Context, args: string[]): Promise<void> {
  const [name, given] = args as [string, string];
  const { key, rangeEnd } = permRange(args.slice(1), context.flags);
  const reply = await orFail(call(context, Auth.RoleRevokePermission, { role: name, key, rangeEnd }, 'write'));
  const shown = bytesOf(given).toString('latin1');
  const what =
    rangeEnd === ''
      ? `key ${shown}`
      : rangeEnd === OPEN_END
        ? `range [${shown}, <open ended>`
        : `range [${shown}, ${rangeEnd})`;
  const simple = (): Buffer =>
    Buffer.concat([
      Buffer.from('Permission of '),
      Buffer.from(what, 'latin1'),
      Buffer.from(` is revoked from role ${name}\n`),
    ]);
  context.printer.print({ codec: wire.AuthRoleRevokePermissionResponse, simple, fields: NO_FIELDS }, reply);
}

/** @returns keys as latin1. An empty key becomes the smallest one. @throws Fail (128) */
function permRange(args: readonly string[], flags: Flags): { key: string; rangeEnd: string } {
  const [prefix, fromKey] = [flags.bool('prefix'), flags.bool('from-key')];
  if (prefix && fromKey) throw badArgs('--from-key and --prefix flags are mutually exclusive');
  const [given = '', end] = args.map((text) => bytesOf(text).toString('latin1'));
  if (end !== undefined) {
    if (prefix) throw badArgs('unexpected endkey argument with --prefix flag');
    if (fromKey) throw badArgs('unexpected endkey argument with --from-key flag');
    return { key: given === '' ? '\0' : given, rangeEnd: end };
  }
  if (given === '') return { key: '\0', rangeEnd: prefix || fromKey ? OPEN_END : '' };
  if (prefix) return { key: given, rangeEnd: bytePrefixEnd(given) };
  return { key: given, rangeEnd: fromKey ? OPEN_END : '' };
}

export const ROLE: Command = {
  name: 'role',
  use: 'role <subcommand>',
  short: 'Role related commands',
  commands: [
    {
      name: 'add',
      use: 'add <role name>',
      args: exactly(1, 'role add command requires role name as its argument'),
      short: 'Adds a new role',
      run: runAdd,
    },
    {
      name: 'delete',
      use: 'delete <role name>',
      args: exactly(1, 'role delete command requires role name as its argument'),
      short: 'Deletes a role',
      run: runDelete,
    },
    {
      name: 'get',
      use: 'get <role name>',
      args: exactly(1, 'role get command requires role name as its argument'),
      short: 'Gets detailed information of a role',
      run: runGet,
    },
    {
      name: 'list',
      use: 'list',
      args: exactly(0, 'role list command requires no arguments'),
      short: 'Lists all roles',
      run: runList,
    },
    {
      name: 'grant-permission',
      use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
      args: {
        min: [3, 'role grant command requires role name, permission type, and key [endkey] as its argument'],
        max: 4,
        bytesAt: [2, 3],
      },
      short: 'Grants a key to a role',
      flags: [
        flag('prefix', 'bool', 'false', 'grant a prefix permission'),
        flag(
          'from-key',
          'bool',
          'false',
          'grant a permission of keys that are greater than or equal to the given key using byte compare',
        ),
      ],
      run: runGrant,
    },
    {
      name: 'revoke-permission',
      use: 'revoke-permission <role name> <key> [endkey]',
      args: {
        min: [2, 'role revoke-permission command requires role name and key [endkey] as its argument'],
        max: 3,
        bytesAt: [1, 2],
      },
      short: 'Revokes a key from a role',
      flags: [
        flag('prefix', 'bool', 'false', 'revoke a prefix permission'),
        flag(
          'from-key',
          'bool',
          'false',
          'revoke a permission of keys that are greater than or equal to the given key using byte compare',
        ),
      ],
      run: runRevoke,
    },
  ],
};
