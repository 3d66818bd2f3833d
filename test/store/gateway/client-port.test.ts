import fs from 'node:fs';
import type { Server } from 'node:http';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import { ClientPort } from '../../../src/store/gateway/index.js';
import type { TlsAcceptor } from '../../../src/store/gateway/transport/client-port.js';
import { connectionsMax } from '../../../src/store/gateway/transport/client-port.js';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

let port: ClientPort;
let http1: Server;
let h2: http2.Http2Server;
const sockets: net.Socket[] = [];

beforeEach(async () => {
  port = await ClientPort.listen({ port: 0, host: '127.0.0.1' });
  http1 = http.createServer((req, res) => {
    let body = '';
    req.on('data', (chunk) => {
      body += chunk;
    });
    req.on('end', () => res.end(`one ${req.url} ${body}`));
  });
  h2 = http2.createServer((_, res) => res.end('two'));
});
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
  port.destroy();
});

const acceptHttp2 = (socket: net.Socket) => {
  h2.emit('connection', socket);
  return { drain: () => {} };
};
const serve = () => port.serve({ acceptHttp2, http1 });

function dial(): Promise<net.Socket> {
  return new Promise((resolve) => {
    const socket = net.connect(port.port, '127.0.0.1', () => resolve(socket));
    socket.on('error', () => {});
    sockets.push(socket);
  });
}

/** Received text once `enough` holds, or when the connection is closed. */
function reply(socket: net.Socket, enough: (text: string) => boolean = () => false): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
      if (enough(text)) resolve(text);
    });
    socket.on('close', () => resolve(text));
  });
}

async function h2Status(): Promise<string> {
  const session = http2.connect(`http://127.0.0.1:${port.port}`);
  const stream = session.request({ ':path': '/' });
  let body = '';
  for await (const chunk of stream) body += chunk;
  session.close();
  return body;
}

test('a client port serves HTTP/1.1 and HTTP/2', async () => {
  serve();
  expect(
    await (await fetch(`http://127.0.0.1:${port.port}/a`, { method: 'POST', body: 'x'.repeat(100_000) })).text(),
  ).toBe(`one /a ${'x'.repeat(100_000)}`);
  expect(await h2Status()).toBe('two');
});

test('a client port takes 200 connections if the limit of open files is unknown', async () => {
  const read = fs.readFileSync;
  const spy = vi.spyOn(fs, 'readFileSync').mockImplementation(((path: string, ...rest: []) => {
    if (String(path).startsWith('/proc')) throw new Error(`ENOENT: ${path}`);
    return read(path, ...rest);
  }) as typeof read);
  syncBuiltinESMExports();
  port.destroy();
  port = await ClientPort.listen({ port: 0, host: '127.0.0.1' });
  spy.mockRestore();
  syncBuiltinESMExports();
  serve();
  const open = await Promise.all(Array.from({ length: 200 }, dial));
  const isAnswered = (text: string) => text.includes('one /');
  const replies = open.map((socket) => reply(socket, isAnswered));
  for (const socket of open) socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  expect((await Promise.all(replies)).filter(isAnswered)).toHaveLength(200);
});

test('a client port accepts an HTTP/1.1 request that arrives byte by byte', async () => {
  serve();
  const socket = await dial();
  const got = reply(socket, (text) => text.includes('one'));
  for (const byte of 'PUT /slow HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi') {
    socket.write(byte);
    await new Promise((done) => setTimeout(done, 1));
  }
  expect(await got).toContain('one /slow hi');
});

test('a client port accepts an HTTP/2 preface that arrives byte by byte', async () => {
  serve();
  const socket = await dial();
  const got = reply(socket, (text) => text.length >= 9);
  for (const byte of PREFACE) {
    socket.write(byte, 'latin1');
    await new Promise((done) => setTimeout(done, 1));
  }
  socket.write(Buffer.from('000000040000000000', 'hex'));
  // The first frame of the server is SETTINGS.
  expect((await got).charCodeAt(3)).toBe(4);
});

test('a client port answers several requests written at once on one connection', async () => {
  serve();
  const socket = await dial();
  const got = reply(socket, (text) => text.split('one').length === 4);
  socket.write(['/1', '/2', '/3'].map((path) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`).join(''));
  expect((await got).match(/one \/\d/g)).toEqual(['one /1', 'one /2', 'one /3']);
});

test('a client port with TLS reads a large request while the response before it is still being sent', async () => {
  port.destroy();
  const handshakes = tls.createServer(makeCertificate({ commonName: 'a', hosts: ['127.0.0.1'] }));
  const acceptor: TlsAcceptor = { onSecure: () => {}, accept: (socket) => handshakes.emit('connection', socket) };
  handshakes.on('secureConnection', (socket) => acceptor.onSecure(socket, ''));
  port = await ClientPort.listen({ port: 0, host: '127.0.0.1' }, acceptor);
  http1 = http.createServer(async (request, response) => {
    if (request.method === 'GET') return void response.end(Buffer.alloc(200_000));
    let size = 0;
    for await (const chunk of request) size += chunk.length;
    response.end(`size ${size}`);
  });
  serve();
  const socket = tls.connect({ port: port.port, host: '127.0.0.1', rejectUnauthorized: false });
  sockets.push(socket);
  const post = `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\n${'x'.repeat(100_000)}`;
  socket.write(`GET / HTTP/1.1\r\nhost: a\r\n\r\n${post}`);
  const got = await reply(socket, (text) => text.includes('size'));
  expect(got.slice(got.indexOf('size'))).toBe('size 100000');
});

test('a client port closes a connection of another protocol without a response', async () => {
  serve();
  for (const bytes of ['PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n', 'PRI nonsense']) {
    const socket = await dial();
    const got = reply(socket);
    socket.write(bytes);
    expect(await got).toBe('');
  }
});

test('connections to a client port wait until it serves', async () => {
  const early = fetch(`http://127.0.0.1:${port.port}/early`);
  const gone = await dial();
  gone.destroy();
  const early2 = h2Status();
  await new Promise((done) => setTimeout(done, 100));
  serve();
  expect(await (await early).text()).toBe('one /early ');
  expect(await early2).toBe('two');
});

test('a client port that stops accepting keeps its connections, and closes those that wait', async () => {
  serve();
  const socket = await dial();
  const got = reply(socket, (text) => text.includes('one'));
  socket.write('GET /x HTTP/1.1\r\n');
  await new Promise((done) => setTimeout(done, 50));
  port.stopAccepting();
  socket.write('Host: a\r\n\r\n');
  expect(await got).toContain('one /x');
  await expect(fetch(`http://127.0.0.1:${port.port}/`)).rejects.toThrow();
});

test('destroy closes all connections of a client port', async () => {
  serve();
  const socket = await dial();
  const got = reply(socket);
  port.destroy();
  expect(await got).toBe('');
});

test('a client port in use is reported with its error code', async () => {
  await expect(ClientPort.listen({ port: port.port, host: '127.0.0.1' })).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test.each([
  [200, 64],
  [256, 106],
  [1024, 730],
  [65_536, 64_446],
])('a limit of %i open files leaves %i to client connections, and the rest to the store', (limit, connections) => {
  expect(connectionsMax(limit)).toBe(connections);
});
