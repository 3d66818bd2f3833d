import { connect } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { RealNet } from '../../../src/base/env/real-net.js';
import type { TlsDialer } from '../../../src/base/env/tls/index.js';
import type { Conn, NetListener } from '../../../src/base/util/interfaces/env.js';
import { NameServer } from '../../support/servers/name-server.js';
import { needsSystem } from '../../support/vitest/systems.js';

const net = new RealNet();
const open: { destroy?: () => void; close?: () => void }[] = [];
afterEach(() => {
  for (const it of open.splice(0)) {
    it.destroy?.();
    it.close?.();
  }
});

async function listen(onConn: (conn: Conn) => void, address = '127.0.0.1:0'): Promise<NetListener> {
  return new Promise((resolve, reject) => {
    net.listen(
      address,
      (conn) => {
        open.push(conn);
        onConn(conn);
      },
      (err, listener) => {
        if (err !== null || listener === null) return reject(err);
        open.push(listener);
        resolve(listener);
      },
    );
  });
}

function dial(address: string): Conn {
  const conn = net.dial(address);
  open.push(conn);
  return conn;
}

const event = <K extends 'onOpen' | 'onDrain' | 'onData' | 'onClose'>(conn: Conn, name: K) =>
  new Promise<any>((resolve) => {
    conn[name] = resolve as never;
  });

function collected(conn: Conn, bytes: number): Promise<Buffer> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let total = 0;
    conn.onData = (chunk) => {
      chunks.push(chunk);
      total += chunk.length;
      if (total >= bytes) resolve(Buffer.concat(chunks));
    };
  });
}

test('the chunks of a write arrive in order', async () => {
  let got: Promise<Buffer> | null = null;
  const listener = await listen((conn) => {
    got = collected(conn, 12);
  });
  const conn = dial(listener.address);
  await event(conn, 'onOpen');
  expect(conn.write([Buffer.from('a'), Buffer.from('bc'), Buffer.from('def')])).toBe(true);
  expect(conn.write([Buffer.from('ghijkl')])).toBe(true);
  await expect.poll(async () => (await got)?.toString()).toBe('abcdefghijkl');
});

test('writes before a connection is open are sent once it is', async () => {
  let got: Promise<Buffer> | null = null;
  const listener = await listen((conn) => {
    got = collected(conn, 5);
  });
  dial(listener.address).write([Buffer.from('early')]);
  await expect.poll(async () => (await got)?.toString()).toBe('early');
});

test('write() returns false above the high-water mark, and onDrain follows', async () => {
  const server = new Promise<Conn>((resolve) => {
    void listen(resolve).then((listener) => resolveAddress(listener.address));
  });
  let resolveAddress: (address: string) => void = () => {};
  const address = await new Promise<string>((resolve) => {
    resolveAddress = resolve;
  });
  const conn = dial(address);
  await event(conn, 'onOpen');
  const peer = await server;
  const piece = Buffer.alloc(1 << 20, 1);
  let pieces = 0;
  while (conn.write([piece])) pieces++;
  expect(conn.pendingBytes).toBeGreaterThan(1 << 20);
  const drained = event(conn, 'onDrain');
  const all = collected(peer, (pieces + 1) << 20);
  await drained;
  expect(conn.pendingBytes).toBeLessThan(1 << 20);
  expect((await all).length).toBe((pieces + 1) << 20);
});

test('a refused connection closes with ECONNREFUSED', async () => {
  const listener = await listen(() => {});
  listener.close();
  await new Promise((done) => setTimeout(done, 20));
  expect(await event(dial(listener.address), 'onClose')).toMatchObject({ code: 'ECONNREFUSED' });
});

test(
  'a refused connection to a name with two addresses gives the reason of each',
  needsSystem('loopback'),
  async () => {
    const server = await NameServer.start();
    open.push(server);
    server.known.set('two.test', ['127.0.0.2', '127.0.0.1']);
    const err = await event(new RealNet(server.names()).dial('two.test:1'), 'onClose');
    expect(err.code).toBe('ECONNREFUSED');
    expect(err.message).toBe('connect ECONNREFUSED 127.0.0.2:1; connect ECONNREFUSED 127.0.0.1:1');
  },
);

test('a connection closed by the peer has no error and refuses writes', async () => {
  const listener = await listen((conn) => conn.destroy());
  const conn = dial(listener.address);
  expect(await event(conn, 'onClose')).toBeNull();
  expect(conn.write([Buffer.from('x')])).toBe(false);
});

test('onClose is called as soon as the peer ends the connection', async () => {
  const listener = await listen((conn) => conn.destroy());
  const [host, port] = listener.address.split(':') as [string, string];
  const socket = connect(Number(port), host);
  const own = new RealNet();
  own.dialWith({ refresh: async () => {}, connect: () => socket } as unknown as TlsDialer);
  const conn = own.dial(`tls://${listener.address}`);
  let isOver = false;
  conn.onClose = () => {
    isOver = true;
  };
  await new Promise((resolve) => socket.on('connect', resolve));
  // Bytes written from here on reach nobody, and the writer must be told.
  await new Promise((resolve) => socket.on('end', resolve));
  expect({ isOver, isTaken: conn.write([Buffer.from('lost')]) }).toEqual({ isOver: true, isTaken: false });
});

test('a connection ended during its TLS handshake has an error', async () => {
  const listener = await listen((conn) => {
    conn.onData = () => conn.destroy();
  });
  const conn = net.dial(`tls://${listener.address}`);
  const err = await new Promise((resolve) => {
    conn.onClose = resolve;
  });
  expect(err).toMatchObject({ code: 'ECONNRESET', message: 'EOF' });
});

test('listening on a port in use fails with EADDRINUSE', async () => {
  const listener = await listen(() => {});
  await expect(listen(() => {}, listener.address)).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('the address of an IPv6 listener is in brackets', async ({ skip }) => {
  const listener = await listen(() => {}, '[::1]:0').catch(() => null);
  if (listener === null) return skip('this machine has no IPv6');
  expect(listener.address).toMatch(/^\[::1\]:\d+$/);
  await event(dial(listener.address), 'onOpen');
});

test('a reserved address is bound, and its early connections wait for listen()', async () => {
  const address = await new Promise<string>((resolve, reject) => {
    net.reserve('127.0.0.1:0', (err, bound) => (err === null ? resolve(bound) : reject(err)));
  });
  await expect(new Promise((_, reject) => net.reserve(address, (err) => reject(err)))).rejects.toMatchObject({
    code: 'EADDRINUSE',
  });
  const early = dial(address);
  await event(early, 'onOpen');
  early.write([Buffer.from('hello')]);
  let got: Promise<Buffer> | null = null;
  const listener = await listen((conn) => {
    got = collected(conn, 5);
  }, address);
  expect(listener.address).toBe(address);
  await expect.poll(async () => (await got)?.toString()).toBe('hello');
});

test('releasing a reserved address frees the port', async () => {
  const own = new RealNet();
  const address = await new Promise<string>((resolve, reject) => {
    own.reserve('127.0.0.1:0', (err, bound) => (err === null ? resolve(bound) : reject(err)));
  });
  const early = dial(address);
  await event(early, 'onOpen');
  const closed = event(early, 'onClose');
  await new Promise<void>((done) => own.release(done));
  await closed;
  expect((await listen(() => {}, address)).address).toBe(address);
});

test('dials of silent names share their look-ups, and delay no dial of another name', async () => {
  const server = await NameServer.start();
  open.push(server);
  const own = new RealNet(server.names());
  const silent = ['a.test', 'b.test', 'c.test', 'd.test', 'e.test'];
  for (const name of silent) server.silent.add(name);
  for (const name of [...silent, ...silent]) own.dial(`${name}:1`).destroy();
  server.known.set('live.test', ['127.0.0.1']);
  const { address } = await listen(() => {});
  const conn = own.dial(address.replace('127.0.0.1', 'live.test'));
  open.push(conn);
  await event(conn, 'onOpen');
  expect(server.asked.sort()).toEqual([...silent, 'live.test']);
});
