// @module-tag extended
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { FAILPOINTS, failpoint } from '../../../../src/base/store/failpoints.js';
import { Gofail } from '../../../../src/cli/keel/server/gofail/gofail.js';
import { PATIENCE_MS } from '../../../support/time/until.js';

const first = () => failpoint('afterCommit');
/** Returns a function that lists the timeouts, in ms, with which this thread has blocked since. */
function spyOnWaits(): () => number[] {
  const wait = vi.spyOn(Atomics, 'wait');
  onTestFinished(() => wait.mockRestore());
  return () => wait.mock.calls.map(([, , , ms = Number.POSITIVE_INFINITY]) => ms);
}
const listing = (terms: Record<string, string>) => FAILPOINTS.map((name) => `${name}=${terms[name] ?? ''}\n`).join('');

let gofail: Gofail;
let port: number;

beforeEach(async () => {
  gofail = (await Gofail.start({ GOFAIL_HTTP: '127.0.0.1:0', GOFAIL_FAILPOINTS: 'beforeCommit=off;unknown=panic' }))!;
  port = Number(gofail.address!.split(':')[1]);
});

afterEach(async () => {
  await gofail.stop();
});

/** Sends a raw request, and returns the raw response without its date. */
function raw(request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1');
    let answer = '';
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString('latin1');
    });
    socket.on('end', () => resolve(answer.replace(/^Date: .*\r\n/m, '')));
    socket.on('error', reject);
    socket.write(request);
  });
}

const ask = (line: string, body = '') =>
  raw(`${line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`);

const NO_CONTENT = 'HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n';
const failed = (status: string, text: string, head = '') =>
  `HTTP/1.1 ${status}\r\n${head}Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n` +
  `Content-Length: ${text.length}\r\nConnection: close\r\n\r\n${text}`;
const ok = (text: string) =>
  `HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${text.length}\r\nConnection: close\r\n\r\n${text}`;

describe('GOFAIL_HTTP', () => {
  test('GET / lists all failpoints with their terms', async () => {
    expect(await ask('GET /')).toBe(ok(listing({ beforeCommit: 'off' })));
  });

  test('PUT enables a failpoint, GET shows it, DELETE disables it', async () => {
    expect(await ask('PUT /afterCommit', 'sleep("1ms")')).toBe(NO_CONTENT);
    expect(await ask('GET /afterCommit')).toBe(ok('sleep("1ms")\n'));
    expect(await ask('GET /afterCommit/count')).toBe(ok('0'));
    first();
    first();
    expect(await ask('GET /afterCommit/count')).toBe(ok('2'));
    expect(await ask('DELETE /afterCommit')).toBe(NO_CONTENT);
    expect(await ask('GET /')).toBe(ok(listing({ beforeCommit: 'off' })));
  });

  test('PUT /failpoints sets several at once', async () => {
    expect(await ask('PUT /failpoints', 'afterCommit=off;beforeCommit=return("x")')).toBe(NO_CONTENT);
    expect(await ask('GET /')).toBe(ok(listing({ afterCommit: 'off', beforeCommit: 'return("x")' })));
    expect(await ask('PUT /failpoints', 'afterCommit')).toBe(
      failed('400 Bad Request', 'fail to parse failpoint: bad failpoint "afterCommit"\n'),
    );
  });

  test.each([
    ['GET /nosuch', '404 Not Found', 'failed to GET: failpoint: failpoint does not exist\n\n'],
    ['GET /afterCommit', '404 Not Found', 'failed to GET: failpoint: failpoint is disabled\n\n'],
    ['GET /nosuch/count', '404 Not Found', 'failed to GET: failpoint: failpoint does not exist\n'],
    ['GET /afterCommit/count', '500 Internal Server Error', 'failed to GET: failpoint: failpoint is disabled\n'],
    ['PUT /nosuch', '400 Bad Request', 'fail to set failpoint: failpoint: failpoint does not exist\n'],
    ['PUT /afterCommit', '400 Bad Request', 'fail to set failpoint: failpoint: could not parse terms\n'],
    ['DELETE /nosuch', '400 Bad Request', 'failed to delete failpoint failpoint: failpoint does not exist\n'],
    ['DELETE /afterCommit', '400 Bad Request', 'failed to delete failpoint failpoint: failpoint is disabled\n'],
  ])('%s: %s', async (line, status, text) => {
    expect(await ask(line, line.startsWith('PUT') ? 'nonsense' : '')).toBe(failed(status, text));
  });

  test('refuses other methods', async () => {
    expect(await ask('POST /afterCommit')).toBe(
      failed('405 Method Not Allowed', 'Method not allowed\n', 'Allow: PUT\r\n'),
    );
  });
});

describe('a failpoint that is hit', () => {
  test('sleeps for the given time, while the HTTP endpoint still answers', async () => {
    // Asked from another process, which leaves the answer in a file: this one's loop stands still until it is there.
    const dir = mkdtempSync(join(tmpdir(), 'keel-gofail-'));
    const file = join(dir, 'answer');
    const answer = () => (existsSync(file) ? readFileSync(file, 'utf8') : '');
    const script = `fetch('http://127.0.0.1:${port}/beforeCommit', { method: 'DELETE' }).then((r) => {
      require('node:fs').writeFileSync(${JSON.stringify(file)}, String(r.status));
      process.exit();
    });`;
    const child = spawn(process.execPath, ['-e', script], { stdio: 'inherit' });
    const gone = new Promise((resolve) => child.once('exit', resolve));
    const slept: number[] = [];
    const waits = spyOnWaits();
    for (const late = Date.now() + PATIENCE_MS; slept.length < 5 || (answer() === '' && Date.now() < late); ) {
      gofail.enable('afterCommit', '1*sleep(50)');
      const start = performance.now();
      first();
      slept.push(performance.now() - start);
    }
    // The answer can only have come during the sleep: the event loop has not turned.
    expect(answer()).toBe('204');
    expect(gofail.disable('beforeCommit')).toBe('failpoint: failpoint is disabled');
    expect(Math.min(...slept)).toBeGreaterThan(49);
    expect(Math.max(...waits())).toBeLessThanOrEqual(50);
    await gone;
    rmSync(dir, { recursive: true });
  });

  test('does nothing when its terms are used up, or after the stop', async () => {
    const waits = spyOnWaits();
    gofail.enable('afterCommit', '1*off');
    first();
    first();
    gofail.enable('afterCommit', 'sleep(60000)');
    await gofail.stop();
    first();
    expect(waits()).toEqual([]);
  });
});

describe('GOFAIL_FAILPOINTS', () => {
  test('enables failpoints at the start, and ignores unknown names', async () => {
    expect(await ask('GET /beforeCommit')).toBe(ok('off\n'));
  });

  test('starts nothing if it is empty', async () => {
    expect(await Gofail.start({})).toBe(null);
  });

  test('is refused if it is invalid', async () => {
    await expect(Gofail.start({ GOFAIL_FAILPOINTS: 'a=b=c' })).rejects.toMatchObject({ code: 'ERR_GOFAIL' });
    await expect(Gofail.start({ GOFAIL_HTTP: 'nowhere' })).rejects.toMatchObject({ code: 'ERR_GOFAIL' });
    await expect(Gofail.start({ GOFAIL_HTTP: `127.0.0.1:${port}` })).rejects.toThrow(/EADDRINUSE/);
  });
});
