// @module-tag extended
/** Follows "Upgrading" and "Removing a cluster" of docs/store/deployment.md. npm and userdel only record that they were called. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Section } from '../../../suites/guest/manual/page.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { findProgram } from '../../../support/programs/binaries.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { needs } from '../../../support/vitest/tiers.js';
import { commandsIn, Machines, withMachinePaths } from './machines.js';

const MEMBERS = Object.entries({ a: '127.80.0.1', b: '127.80.0.2', c: '127.80.0.3' });

/** Returns a command for the first machine of the page once for each machine. */
const onEachMachine = (command: string): string[] =>
  MEMBERS.map(([name, host]) =>
    withMachinePaths(command).replaceAll('10.0.0.1', host).replace('member-a', `member-${name}`),
  );

describe('a cluster of keel init', { ...needsSystem('loopback'), timeout: 600_000 }, () => {
  takeAddresses(MEMBERS[0]![1]);

  test(
    "is upgraded from the previous release, and then removed, by the manual's commands",
    needs('keel-previous'),
    async () => {
      const machines = new Machines();
      try {
        for (const program of ['npm', 'userdel'])
          writeFileSync(join(machines.dir, 'sbin', program), `#!/bin/sh\necho ${program} $1 >>"$MACHINE/calls"\n`, {
            mode: 0o755,
          });
        const asOperator = (...commands: string[]) =>
          machines.run(['cd cluster', '. operator/keelctl.env', ...commands]);
        machines.installKeel(findProgram('keel-previous'));
        const members = MEMBERS.map((member) => member.join('=')).join(' ');
        await machines.run(commandsIn(await machines.run([`keel init cluster ${members}`])));
        await asOperator('keelctl put greeting hello');

        const upgrading = new Section('store/deployment.md', 'Upgrading');
        const [prepare = '', upgrade = ''] = upgrading.blocks;
        machines.installKeel();
        // The stand-in for scp copies only the folders of members.
        await asOperator('scp() { :; }', prepare, ...onEachMachine(upgrade));
        await asOperator(...commandsIn(await asOperator(upgrading.inline('keel init .'))));
        expect(await asOperator('keelctl get greeting --print-value-only')).toBe('hello\n');

        const [stop = '', remove = ''] = new Section('store/deployment.md', 'Removing a cluster').blocks;
        await asOperator(stop.replaceAll('10.0.0.', '127.80.0.'), ...onEachMachine(remove));
        for (const [, host] of MEMBERS) {
          const path = (name: string) => machines.pathOn(host, name);
          expect(readFileSync(path('calls'), 'utf8')).toBe('npm install\nuserdel keel\nnpm uninstall\n');
          expect(readFileSync(path('log'), 'utf8').match(/ready to serve client requests/g)?.length).toBeGreaterThan(1);
          expect(existsSync(path('pid'))).toBe(false);
          const left = ['root', 'etc', 'var/lib'].flatMap((folder) =>
            readdirSync(path(folder), { recursive: true, encoding: 'utf8' }),
          );
          expect(left).toEqual(['systemd', 'systemd/system']);
        }
      } finally {
        machines.close();
      }
    },
  );
});
