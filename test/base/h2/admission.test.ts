import { describe, expect, test } from 'vitest';
import type { TestClient } from './support/dial.js';
import { TestServer } from './support/dial.js';
import { call, data, headers, message, PREFACE, request, reset, settings, T } from './support/wire.js';

const WINDOW = 16 << 10;
const LARGE = message(Buffer.alloc(100_000, 'x'));

function setUp() {
  const handlers = { isOverloaded: false };
  const admission = { bytesMax: () => 150_000, isOverloaded: () => handlers.isOverloaded };
  return { handlers, server: new TestServer({ streamWindowBytes: WINDOW }, false, admission) };
}

/** Sends as much of a large request as the initial window allows. */
function begin(client: TestClient, id: number): void {
  client.send(headers(id, request({ ':path': '/t.T/Hold' })), data(id, LARGE.subarray(0, WINDOW)));
}

function finish(client: TestClient, id: number): void {
  for (let at = WINDOW; at < LARGE.length; at += WINDOW) {
    client.send(data(id, LARGE.subarray(at, at + WINDOW), at + WINDOW >= LARGE.length));
  }
}

/** Streams that were given a further window, in that order. */
const admitted = (client: TestClient): number[] =>
  [...new Set(client.log.of(T.WINDOW_UPDATE).map(({ id }) => id))].filter((id) => id > 0);

describe('a request that is larger than its window', () => {
  test('gets the rest of its window once the requests before it are complete or cancelled', () => {
    const { server } = setUp();
    const client = server.dial();
    for (const id of [1, 3, 5]) begin(client, id);
    expect(admitted(client)).toEqual([1]);
    finish(client, 1);
    expect(server.held).toHaveLength(1);
    expect(admitted(client)).toEqual([1, 3]);
    client.send(reset(3));
    expect(admitted(client)).toEqual([1, 3, 5]);
    finish(client, 5);
    expect(server.held).toHaveLength(2);
  });

  test('does not hold up a small call on the same connection', () => {
    const client = setUp().server.dial();
    for (const id of [1, 3]) begin(client, id);
    client.send(call(5));
    expect(client.answer(5).code).toBe('0');
  });

  test('waits only for seconds behind a client that has many requests open and sends none of them', () => {
    const { server } = setUp();
    const [frozen, other] = [server.dial(), server.dial()];
    for (let id = 1; id < 100; id += 2) begin(frozen, id);
    begin(other, 1);
    expect(admitted(other)).toEqual([]);
    server.time.advance(2100);
    expect(admitted(other)).toEqual([1]);
  });

  test('gets the room of a connection that closes', () => {
    const { server } = setUp();
    const [gone, other] = [server.dial(), server.dial()];
    for (const id of [1, 3, 5]) begin(gone, id);
    begin(other, 1);
    gone.socket.destroy();
    server.time.settle();
    expect(admitted(other)).toEqual([1]);
  });

  test('may use the default window, which its client assumes before it has our SETTINGS', () => {
    const { server } = setUp();
    const client = server.dialRaw().send(PREFACE, settings());
    begin(client, 1);
    begin(client, 3);
    client.send(data(3, LARGE.subarray(WINDOW, 2 * WINDOW)), data(3, LARGE.subarray(2 * WINDOW, 3 * WINDOW)));
    expect(client.log.of(T.RST_STREAM)).toEqual([]);
  });
});

describe('while the handlers are overloaded', () => {
  const write = call(1, 'w'.repeat(5000));

  test('a socket with much to read is paused until they have room, and small calls pass', () => {
    const { server, handlers } = setUp();
    const [writer, reader] = [server.dial(), server.dial()];
    handlers.isOverloaded = true;
    writer.send(write);
    reader.send(call(1, 'r'));
    server.time.advance(500);
    expect([server.calls, writer.socket.paused]).toEqual([['r'], true]);
    handlers.isOverloaded = false;
    server.time.advance(5);
    expect([writer.answer(1).code, writer.socket.paused]).toEqual(['0', false]);
  });

  test('a socket is read after a second if they make no progress, so that its pings are answered', () => {
    const { server, handlers } = setUp();
    const writer = server.dial();
    handlers.isOverloaded = true;
    writer.send(write);
    server.time.advance(1010);
    expect(writer.answer(1).code).toBe('0');
  });
});
