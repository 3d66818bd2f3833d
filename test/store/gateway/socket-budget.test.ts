// @module-tag extended
import { createHash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { tcpQueues } from '../../../src/base/env/tcp-queues.js';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import type { Timers } from '../../../src/base/util/env.js';
import type { TlsAcceptor } from '../../../src/store/gateway/index.js';
import { ClientPort, SocketBudget } from '../../../src/store/gateway/index.js';
import { needsSystem } from '../../support/systems.js';
import { until } from '../../support/until.js';

const SHARE = 16 << 20;
const BODY = randomBytes(12 << 20);
const PIECE_BYTES = 100_000;

const timers: Timers = {
  set: (ms, fn) => setTimeout(fn, ms),
  clear: (handle) => clearTimeout(handle as NodeJS.Timeout),
  defer: (fn) => void setImmediate(fn),
};

const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

function tlsAcceptor(): TlsAcceptor {
  const handshakes = tls.createServer(makeCertificate({ commonName: 'a', hosts: ['127.0.0.1'] }));
  const acceptor: TlsAcceptor = { onSecure: () => {}, accept: (socket) => handshakes.emit('connection', socket) };
  handshakes.on('secureConnection', (socket) => acceptor.onSecure(socket, ''));
  return acceptor;
}

/** A client port with a budget, which answers every request with the same body, in chunks as a watch does. */
async function serve({ isTls }: { isTls: boolean }, share = SHARE) {
  const port = await ClientPort.listen({ port: 0, host: '127.0.0.1' }, isTls ? tlsAcceptor() : null);
  onTestFinished(() => port.destroy());
  let skippedMs = 0;
  const cutOff: string[] = [];
  const socketBudget = new SocketBudget(share, {
    queues: tcpQueues()!,
    clock: { now: () => performance.now() + skippedMs, wall: Date.now },
    timers,
    onCutOff: (remote) => cutOff.push(remote),
  });
  const http1 = http.createServer(async (_, response) => {
    for (let at = 0; at < BODY.length; at += PIECE_BYTES)
      await new Promise((resolve) => response.write(BODY.subarray(at, at + PIECE_BYTES), resolve));
    response.end();
  });
  port.serve({ acceptHttp2: null, http1, socketBudget });

  const where = { port: port.port, host: '127.0.0.1', rejectUnauthorized: false };
  const connect = (): net.Socket => (isTls ? tls.connect(where) : net.connect(where));
  const ask = (): Promise<http.IncomingMessage> =>
    new Promise((resolve, reject) => {
      const request = http.get({ createConnection: connect }, resolve).on('error', reject);
      onTestFinished(() => void request.destroy());
    });
  return {
    cutOff,
    ask,
    skip: (ms: number) => (skippedMs += ms),
    async freeze(count: number): Promise<http.IncomingMessage[]> {
      const frozen = await Promise.all(Array.from({ length: count }, ask));
      return frozen.map((response) => response.on('error', () => {}));
    },
    /** Adds up the send queues of the port, as `netstat` shows them. */
    kernelBytes(): number {
      const rows = readFileSync('/proc/net/tcp', 'latin1').trim().split('\n').slice(1);
      return rows
        .map((row) => row.trim().split(/[\s:]+/))
        .filter((fields) => Number.parseInt(fields[2]!, 16) === port.port)
        .reduce((sum, fields) => sum + Number.parseInt(fields[6]!, 16), 0);
    },
  };
}

async function hashOf(response: http.IncomingMessage): Promise<string> {
  return sha256(Buffer.concat(await response.toArray()));
}

describe.each([{ isTls: false }, { isTls: true }])('with a memory budget (TLS: $isTls)', (options) => {
  const linux = needsSystem('linux');

  test(
    'the kernel holds little for clients that do not read, and each gets all once it reads again',
    linux,
    async () => {
      const server = await serve(options);
      const frozen = await server.freeze(40);
      expect(await hashOf(await server.ask())).toBe(sha256(BODY));
      expect(server.kernelBytes()).toBeGreaterThan(SHARE / 8);
      expect(server.kernelBytes()).toBeLessThan(SHARE);
      expect(await Promise.all(frozen.slice(0, 3).map(hashOf))).toEqual(new Array(3).fill(sha256(BODY)));
    },
  );

  test(
    'clients that have stopped reading are closed when the sockets are full, but none that reads',
    linux,
    async () => {
      const share = 1 << 20;
      const server = await serve(options, share);
      const reader = await server.ask();
      await server.freeze(200);
      await until(() => {
        // The reader takes 10 KB a second.
        const bytes = reader.read(Math.min(reader.readableLength, 50_000))?.length ?? 0;
        server.skip(bytes / 10);
        return server.cutOff.length > 0 && server.kernelBytes() <= 0.6 * share;
      });
      expect(server.cutOff).not.toContain(`127.0.0.1:${reader.socket.localPort}`);
      expect(reader.socket.destroyed).toBe(false);
    },
  );

  test('a client that pauses for an hour keeps its connection while there is room', linux, async () => {
    const server = await serve(options);
    const [paused] = await server.freeze(1);
    for (let minutes = 0; minutes < 60; minutes += 20) {
      await hashOf(await server.ask());
      server.skip(20 * 60_000);
    }
    expect(await hashOf(paused!)).toBe(sha256(BODY));
  });
});
