import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import type { BodyRules, HttpExchange } from '../../../src/store/gateway/http.js';
import { httpServerOf } from '../../../src/store/gateway/transport/node-http.js';

const RULES = { isSingle: true, budget: { bytesMax: 1000, take: () => true, give: () => {} } } as unknown as BodyRules;

test.each([
  { pieces: 20_000, bytes: 1 },
  { pieces: 17_000, bytes: 8192 },
])(
  'ws accepts the fragments of a response that is written in $pieces pieces of $bytes bytes',
  async ({ pieces, bytes }) => {
    const pieceAt = (index: number) => Buffer.alloc(bytes, 97 + (index % 26));
    const handle = (exchange: HttpExchange): void => {
      let written = 0;
      const onDrain = (): void => {
        while (written < pieces) if (!exchange.write(pieceAt(written++))) return;
        exchange.end();
      };
      exchange.listen({ onDrain, onData: () => {}, onEnd: () => {}, onClose: () => {} }, RULES);
      onDrain();
    };
    const server = httpServerOf({ handle }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    // The second response is above the default maxPayload. The limit on fragments stays at its default.
    const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/v3/watch`, {
      maxPayload: 0,
    });
    onTestFinished(() => client.terminate());
    const message: Buffer = (await once(client, 'message'))[0];
    expect(message.length).toBe(pieces * bytes);
    const isIntact = (_: unknown, i: number) => message.subarray(i * bytes, (i + 1) * bytes).equals(pieceAt(i));
    expect(Array.from({ length: pieces }).every(isIntact)).toBe(true);
  },
);
