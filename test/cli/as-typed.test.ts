// @module-tag extended
/** An argument or a line of input is carried out as it was typed, or rejected before anything changes. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import type { Command } from '../../src/cli/common/command.js';
import { ROOT } from '../../src/cli/keelctl/tree.js';
import { UTILITY } from '../../src/cli/keelutl/tree.js';
import { KeelClient } from '../../src/client/index.js';
import { useMembers } from '../store/embed/members.js';
import type { CtlRun } from '../support/programs/ctl.js';
import { runKeelctl, runKeelctlProgram } from '../support/programs/ctl.js';
import { runKeelutl } from '../support/programs/utl.js';
import { PATIENCE_MS, until } from '../support/time/until.js';

const { start } = useMembers();

async function startStore() {
  const member = await start('a');
  await member.ready;
  const url = member.clientUrls[0]!;
  const client = new KeelClient({ endpoints: url, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(() => client.close());
  const flags = ['--endpoints', url, '--command-timeout=60s'];
  const run = (line: string, more: Partial<CtlRun> = {}) =>
    runKeelctl({ args: [...flags, ...line.split(' ')], ...more });
  /** @returns all keys and values, with a character for each byte */
  const contents = async () =>
    (await client.get('', { prefix: true })).kvs.map(({ key, value }) => [key, value].map((b) => b.toString('latin1')));
  return { url, client, flags, run, contents };
}

/** @returns the names of the commands that run, except those that take any number of arguments */
function commandsOf({ commands = [] }: Command, above: string[] = []): string[][] {
  return commands
    .flatMap((sub) => (sub.run ? [[...above, sub.name]] : commandsOf(sub, [...above, sub.name])))
    .filter((words) => !['lock', 'limit set', 'limit remove', 'quota set', 'quota remove'].includes(words.join(' ')));
}

test('a command rejects the arguments that it would drop', async () => {
  const { run, contents } = await startStore();
  expect(await run('put greeting hello world')).toMatchObject({
    code: 128,
    err: expect.stringContaining('unexpected argument "world"'),
  });
  for (const line of ['watch -i k', 'watch -i --prefix', 'user add u --no-password --new-user-password p'])
    expect((await run(line)).code, line).toBe(128);
  expect((await run('watch k', { env: { ETCDCTL_WATCH_RANGE_END: 'z' }, interrupt: PATIENCE_MS })).code).toBe(128);
  expect((await runKeelutl(['snapshot', 'nope'])).code).toBe(1);
  const extra = ['a', 'read', 'c', 'd', 'e'];
  const rejected = { code: expect.toBeOneOf([1, 128]), out: '', err: expect.stringMatching(/arg|member ID/) };
  for (const words of commandsOf(ROOT))
    expect(await run([...words, ...extra].join(' ')), words.join(' ')).toMatchObject(rejected);
  for (const words of commandsOf(UTILITY))
    expect(await runKeelutl([...words, ...extra]), words.join(' ')).toMatchObject(rejected);
  expect(await contents()).toEqual([]);
});

test('a transaction with a line that cannot be carried out as typed changes nothing', async () => {
  const { run, contents } = await startStore();
  const request = (line: string): string => `\nput first 1\n${line}\n\n\n`;
  const inputs: [string, string][] = [
    [request('put k hello world'), 'unexpected argument "world"'],
    [request('put k "a\\/b\\n"'), 'invalid escape'],
    [request('put k "\\ud83d\\ude00"'), 'invalid escape'],
    [request('put k "it\\\'s"'), 'invalid escape'],
    [request('put k "open'), 'is not closed'],
    [request("put k 'open"), 'is not closed'],
    [request("del 'it''s'"), 'needs a space'],
    [request('del "a"z'), 'needs a space'],
    [request('del k\u3000'), 'ends in "\\u3000"'],
    [request('put k v --if-missing'), 'cannot be used in a transaction'],
    [request('get k --print-value-only'), 'cannot be used in a transaction'],
    [`mod("k") = "0" && mod("l") = "1"\n${request('put k v')}`, 'one comparison on each line'],
    [`${request('put k v')}\nput last 1\n`, 'unexpected line "put last 1"'],
    ['', 'empty line after the comparisons'],
    ['\nput k v', 'empty line after the success requests'],
    ['\nput k v\n\n', 'empty line after the failure requests'],
  ];
  for (const [stdin, text] of inputs) {
    const { code, err } = await run('txn', { stdin });
    expect.soft([code === 0, err], stdin).toEqual([false, expect.stringContaining(text)]);
  }
  expect(await contents()).toEqual([]);
});

test('a transaction takes a file from Windows, the largest revision, and an input that stays open', async () => {
  const { run, contents } = await startStore();
  const stdin = '\ufeffmod("k") < "9223372036854775807"\r\n\r\nput k v \r\n\r\n\r\n\r\n';
  expect(await run('txn', { stdin, keepsInputOpen: true })).toEqual({ code: 0, out: 'SUCCESS\n\nOK\n', err: '' });
  expect(await contents()).toEqual([['k', 'v']]);
});

test('bytes that are not UTF-8 pass unchanged in keys and values, and are rejected in names', async () => {
  const { run, contents } = await startStore();
  const txn = (text: string) => run('txn', { stdin: Buffer.from(text, 'latin1') });
  await txn('\nput "a\xff\\xfe" \'\xa0\x85\'\nput b\xa0 \xe9\x85\n\n\n');
  expect(await contents()).toEqual([
    ['a\xff\xfe', '\xa0\x85'],
    ['b\xa0', '\xe9\x85'],
  ]);
  expect((await txn('value(`b\xa0`) = "\xe9\x85"\n\n\n\n')).out).toBe('SUCCESS\n');
  // U+DCA0 stands for the byte 0xA0 of an argument.
  const interrupt = /\n.*\n/;
  expect((await run('elect e\udca0 \udcff', { interrupt })).out).toMatch(/^e\xa0\/\w+\n\xff\n/);
  expect((await run('lock l\udca0', { interrupt })).out).toMatch(/^l\xa0\//);
  expect((await run('watch b\udca0 --rev 1', { interrupt })).out).toBe('PUT\nb\xa0\n\xe9\x85\n');
  for (const line of ['role add r\udcff', 'user add u --new-user-password \udcff', 'lock l true \udcff'])
    expect((await run(line)).err, line).toContain('UTF-8');
});

test('an interactive watch names the line that it rejects, and what ended it', async () => {
  const { run } = await startStore();
  const { code, err } = await run('watch -i', { stdin: 'watch a b c\nprogress now\nwatch a' });
  expect(code).toBe(3);
  expect(err).toMatch(/unexpected argument "c".*unexpected argument "now".*standard input has ended/s);
});

test('a password is not taken from a closed input, an empty text, or a part of the input', async () => {
  const { run } = await startStore();
  await run('user add ann:old');
  for (const line of ['user add bob', 'user passwd ann']) {
    for (const stdin of ['', '\n', 'two words\n', 'one\u3000word\n', 'two\nlines\n'])
      expect((await run(`${line} --interactive=false`, { stdin })).code, `${line} ${stdin}`).not.toBe(0);
  }
  expect((await run('--user ann get k')).err).toContain('standard input has ended before the password');
  for (const line of ['user add bob:', 'user add bob', 'user add bob --interactive=false'])
    expect((await run(line, { stdin: '\n' })).err, line).toMatch(/empty password.*--no-password/);
  expect((await run('user list')).out).toBe('ann\n');
  for (const stdin of ['new', 'new\r\nnew\r\n'])
    expect((await run('user passwd ann --interactive=false', { stdin })).code).toBe(0);
});

test('the input after a password reaches the command whole', async () => {
  const { flags, contents } = await startStore();
  const run = (stdin: string, ...args: string[]) =>
    runKeelctlProgram({ args: [...flags, '--user=u', ...args], stdin: `secret\n${stdin}` });
  const value = 'line\n'.repeat(40_000);
  await run(value, 'put', 'a');
  await run('\nput b 1\n\n\n', 'txn');
  expect((await contents()).map(([key, text]) => [key, text!.length])).toEqual([
    ['a', value.length],
    ['b', 1],
  ]);
});

test('check writes only below its prefix, in any script', async () => {
  const { flags, client, contents } = await startStore();
  const prefix = '/山田/';
  const written = until(async () => (await contents()).length > 0);
  await runKeelctlProgram({ args: [...flags, 'check', 'perf', '--prefix', prefix], interrupt: written });
  const outside = (await client.get('', { prefix: true })).kvs.filter(({ key }) => !`${key}`.startsWith(prefix));
  expect(outside.length).toBe(0);
});

test('put and del with a condition write only if it holds, and print the present revision otherwise', async () => {
  const { run, contents } = await startStore();
  const failed = (text: string) => ({ code: 7, out: '', err: expect.stringContaining(text) });
  expect(await run('put k 1 --if-mod-rev 1')).toEqual(failed('"k" is missing (revision 0)'));
  expect(await run('put k 1 --if-missing')).toEqual({ code: 0, out: 'OK\n', err: '' });
  for (const line of ['put k 2 --if-missing --ttl 1h', 'put k 2 --if-mod-rev 3', 'del k --if-mod-rev 0'])
    expect(await run(line), line).toEqual(failed('"k" has revision 2'));
  expect((await run('lease list')).out).toBe('found 0 leases\n');
  expect(JSON.parse((await run('del k --if-missing --json')).out).kvs).toMatchObject([{ mod_revision: 2 }]);
  expect((await run('put k 2 --if-mod-rev 2 --prev-kv')).out).toBe('OK\nk\n1\n');
  for (const more of ['--prefix', '--from-key', 'z', '--in-parts', '--if-missing'])
    expect((await run(`del k ${more} --if-mod-rev 3`)).code, more).toBe(128);
  expect(await contents()).toEqual([['k', '2']]);
  expect(JSON.parse((await run('del k --if-mod-rev 3 --json')).out)).toMatchObject({
    header: { revision: 4, member_id: expect.anything() },
    deleted: 1,
  });
});

test('a conditional put whose response is lost reports neither success nor a failed condition', async () => {
  const { url, contents } = await startStore();
  // The proxy breaks its connection at the first response that comes after the write has been applied.
  let isFirst = true;
  const proxy = createServer((client) => {
    const member = connect(Number(new URL(url).port), '127.0.0.1');
    pipeline(client, member, () => client.destroy());
    void (async () => {
      for await (const chunk of member) {
        if (isFirst && (await contents()).length > 0) break;
        client.write(chunk);
      }
      isFirst = false;
      client.destroy();
    })().catch(() => {});
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const endpoints = `--endpoints=127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const result = await runKeelctl({ args: [endpoints, '--command-timeout=60s', 'put', 'k', 'v', '--if-missing'] });
  expect(result).toEqual({ code: 1, out: '', err: expect.stringContaining('may have been applied') });
});
