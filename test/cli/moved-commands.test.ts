// @module-tag extended
import { expect, test } from 'vitest';
import { movedCommand } from '../../src/cli/keelctl/moved-commands.js';
import { ctl, useMembers } from '../store/embed/members.js';
import { runKeelctlProgram } from '../support/programs/ctl.js';

const { start, path } = useMembers();

test.each([
  ['snapshot restore f --data-dir d', 'snapshot restore'],
  ['--endpoints e --data-dir d snap --name=m restore f', 'snapshot restore'],
  ['-w table snapshot status f', 'snapshot status'],
  ['defrag --data-dir=d', 'defrag'],
  ['defrag --cluster', null],
  ['snapshot s f', null],
  ['snapshot save restore', null],
  ['snapshot', null],
  ['put snapshot restore', null],
])('keelctl %s is handed to keelutl as: %s', (line, name) => {
  expect(movedCommand(line.split(' '))).toBe(name);
});

test('a script for etcdctl 3.5 checks and restores a snapshot, and defragments the directory', async () => {
  const member = await start('a');
  await ctl(member, 'put', 'k', 'saved');
  const [file, dataDir] = [path('backup.db'), path('restored')];
  await ctl(member, 'snapshot', 'save', file);
  const run = (...args: string[]) =>
    runKeelctlProgram({
      args: ['--endpoints', member.clientUrls[0]!, '--cacert=none.pem', ...args],
      env: { ETCDCTL_API: '3' },
    });

  const status = await run('snapshot', 'status', file, '-w', 'json');
  expect(JSON.parse(status.out)).toMatchObject({ revision: 2 });
  expect(status.err).toMatch(/^Deprecated: Use `keelutl snapshot status` instead\.\n/);
  expect(
    await run(
      'snapshot',
      'restore',
      file,
      '--data-dir',
      dataDir,
      '--name=b',
      '--initial-cluster=b=http://localhost:2380',
    ),
  ).toMatchObject({ code: 0 });
  expect(await run('defrag', '--data-dir', dataDir)).toMatchObject({ code: 0 });
  expect((await run('snapshot', 'restore', path('missing.db'), '--data-dir', path('other'))).code).toBe(1);
  expect(await ctl(await start('b', { config: { dataDir } }), 'get', 'k')).toBe('k\nsaved\n');
});
