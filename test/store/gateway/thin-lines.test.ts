import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { HttpExchange } from '../../../src/store/gateway/index.js';
import { BodyTimer } from '../../../src/store/gateway/json/body-timer.js';
import { BodyBudget } from '../../../src/store/gateway/json/gateway-context.js';
import { httpServerOf } from '../../../src/store/gateway/transport/node-http.js';
import { VirtualTime } from '../../support/time/virtual-time.js';

const BODY = { isSingle: true, budget: new BodyBudget(1) };

test('a request body may take minutes on a low-bandwidth link, but must not trickle', () => {
  const timers = new VirtualTime();
  let late = 0;
  const timer = new BodyTimer(timers, () => late++);
  const run = (seconds: number, bytesPerSecond: number): number => {
    for (let i = 0; i < seconds; i++) {
      timer.received(bytesPerSecond);
      timers.advance(1000);
    }
    return late;
  };
  expect([run(600, 1000), run(30, 10), timers.waiting]).toEqual([0, 1, 0]);
});

async function serve(handle: (exchange: HttpExchange) => void, errors: string[] = []): Promise<number> {
  const times = { headMs: 10_000, checkMs: 2000, idleMs: 10_000 };
  const server = httpServerOf({ handle }, times, (err) => errors.push(err.message));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

test('each write of a streamed response is one HTTP chunk, since some clients take a chunk for a message', async () => {
  const line = 'x'.repeat(0x30000);
  const port = await serve((exchange) => {
    exchange.respond(200, {});
    for (const bytes of [line, '', Buffer.from(line)]) exchange.write(bytes);
    exchange.end();
  });
  const socket = connect(port, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
  const text = (await socket.toArray()).join('').replaceAll(line, 'line');
  expect(text).toMatch(/\r\n\r\n30000\r\nline\r\n30000\r\nline\r\n0\r\n\r\n$/);
});

test('an exception while a request is served over HTTP/1.1 is answered with 500, and reported', async () => {
  const errors: string[] = [];
  const fail = (): never => {
    throw new TypeError('oops');
  };
  const port = await serve((exchange) => {
    if (exchange.method === 'GET') fail();
    exchange.listen({ onData: fail, onEnd: fail, onDrain: () => {}, onClose: () => {} }, BODY);
    exchange.read();
  }, errors);
  const statuses = [];
  for (const init of [{}, { method: 'POST', body: 'x' }])
    statuses.push((await fetch(`http://127.0.0.1:${port}/`, init)).status);
  expect([statuses, errors]).toEqual([
    [500, 500],
    ['oops', 'oops'],
  ]);
});
