// @module-tag extended
/** Drawn keys and values through each command that takes a key, with etcdctl as the reference. */
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { useMembers } from '../store/embed/members.js';
import type { CtlResult, CtlRun } from '../support/programs/ctl.js';
import { runEtcdctl, runKeelctl } from '../support/programs/ctl.js';
import { describeNewestEtcd } from '../support/servers/stores.js';
import { PATIENCE_MS, until } from '../support/time/until.js';

const LETTERS = [...'aéßяשع山タ한ก😀', 'e\u0301', '\u200d', '\ufffd'];
const SPACES = [...'\v\u0085\u00a0\u1680\u2003\u2028\u2029\u202f\u3000\ufeff'];
const ESCAPES = String.raw`\n \t \\ \" \x00 \xff \303 \u00e9 \U0001f600`.split(' ');
const UNKNOWN_ESCAPES = String.raw`\/ \' \ud83d \x4 \400 \e`.split(' ');

const textOf = (...parts: string[]) =>
  fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 6 }).map((drawn) => drawn.join(''));
const TEXT = textOf(...LETTERS, ...SPACES, ...ESCAPES, ' ', "'");
/** A word of a line: bare, or in either kind of quotes. */
const WORD = fc.oneof(
  textOf(...LETTERS, ...SPACES, ...ESCAPES, "'").map((text) => `k${text}k`),
  textOf(...LETTERS, ...SPACES, ...ESCAPES, ' ').map((text) => `'${text}'`),
  TEXT.map((text) => `"${text}"`),
  textOf(...LETTERS, ...ESCAPES, ...UNKNOWN_ESCAPES).map((text) => `"${text}"`),
);

type Program = (run: CtlRun) => Promise<CtlResult>;
type Run = (args: string[], more?: Partial<CtlRun>) => Promise<CtlResult>;

const { start, path } = useMembers();

async function startStore() {
  const member = await start('a');
  await member.ready;
  const url = member.clientUrls[0]!;
  const client = new KeelClient({ endpoints: url, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(() => client.close());
  const runner =
    (program: Program): Run =>
    (args, more) =>
      program({ args: ['--endpoints', url, '--command-timeout=60s', '--dial-timeout=60s', ...args], ...more });
  /** Lets each program act on an empty store, and compares what it has printed and stored. */
  const compare = async (act: (run: Run, revision: number) => Promise<CtlResult[]>): Promise<void> => {
    const seen = [];
    for (const program of [runEtcdctl, runKeelctl]) {
      const { header } = await client.delete('', { prefix: true });
      const results = await act(runner(program), header.revision + 1);
      const { kvs } = await client.get('', { prefix: true });
      seen.push({
        results: results.map(({ code, out }) => [code, out.replace(/\/[0-9a-f]{12,16}\n/, '/LEASE\n')]),
        stored: kvs.map(({ key, value }) => [key, value].map((bytes) => bytes.toString('latin1'))),
      });
    }
    expect(seen[1]).toEqual(seen[0]);
  };
  return { url, client, runner, compare };
}

const drawing = (numRuns: number) => ({ seed: 1, numRuns, endOnFailure: true });
const ONE_KEY = { interrupt: /\n.*\n/ };
/** etcdctl prints an event line by line, so the command may end only at a mark after it. */
const LAST_EVENT = { interrupt: /END\n/ };

describeNewestEtcd('text in many scripts, with unusual spaces and escapes', () => {
  test('means in the lines of txn and watch what it means to etcdctl', async () => {
    const { compare } = await startStore();
    const property = fc.asyncProperty(WORD, WORD, TEXT, (key, value, text) =>
      compare(async (run, revision) => {
        const put = await run(['txn'], { stdin: `\nput ${key} ${value}\nput "c${text}" "${text}"\nget ${key}\n\n\n` });
        if (put.code !== 0) return [put];
        const stdin = `watch ${key} --rev ${revision}\n`;
        return [
          put,
          await run(['txn'], { stdin: `value("c${text}") = "${text}"\n\nput ${key} END\n\n\n` }),
          await run(['watch', '-i'], { stdin, keepsInputOpen: true, ...LAST_EVENT }),
          await run(['txn'], { stdin: `\ndel ${key}\n\n\n` }),
        ];
      }),
    );
    await fc.assert(property, drawing(20));
  });

  test('means in arguments and flags what it means to etcdctl', async () => {
    const { url, client, compare } = await startStore();
    const property = fc.asyncProperty(TEXT, TEXT, (text, value) =>
      compare(async (run, revision) => {
        const [key, copy] = [`k${text}`, `m${value}`];
        return [
          await run(['put', key, value]),
          await run(['put', `${key}2`], { stdin: value }),
          await run(['get', key, '--prefix']),
          await run(['get', key, `${key}1`]),
          await run(['put', key, 'END']),
          await run(['watch', key, `${key}1`, `--rev=${revision}`], LAST_EVENT),
          await run(['lock', key], ONE_KEY),
          await run(['elect', key, value], ONE_KEY),
          await run(['check', 'perf', '--prefix', key]),
          await run(['role', 'add', key]),
          await run(['role', 'grant-permission', key, 'read', key, '--prefix']),
          await run(['role', 'get', key]),
          await run(['role', 'revoke-permission', key, key, '--prefix']),
          await run(['role', 'delete', key]),
          await run(['make-mirror', url, '--prefix', key, '--dest-prefix', copy], {
            interrupt: until(async () => (await client.get(`${copy}2`)).kvs.length > 0),
          }),
          await run(['del', key, '--prev-kv']),
        ];
      }),
    );
    await fc.assert(property, drawing(4));
  });

  test("names the key that etcdctl has written, in keelctl's own commands", async () => {
    const { client, runner } = await startStore();
    const [theirs, ours] = [runner(runEtcdctl), runner(runKeelctl)];
    const property = fc.asyncProperty(TEXT, async (text) => {
      const [prefix, key] = [`/${text}/`, `/${text}/k`];
      await client.delete('', { prefix: true });
      const { revision } = JSON.parse((await theirs(['put', key, 'old', '-w=json'])).out).header;
      await theirs(['put', key, 'new']);
      for (const args of [
        ['ls', prefix],
        ['usage', prefix],
        ['history', key],
        ['diff', key, `--from=${revision}`],
      ]) {
        expect((await ours([...args, '--json'])).out, args[0]).toContain(Buffer.from(key).toString('base64'));
      }
      await ours(['undo', key, `--to=${revision}`, '--yes'], { env: { XDG_STATE_HOME: path('state') } });
      const stdin = Buffer.from((await ours(['export', prefix])).out, 'latin1');
      await ours(['import', `--replace-prefix=${prefix}=copy${prefix}`], { stdin });
      expect((await theirs(['get', `copy${key}`, '--print-value-only'])).out).toBe('old\n');
    });
    await fc.assert(property, drawing(4));
  });
});
