import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TestServer } from './support/dial.js';
import { headers, message, request, T, windowUpdate } from './support/wire.js';

const FRAME_BYTES = 16_384;

function openStream(server: TestServer) {
  const client = server.dial();
  client.send(headers(1, request({ ':path': '/t.T/Stream' })), windowUpdate(0, 1 << 24), windowUpdate(1, 1 << 24));
  return { client, call: server.streams[0]!.call };
}

test('each message, whole or in parts, begins a DATA frame and has as few frames as possible', () => {
  const parts = fc.array(fc.oneof(fc.nat(20), fc.nat(20_000)), { maxLength: 3 });
  fc.assert(
    fc.property(fc.array(parts, { maxLength: 8 }), (messages) => {
      const server = new TestServer();
      const { client, call } = openStream(server);
      const wanted: string[] = [];
      for (const sizes of messages) {
        const texts = sizes.map((size, i) => String(i).repeat(size));
        const whole = texts.join('');
        if (texts.length === 1) call.send(Buffer.from(whole));
        else {
          call.beginMessage(whole.length);
          for (const text of texts) call.sendPart(Buffer.from(text));
        }
        const bytes = message(whole);
        for (let at = 0; at < bytes.length; at += FRAME_BYTES)
          wanted.push(bytes.toString('latin1', at, at + FRAME_BYTES));
      }
      server.time.settle();
      expect(client.log.of(T.DATA, 1).map(({ payload }) => payload.toString('latin1'))).toEqual(wanted);
    }),
  );
});

test('a client may renew both windows after each frame of a burst, but not more often', () => {
  const server = new TestServer({ idleFramesMax: 100 });
  const { client, call } = openStream(server);
  for (let i = 0; i < 500; i++) call.send(Buffer.from('event'));
  server.time.settle();
  const updates = client.log.of(T.DATA, 1).flatMap(() => [windowUpdate(0, 10), windowUpdate(1, 10)]);
  expect(client.send(...updates).goaway).toBeNull();
  expect(client.send(...updates).goawayText).toContain('too many WINDOW_UPDATE');
});
