import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runKeelutl } from '../../support/programs/utl.js';
import { Members } from '../../support/servers/members.js';

describe('keelutl migrate', () => {
  const members = new Members();
  const dataDir = members.path('data');
  beforeAll(async () => {
    const member = await members.start({ config: { dataDir } });
    await member.ready;
    await member.stop();
  });
  afterAll(() => members.dispose());

  test.each([
    [[], 1, 'required flag(s) "data-dir", "target-version" not set'],
    [['--data-dir', dataDir], 1, 'required flag(s) "target-version" not set'],
    [['--data-dir', dataDir, '--target-version', '3'], 128, 'wrong target version format, expected "X.Y", got "3"'],
    [['--data-dir', dataDir, '--target-version', '3.4'], 128, 'target version "3.4" not supported. Minimal "3.5"'],
    [['--data-dir', dataDir, '--target-version', '3.5'], 4, 'use "keelutl snapshot save" and restore the file there'],
    [['--data-dir', dataDir, '--target-version', '3.6'], 4, 'keelctl downgrade enable'],
    [['--data-dir', dataDir, '--target-version', '3.8'], 1, 'version "3.8.0" is not supported'],
    [['--data-dir', members.path('none'), '--target-version', '3.7'], 1, 'is not the data directory of a keel member'],
    [['--data-dir', dataDir, '--target-version', '3.7'], 0, 'storage version up-to-date'],
  ])('%j', async (args, status, text) => {
    const { code, out, err } = await runKeelutl(['migrate', ...args]);
    expect(out + err).toContain(text);
    expect(code).toBe(status);
  });
});

describe('keelutl completion', () => {
  test.each(['bash', 'zsh', 'fish', 'powershell'])('prints a script for %s', async (shell) => {
    const { code, out } = await runKeelutl(['completion', shell]);
    expect(code).toBe(0);
    expect(out).toContain('keelutl');
    expect(out).not.toContain('keelctl');
  });

  test('offers commands and their flags', async () => {
    const words = async (...args: string[]) =>
      (await runKeelutl(['__completeNoDesc', ...args])).out.split('\n').slice(0, -2);
    expect(await words('')).toEqual([
      'backup',
      'completion',
      'defrag',
      'hashkv',
      'help',
      'migrate',
      'snapshot',
      'version',
    ]);
    expect(await words('snapshot', 're')).toEqual(['restore']);
    expect(await words('snapshot', 'restore', '--data')).toEqual(['--data-dir']);
  });
});
