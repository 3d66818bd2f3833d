import { expect, test } from 'vitest';
import { TestServer } from './support/dial.js';
import { call } from './support/wire.js';

const work = (id: number, name: string) => call(id, name, { ':path': '/t.T/Work' });

/** Each call takes 5 ms; a turn accepts no more after 8 ms. */
test('requests that arrive after a turn has used up its time wait for the next turn, in order', () => {
  const server = new TestServer();
  const [a, b, c, d] = [server.dial(), server.dial(), server.dial(), server.dial()];
  let turnsOver = 0;
  a.sendOnly(work(1, 'a1'));
  b.sendOnly(work(1, 'b1'));
  server.time.defer(() => turnsOver++);
  c.sendOnly(work(1, 'c1'));
  d.sendOnly(work(1, 'd1'));
  expect(server.calls).toEqual(['a1', 'b1']);
  expect([a, b, c, d].map(({ socket }) => socket.paused)).toEqual([false, false, true, true]);
  // A connection that was served waits too, as long as others do.
  a.sendOnly(work(3, 'a3'));
  expect(a.socket.paused).toBe(true);
  server.time.settle();
  expect(turnsOver).toBe(1);
  expect(server.calls).toEqual(['a1', 'b1', 'c1', 'd1', 'a3']);
  for (const client of [a, b, c, d]) {
    expect(client.socket.paused).toBe(false);
    expect(client.answer(1).code).toBe('0');
  }
  expect(a.answer(3).code).toBe('0');
});

test('a chunk of requests is processed as a whole, however long that takes', () => {
  const server = new TestServer();
  const client = server.dial();
  client.sendOnly(work(1, '1'), work(3, '3'), work(5, '5'));
  expect(server.calls).toEqual(['1', '3', '5']);
  expect(client.socket.paused).toBe(false);
});

test('a connection that closes while its requests wait is harmless', () => {
  const server = new TestServer();
  const [a, b] = [server.dial(), server.dial()];
  a.sendOnly(work(1, 'a1'), work(3, 'a3'));
  b.sendOnly(work(1, 'b1'));
  b.socket.destroy();
  server.time.settle();
  expect(server.calls).toEqual(['a1', 'a3']);
  expect(a.send(work(5, 'a5')).answer(5).code).toBe('0');
});

test('requests wait while each turn accepts a connection, but not for long', () => {
  const server = new TestServer();
  const client = server.dial();
  server.time.settle();
  const connect = () => {
    server.server.connecting();
    server.time.turn();
    server.time.nowUs += 3000;
  };
  connect();
  client.sendOnly(work(1, 'one is no crowd'));
  expect(server.calls).toHaveLength(1);
  connect();
  client.sendOnly(work(3, 'behind them'));
  expect(server.calls).toHaveLength(1);
  connect();
  expect(server.calls).toHaveLength(1);
  server.time.settle();
  expect(server.calls).toHaveLength(2);

  connect();
  connect();
  const from = server.time.now;
  client.sendOnly(work(5, 'between them'));
  while (server.calls.length < 3 && server.time.now < from + 100) connect();
  expect(server.time.now - from).toBeGreaterThan(30);
  expect(server.time.now - from).toBeLessThan(60);
  server.time.settle();
});
