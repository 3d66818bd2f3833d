import * as wire from '../../../base/wire/index.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import { unreadLine } from '../../../tools/terminal/lines.js';
import { askPassword } from '../../../tools/terminal/password.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { flag } from '../../common/flags.js';
import { NO_FIELDS } from '../../common/printers/output.js';
import { call } from '../rpc.js';
import { roleOutput } from './role.js';

const { Auth } = wire;

async function runAdd(context: Context, args: string[]): Promise<void> {
  const given = args[0]!;
  const { name, password, noPassword } = await newUser(context, given);
  if (password === '' && !noPassword)
    throw badArgs(`empty password for ${name}; give a password, or --no-password for a user with a certificate`);
  const request = { name, password, options: { noPassword } };
  const reply = await orFail(call(context, Auth.UserAdd, request, 'write'));
  const simple = (): string => `User ${name} created\n`;
  context.printer.print({ codec: wire.AuthUserAddResponse, simple, fields: NO_FIELDS }, reply);
}

async function newUser(
  context: Context,
  given: string,
): Promise<{ name: string; password: string; noPassword: boolean }> {
  const { flags } = context;
  const fromFlag = flags.string('new-user-password');
  if (flags.bool('no-password')) {
    if (fromFlag !== '') throw badArgs('give --no-password or --new-user-password, not both');
    return { name: given, password: '', noPassword: true };
  }
  if (fromFlag !== '') return { name: given, password: fromFlag, noPassword: false };
  const colon = given.indexOf(':');
  if (colon < 0) return { name: given, password: await newPassword(context, given), noPassword: false };
  if (colon === 0) throw badArgs('empty user name is not allowed');
  return { name: given.slice(0, colon), password: given.slice(colon + 1), noPassword: false };
}

async function newPassword({ flags, io }: Context, name: string): Promise<string> {
  const password = await (flags.bool('interactive') ? askTwice(io, name) : readWord(io));
  // Scripts often give the password once more than it is asked for.
  const extra = io.hidden === undefined ? await unreadLine(io) : null;
  if (extra !== null && extra !== password) throw badArgs('standard input has more lines than the password');
  return password;
}

async function askTwice(io: Io, name: string): Promise<string> {
  const first = await askPassword(io, `Password of ${name}: `);
  // The command rejects an empty password, so it needs no confirmation.
  if (first === '') return first;
  const second = await askPassword(io, `Type password of ${name} again for confirmation: `);
  if (first !== second) throw badArgs('given passwords are different');
  return first;
}

/** etcdctl takes only the line's first word, so a script may rely on either meaning of a line with a space. */
async function readWord(io: Io): Promise<string> {
  const line = await askPassword(io, '');
  if (!/\p{White_Space}/u.test(line)) return line;
  throw badArgs('--interactive=false takes a password without spaces; leave it out, and give the password twice');
}

async function runDelete(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const reply = await orFail(call(context, Auth.UserDelete, { name }, 'write'));
  const simple = (): string => `User ${name} deleted\n`;
  context.printer.print({ codec: wire.AuthUserDeleteResponse, simple, fields: NO_FIELDS }, reply);
}

async function runGet(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const reply = await orFail(call(context, Auth.UserGet, { name }, 'read'));
  if (context.flags.bool('detail')) {
    context.io.out(`User: ${name}\n`);
    for (const role of reply.roles) {
      const held = await orFail(call(context, Auth.RoleGet, { role }, 'read'));
      context.io.out('\n');
      context.printer.print(roleOutput(role), held);
    }
    return;
  }
  const simple = (): string => `User: ${name}\nRoles:${reply.roles.map((role) => ` ${role}`).join('')}\n`;
  context.printer.print({ codec: wire.AuthUserGetResponse, simple }, reply);
}

async function runList(context: Context): Promise<void> {
  const reply = await orFail(call(context, Auth.UserList, {}, 'read'));
  const simple = (): string => reply.users.map((user) => `${user}\n`).join('');
  context.printer.print({ codec: wire.AuthUserListResponse, simple }, reply);
}

async function runPasswd(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const password = await newPassword(context, name);
  if (password === '') throw badArgs(`empty password: ${name} could no longer log in`);
  const reply = await orFail(call(context, Auth.UserChangePassword, { name, password }, 'write'));
  const simple = (): string => 'Password updated\n';
  context.printer.print({ codec: wire.AuthUserChangePasswordResponse, simple, fields: NO_FIELDS }, reply);
}

async function runGrantRole(context: Context, args: string[]): Promise<void> {
  const [user, role] = args as [string, string];
  const reply = await orFail(call(context, Auth.UserGrantRole, { user, role }, 'write'));
  const simple = (): string => `Role ${role} is granted to user ${user}\n`;
  context.printer.print({ codec: wire.AuthUserGrantRoleResponse, simple, fields: NO_FIELDS }, reply);
}

async function runRevokeRole(context: Context, args: string[]): Promise<void> {
  const [user, role] = args as [string, string];
  const reply = await orFail(call(context, Auth.UserRevokeRole, { name: user, role }, 'write'));
  const simple = (): string => `Role ${role} is revoked from user ${user}\n`;
  context.printer.print({ codec: wire.AuthUserRevokeRoleResponse, simple, fields: NO_FIELDS }, reply);
}

const INTERACTIVE = flag('interactive', 'bool', 'true', 'Read password from stdin instead of interactive terminal');

export const USER: Command = {
  name: 'user',
  use: 'user <subcommand>',
  short: 'User related commands',
  commands: [
    {
      name: 'add',
      use: 'add <user name or user:password> [options]',
      args: exactly(1, 'user add command requires user name as its argument'),
      short: 'Adds a new user',
      flags: [
        INTERACTIVE,
        flag('new-user-password', 'string', '', 'Supply password from the command line flag'),
        flag('no-password', 'bool', 'false', 'Create a user without password (CN based auth only)'),
      ],
      run: runAdd,
    },
    {
      name: 'delete',
      use: 'delete <user name>',
      args: exactly(1, 'user delete command requires user name as its argument'),
      short: 'Deletes a user',
      run: runDelete,
    },
    {
      name: 'get',
      use: 'get <user name> [options]',
      args: exactly(1, 'user get command requires user name as its argument'),
      short: 'Gets detailed information of a user',
      flags: [flag('detail', 'bool', 'false', 'Show permissions of roles granted to the user')],
      run: runGet,
    },
    {
      name: 'list',
      use: 'list',
      args: exactly(0, 'user list command requires no arguments'),
      short: 'Lists all users',
      run: runList,
    },
    {
      name: 'passwd',
      use: 'passwd <user name> [options]',
      args: exactly(1, 'user passwd command requires user name as its argument'),
      short: 'Changes password of user',
      flags: [{ ...INTERACTIVE, usage: 'If true, read password from stdin instead of interactive terminal' }],
      run: runPasswd,
    },
    {
      name: 'grant-role',
      use: 'grant-role <user name> <role name>',
      args: exactly(2, 'user grant command requires user name and role name as its argument'),
      short: 'Grants a role to a user',
      run: runGrantRole,
    },
    {
      name: 'revoke-role',
      use: 'revoke-role <user name> <role name>',
      args: exactly(2, 'user revoke-role requires user name and role name as its argument'),
      short: 'Revokes a role from a user',
      run: runRevokeRole,
    },
  ],
};
