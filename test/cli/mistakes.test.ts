// @module-tag extended
import { expect, test } from 'vitest';
import { runKeelctl } from '../support/programs/ctl.js';

/** No case reaches a server. */
test.each<[string, string, string | undefined, number, string]>([
  [
    'a subcommand',
    'member lst',
    undefined,
    1,
    'unknown command "lst" for "keelctl member"\n\nDid you mean this?\n\tlist\n',
  ],
  [
    'an endpoint',
    '--endpoints localhost get a',
    undefined,
    2,
    'endpoint "localhost" has no port: write localhost:2379\n',
  ],
  ['a list in brackets', '--endpoints=[127.0.0.1:2379] get a', undefined, 2, 'no brackets: write 127.0.0.1:2379\n'],
  ['a longer one', '--endpoints=[a:1,[::1]:2] get a', undefined, 2, 'no brackets: write a:1,[::1]:2\n'],
  ['an IPv6 address', '--endpoints=[::1] get a', undefined, 2, 'has no port: write [::1]:2379\n'],
  [
    'a flag within txn',
    'txn',
    '\nput a b --leas=1\n\n\n',
    3,
    'invalid txn request: put a b --leas=1 (unknown flag: --leas)\n',
  ],
])('a mistyped command ends with an error that says what is wrong: %s', async (_, line, stdin, code, text) => {
  const result = await runKeelctl({ args: line.split(' '), ...(stdin === undefined ? {} : { stdin }) });
  expect(result.err).toContain(`${text}`);
  expect([result.code, result.out]).toEqual([code, '']);
});

test('a watch without a reachable member logs the reason and keeps waiting', async () => {
  const args = ['--endpoints=127.0.0.1:1', '--dial-timeout=100ms', '--command-timeout=500ms', 'watch', 'a'];
  const { err, code } = await runKeelctl({ args, interrupt: 3000 });
  expect(err).toMatch(/^\{"level":"warn",.*connect ECONNREFUSED 127.0.0.1:1"\}\n$/);
  expect(code).toBe(128);
});

test.each([
  ['lock name ./report --json', true],
  ['lock name ./report today --json=true', true],
  ['--json lock name ./report', false],
  ['lock name --json ./report', false],
  ['lock name -- ./report --json', false],
  ['lock name sh --json -- -c true', false],
])('"%s" is rejected only if its command would lose the flag', async (line, isRejected) => {
  const { err } = await runKeelctl({ args: ['--endpoints=localhost', ...line.split(' ')] });
  expect(err).toContain(isRejected ? 'unknown flag: --json' : 'has no port');
});
