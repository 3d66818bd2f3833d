// @module-tag extended
/** The service of examples/feature-flags.mjs, as its callers use it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCluster } from '../../src/testing/index.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

test('the feature-flag service writes, lists, follows and retires the flags of each tenant', async () => {
  const cluster = await startTestCluster();
  onTestFinished(() => cluster.stop());
  const env = { ...process.env, ENDPOINTS: cluster.endpoints.join(), PORT: '0' };
  const program = join(REPO_ROOT, 'examples', 'feature-flags.mjs');
  const service = spawn(process.execPath, [program], { env, stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void service.kill('SIGKILL'));
  const [line] = await once(createInterface({ input: service.stdout }), 'line');
  const send = (method: string, path: string, body: string | null = null) =>
    fetch(`http://127.0.0.1:${line.split(' ')[1]}${path}`, { method, body });
  const ask = async (...request: Parameters<typeof send>): Promise<any> => (await send(...request)).json();
  const keysOf = ({ entries }: any) => entries.map(({ key }: any) => key);

  const stream = Readable.fromWeb((await send('GET', '/acme/changes')).body as never).on('error', () => {});
  const changes = createInterface({ input: stream })
    .on('error', () => {})
    [Symbol.asyncIterator]();
  await ask('PUT', '/other/flags/secret', '{"on":true}');
  const { revision } = await ask('PUT', '/acme/flags/dark', '{"on":true}');
  expect(await ask('GET', '/acme/flags/dark')).toEqual({ on: true });
  expect(JSON.parse((await changes.next()).value)).toMatchObject({ key: 'dark', value: { on: true }, revision });
  expect((await send('PUT', '/acme/flags/dark', '{"on":"yes"}')).status).toBe(400);

  const lines = ['a', 'b', 'c'].map((name) => JSON.stringify([name, { on: false }]));
  expect(await ask('POST', '/acme/flags', lines.join('\n'))).toMatchObject({ written: 3 });
  await cluster.client.put('flags/acme/broken', 'no JSON');
  const first = await ask('GET', '/acme/flags?limit=2');
  const rest = await ask('GET', `/acme/flags?cursor=${first.cursor}`);
  expect([keysOf(first), keysOf(rest), rest.cursor]).toEqual([['a', 'b'], ['c', 'dark'], undefined]);

  expect(await ask('POST', '/acme/retire/dark')).toEqual({ retired: false });
  expect(await ask('POST', '/acme/toggle/dark')).toEqual({ on: false });
  expect(await ask('POST', '/acme/retire/dark')).toEqual({ retired: true });
  const history = await ask('GET', '/acme/history/dark');
  expect(history.changes.map(({ value }: any) => value)).toEqual([undefined, { on: false }, { on: true }]);
});
