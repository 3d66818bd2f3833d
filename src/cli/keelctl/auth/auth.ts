import * as wire from '../../../base/wire/index.js';
import { KeelError } from '../../../client/index.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { call } from '../rpc.js';

const { Auth } = wire;

async function runEnable(context: Context): Promise<void> {
  try {
    await call(context, Auth.AuthEnable, {}, 'write');
  } catch (err) {
    if (!(err instanceof KeelError) || err.message !== 'etcdserver: root user does not have root role') {
      return orFail(Promise.reject(err));
    }
    await orFail(call(context, Auth.RoleAdd, { name: 'root' }, 'write').catch(unlessExists));
    await orFail(call(context, Auth.UserGrantRole, { user: 'root', role: 'root' }, 'write'));
    await orFail(call(context, Auth.AuthEnable, {}, 'write'));
  }
  context.io.out('Authentication Enabled\n');
}

/** Ignores the error that the role exists already. */
function unlessExists(err: unknown): void {
  if (!(err instanceof KeelError) || err.message !== 'etcdserver: role name already exists') throw err;
}

async function runDisable(context: Context): Promise<void> {
  await orFail(call(context, Auth.AuthDisable, {}, 'write'));
  context.io.out('Authentication Disabled\n');
}

async function runStatus(context: Context): Promise<void> {
  const reply = await orFail(call(context, Auth.AuthStatus, {}, 'read'));
  const simple = (): string => `Authentication Status: ${reply.enabled}\nAuthRevision: ${reply.authRevision}\n`;
  context.printer.print({ codec: wire.AuthStatusResponse, simple }, reply);
}

export const AUTH: Command = {
  name: 'auth',
  use: 'auth <enable or disable>',
  short: 'Enable or disable authentication',
  commands: [
    {
      name: 'enable',
      use: 'enable',
      args: exactly(0, 'auth enable command does not accept any arguments'),
      short: 'Enables authentication',
      run: runEnable,
    },
    {
      name: 'disable',
      use: 'disable',
      args: exactly(0, 'auth disable command does not accept any arguments'),
      short: 'Disables authentication',
      run: runDisable,
    },
    {
      name: 'status',
      use: 'status',
      args: exactly(0, 'auth status command does not accept any arguments'),
      short: 'Returns authentication status',
      run: runStatus,
    },
  ],
};
