import * as wire from '../../../base/wire/index.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import type { Output } from '../../common/printers/output.js';
import { call } from '../rpc.js';

function done(action: string): Output<wire.DowngradeResponse> {
  return {
    codec: wire.DowngradeResponse,
    simple: ({ version }) => `Downgrade ${action} success, cluster version ${version}\n`,
  };
}

function runTo(name: 'validate' | 'enable', action: number): (context: Context, args: string[]) => Promise<void> {
  return async (context, args) => {
    const [version] = args as [string];
    if (version === '') throw badArgs('target version not provided');
    const reply = await orFail(call(context, wire.Maintenance.Downgrade, { action, version }, 'write'));
    context.printer.print(done(name), reply);
  };
}

async function runCancel(context: Context): Promise<void> {
  const request = { action: wire.DowngradeAction.CANCEL };
  const reply = await orFail(call(context, wire.Maintenance.Downgrade, request, 'write'));
  context.printer.print(done('cancel'), reply);
}

const VERSION_ARGUMENT = { ...exactly(1, 'TARGET_VERSION not provided'), tooMany: 'too many arguments' };

export const DOWNGRADE: Command = {
  name: 'downgrade',
  use: 'downgrade <TARGET_VERSION>',
  short: 'Downgrade related commands',
  commands: [
    { name: 'cancel', use: 'cancel', short: 'Cancel the ongoing downgrade action to cluster', run: runCancel },
    {
      name: 'enable',
      use: 'enable <TARGET_VERSION>',
      args: VERSION_ARGUMENT,
      short: 'Start a downgrade action to cluster',
      run: runTo('enable', wire.DowngradeAction.ENABLE),
    },
    {
      name: 'validate',
      use: 'validate <TARGET_VERSION>',
      args: VERSION_ARGUMENT,
      short: 'Validate downgrade capability before starting downgrade',
      run: runTo('validate', wire.DowngradeAction.VALIDATE),
    },
  ],
};
