import { BackupNowResponse, Keel, Maintenance } from '../../../base/wire/index.js';
import { GrpcCode, KeelError } from '../../../client/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { call } from '../rpc.js';

async function runBackupNow(context: Context): Promise<void> {
  try {
    // A snapshot may take minutes, so the time limit is for reaching a member, unless the flag is given.
    await call(context, Maintenance.Status, {}, 'read');
    const timeoutMs = context.flags.changed('command-timeout') ? context.timeoutMs : 0;
    const { path, request, response } = Keel.BackupNow;
    const reply = await context.client.caller.call(path, request.encode({}), response, 'write', { timeoutMs });
    context.printer.print({ codec: BackupNowResponse, simple }, reply);
  } catch (err) {
    if (!(err instanceof KeelError) || err.grpcCode !== GrpcCode.UNIMPLEMENTED) throw err;
    throw new Fail(Exit.ERROR, 'backup now needs Keel, and this member is an etcd');
  }
}

function simple({ header, file, size }: BackupNowResponse): string {
  return `Snapshot of revision ${header?.revision} (${formatBytes(size)}) saved in the backup as ${file}\n`;
}

export const BACKUP: Command = {
  name: 'backup',
  use: 'backup <subcommand>',
  short: 'Manages the continuous backup of keel members',
  isOwn: true,
  commands: [
    {
      name: 'now',
      use: 'now',
      args: exactly(0, 'backup now takes no arguments; the members write to their --backup-url'),
      short: 'Writes a snapshot to the backup, and waits until it is checked',
      run: runBackupNow,
    },
  ],
};
