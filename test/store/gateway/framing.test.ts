// @module-tag extended
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { RawClient } from '../../support/clients/raw-client.js';
import { ask, fill, prefixOf, watch } from '../../support/sent/calls.js';
import { capture } from '../../support/sent/judge.js';
import { TRANSPORTS } from '../../support/sent/transports.js';
import type { TestMember } from '../rpc/support/member.js';
import { startTestMember } from '../rpc/support/member.js';

const KEYS = 120;
const DELETION = { start_revision: KEYS + 2, prev_kv: true };

let member: TestMember;
beforeAll(async () => {
  member = await startTestMember();
  const client = new RawClient(member.endpoint);
  await fill(client, 'k', KEYS, 100_000);
  await ask(client, 'KV/DeleteRange', prefixOf('k'));
  client.close();
});
afterAll(() => member.stop());

test.each(['json-http1', 'websocket'])('a revision of 12 MB is one chunk or frame over %s', async (name) => {
  const transport = TRANSPORTS.find((one) => one.name === name)!;
  const { messages, faults } = await capture(
    member,
    transport,
    watch('watch', { ...prefixOf('k'), ...DELETION }, KEYS),
  );
  expect([...faults]).toEqual([]);
  expect(messages.map(({ events }) => events?.length)).toEqual([undefined, KEYS]);
});

test('a ping and a close in the middle of a WebSocket frame are answered after that frame', async () => {
  const client = new WebSocket(`ws://${member.endpoint}/v3/watch`);
  const [[{ socket }]] = await Promise.all([once(client, 'upgrade'), once(client, 'open')]);
  const seen: unknown[] = [];
  client.on('message', (data) => seen.push(JSON.parse(String(data)).result.events?.length ?? 'created'));
  client.on('pong', () => seen.push('pong'));
  socket.on('data', () => {
    if (socket.bytesRead < 10_000 || client.readyState !== WebSocket.OPEN) return;
    client.ping();
    client.close(1000);
  });
  client.send(JSON.stringify({ create_request: { key: btoa('k/'), range_end: btoa('k0'), ...DELETION } }));
  const [code] = await once(client, 'close');
  expect([...seen, code]).toEqual(['created', KEYS, 'pong', 1000]);
});
