import { appendFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { AgentLogLine } from '../../../../src/kube/apiserver/http/index.js';
import { LogFile } from '../../../../src/kube/node/process/log-file.js';
import { uncaughtWithin } from '../../support/server.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-log-'));
afterAll(() => rmSync(dir, { recursive: true }));
let number = 0;

function make(keepBytes?: number) {
  const path = join(dir, `log-${number++}`);
  writeFileSync(path, '');
  const clock = { now: 1000 };
  const options = { now: () => clock.now, ...(keepBytes === undefined ? {} : { keepBytes }) };
  const log = new LogFile(path, options);
  const say = (text: string, at: number): void => {
    clock.now = at;
    appendFileSync(path, text);
    log.check();
  };
  return { path, log, say, options };
}

async function read(log: LogFile, query: object = {}): Promise<AgentLogLine[]> {
  const lines: AgentLogLine[] = [];
  await log.read({ follow: false, ...query }, (line) => lines.push(line), new AbortController().signal);
  return lines;
}
const texts = async (log: LogFile, query?: object) => (await read(log, query)).map(({ text }) => text);

test('a line has the time of its first byte', async () => {
  const { log, say } = make();
  say('a\nb\nc', 2000);
  say('c\n', 3000);
  say('ü', 4000);
  expect(await read(log)).toEqual([
    { at: 2000, text: 'a' },
    { at: 2000, text: 'b' },
    { at: 2000, text: 'cc' },
    { at: 4000, text: 'ü' },
  ]);
  expect(await texts(log, { since: 2500 })).toEqual(['ü']);
  expect(await texts(log, { since: 5000 })).toEqual([]);
  for (const [tailLines, lines] of [
    [0, []],
    [1, ['ü']],
    [2, ['cc', 'ü']],
    [9, ['a', 'b', 'cc', 'ü']],
  ] as const) {
    expect(await texts(log, { tailLines })).toEqual(lines);
  }
  say('\n', 5000);
  expect(await texts(log, { tailLines: 1 })).toEqual(['ü']);
  log.close();
});

test('the tail of a log is that of the moment of the request, although the log grows', async () => {
  const { log, say } = make();
  say('a\nb\n', 2000);
  const tail = texts(log, { tailLines: 1 });
  say('c\n', 3000);
  expect(await tail).toEqual(['b']);
  log.close();
});

test('a later process knows the times of all lines', async () => {
  const { log, say, path, options } = make();
  say('a\n', 2000);
  log.close();
  appendFileSync(path, 'b\n');
  const next = new LogFile(path, { now: () => 1e15 });
  const [a, b] = await read(next);
  expect(a).toEqual({ at: 2000, text: 'a' });
  expect(b?.at).toBe(Math.round(statSync(path).mtimeMs));
  next.close();
  expect(await texts(new LogFile(path, options))).toEqual(['a', 'b']);
});

test('followers receive new lines until the log is closed or they stop', async () => {
  const { log, path } = make();
  log.follow();
  const lines: string[] = [];
  const going = new AbortController();
  const gone = log.read({ follow: true }, () => going.abort(), going.signal);
  const done = log.read({ follow: true }, ({ text }) => void lines.push(text), new AbortController().signal);
  appendFileSync(path, 'one\ntwo');
  await gone;
  await expect.poll(() => lines).toEqual(['one']);
  log.close();
  await done;
  expect(lines).toEqual(['one', 'two']);
});

test('reading without following ends, even while the container writes', async () => {
  const { log, say } = make();
  say('one\ntwo\n', 2000);
  const lines: string[] = [];
  const more = ({ text }: AgentLogLine): void => {
    lines.push(text);
    if (lines.length < 1000) say('more\n', 3000);
  };
  await log.read({ follow: false }, more, new AbortController().signal);
  expect(lines).toEqual(['one', 'two']);
  log.close();
});

test('a long log loses its oldest lines, and can be read and followed from there', async () => {
  const { log, say, path } = make(64 * 1024);
  const line = (i: number): string => `line ${i} ${'x'.repeat(1000)}`;
  for (let i = 0; i < 400; i++) {
    say(`${line(i)}\n`, 2000 + i);
    // The hole is made beside.
    if (i % 50 === 49) await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await expect.poll(() => statSync(path).blocks * 512).toBeLessThan(200 * 1024);
  const left = await read(log);
  expect(left.length).toBeGreaterThan(50);
  expect(left.length).toBeLessThan(200);
  expect(left.map(({ text }) => text)).toEqual(
    Array.from({ length: left.length }, (_, i) => line(400 - left.length + i)),
  );
  expect(left[0]?.at).toBe(2000 + 400 - left.length);
  expect(await texts(log, { tailLines: 1000 })).toHaveLength(left.length);
  log.close();
});

test("a pod's folder can be deleted while its log is being trimmed", async () => {
  const folder = mkdtempSync(join(dir, 'pod-'));
  const path = join(folder, 'log');
  writeFileSync(path, 'x'.repeat(3 * 4096));
  const uncaught = await uncaughtWithin(async () => {
    new LogFile(path, { now: () => 1000, keepBytes: 4096 }).close();
    rmSync(folder, { recursive: true });
  });
  expect(uncaught).toEqual([]);
});

test('lines survive the loss of their times in a power failure', async () => {
  const { path, log, say, options } = make();
  say('a\n', 2000);
  log.close();
  appendFileSync(path, 'b\n');
  writeFileSync(`${path}.times`, `${'\0'.repeat(20)}\n`);
  const again = new LogFile(path, options);
  expect(await texts(again)).toEqual(['a', 'b']);
  again.close();
});
