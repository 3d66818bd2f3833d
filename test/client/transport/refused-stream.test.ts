// @module-tag extended
import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { constants, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';

const CALLS = 20;

function answer(stream: ServerHttp2Stream): void {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(Buffer.alloc(5));
}

/** Starts a server that resets its first streams with this code. */
async function clientOfServer(code: number) {
  const seen = { streams: 0, executed: 0 };
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    // The client's health checks are not counted.
    if (headers.hasleader) return void stream.on('error', () => {});
    stream.on('error', () => {});
    if (seen.streams++ < CALLS) return stream.close(code);
    stream.resume().on('end', () => {
      seen.executed++;
      answer(stream);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new KeelClient({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  onTestFinished(() => client.close().finally(() => server.close()));
  return { client, seen };
}

test.each([1, 200_000])(
  'writes of %d bytes that meet REFUSED_STREAM are sent again, and run once (C9)',
  async (bytes) => {
    const { client, seen } = await clientOfServer(constants.NGHTTP2_REFUSED_STREAM);
    await Promise.all(
      Array.from({ length: CALLS }, () => client.put('key', Buffer.alloc(bytes), { timeoutMs: 60_000 })),
    );
    expect(seen).toEqual({ streams: 2 * CALLS, executed: CALLS });
  },
);

test('a write whose stream is reset for another reason is not sent again', async () => {
  const { client, seen } = await clientOfServer(constants.NGHTTP2_INTERNAL_ERROR);
  await expect(client.put('key', 'value')).rejects.toMatchObject({ mayHaveHappened: true });
  expect(seen.streams).toBe(1);
});

test('a read whose stream ends with CANCEL, as at the death of a member, is sent again (E2)', async () => {
  const { client, seen } = await clientOfServer(constants.NGHTTP2_CANCEL);
  await Promise.all(Array.from({ length: CALLS }, () => client.get('key', { timeoutMs: 60_000 })));
  expect(seen.executed).toBe(CALLS);
});

test('a write whose stream ends with CANCEL fails as unavailable, since nobody canceled it', async () => {
  const { client } = await clientOfServer(constants.NGHTTP2_CANCEL);
  await expect(client.put('key', 'value')).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE', mayHaveHappened: true });
});
