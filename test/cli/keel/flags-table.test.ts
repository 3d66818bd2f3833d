/** Every flag of a real etcd is known, with its default. */
import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { parseValue } from '../../../src/cli/keel/flags/flag-value.js';
import { currentFlags, serverFlags } from '../../../src/cli/keel/server/server-flags.js';
import { memberDefaults } from '../../../src/index.js';
import { findProgram } from '../../support/programs/binaries.js';
import { needs } from '../../support/vitest/tiers.js';

describe('flags that are options of startMember', () => {
  const settings = currentFlags.filter(({ config }) => config !== undefined);

  test.each(settings)('--$name has the default of its option', (flag) => {
    const defaults = memberDefaults() as unknown as Record<string, unknown>;
    expect(parseValue(flag, flag.initial)).toEqual(defaults[flag.config as string]);
  });
});

for (const program of ['etcd', 'etcd-3.7'] as const)
  describe(`${program} --help`, needs(program), () => {
    const etcd = findProgram(program);
    const help = etcd === undefined ? '' : helpOf(etcd);
    const theirs = [...help.matchAll(/^ {2}--([a-z0-9-]+)(?: '?([^'\n]*)'?)?$/gm)];
    const ours = new Map(serverFlags.map((flag) => [flag.name, flag]));

    test('lists only flags that Keel knows', () => {
      const names = theirs.map(([, name]) => name as string);
      expect(names.length).toBeGreaterThan(100);
      expect(names.filter((name) => !ours.has(name))).toEqual([]);
    });

    /** 3.6 has other defaults than the 3.5 that may be here; etcd's help writes some as Go's code; `cors` differs on purpose. */
    const OTHER_DEFAULTS = new Set([
      'snapshot-count',
      'data-dir',
      'discovery-fallback',
      'v2-deprecation',
      'max-concurrent-streams',
      'backend-batch-interval',
      'cors',
    ]);

    test('shows the same defaults as Keel', () => {
      const differ = [];
      for (const [, name = '', initial] of theirs) {
        const flag = ours.get(name);
        if (flag === undefined || initial === undefined || initial === '' || OTHER_DEFAULTS.has(name)) continue;
        if ((flag.shown ?? flag.initial) !== initial) differ.push([name, flag.initial, initial]);
      }
      expect(differ).toEqual([]);
    });
  });

function helpOf(program: string): string {
  const { stdout, stderr } = spawnSync(program, ['--help'], { encoding: 'utf8' });
  return stdout + stderr;
}
