// @module-tag extended
import { mkdirSync, readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { runbookCommands } from '../../../suites/guest/manual/page.js';
import { Members } from '../../../support/servers/members.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { Machines, withMachinePaths } from './machines.js';

test(
  "the runbook's restore stops the members only if their snapshot file is whole",
  needsSystem('loopback'),
  async () => {
    const members = new Members();
    onTestFinished(() => members.dispose());
    const member = await members.start({}, 'a');
    await member.ready;
    const machines = new Machines({ startsMembers: false });
    onTestFinished(() => machines.close());
    const home = machines.pathOn('a', 'var/lib/keel');
    for (const dir of [home, machines.pathOn('a', 'root')]) mkdirSync(dir, { recursive: true });
    await machines.run([
      'mkdir operator && touch operator/keelctl.env',
      `keelctl --endpoints ${member.clientUrls[0]} snapshot save whole.db`,
      '{ head -c -4 whole.db; printf XXXX; } >damaged.db',
      `echo 'restore-from: "file://${home}/backup.db" # of last night' >restore.yaml`,
    ]);
    const [functions = '', , stop = ''] = runbookCommands('Restoring a backup', 'Machines').map(withMachinePaths);
    const stopAfter = (command: string) =>
      machines.run([functions, 'HOSTS=a', 'stop_all() { echo stopped; }', command, stop]);

    await expect(stopAfter('give_snapshot damaged.db')).rejects.toThrow('sha256');
    expect(await stopAfter('give_snapshot whole.db')).toContain('stopped');
    await expect(stopAfter(`echo 'restore-history: a' >>restore.yaml`)).rejects.toThrow('has only one state');
    await expect(stopAfter(`echo 'restore-from: ${home}/backup.db' >restore.yaml`)).rejects.toThrow('must begin with');
    expect(readdirSync(home)).toEqual(['backup.db']);
  },
);
