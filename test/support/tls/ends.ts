/** The two ends of a TLS connection as Node makes them, so that no code of Keel takes part in a verdict. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import type { ConnectionOptions, TlsOptions } from 'node:tls';
import { connect, createServer } from 'node:tls';
import type { Authority, CertFiles } from './certificates.js';

export function pemsOf({ cert, key }: CertFiles): { cert: Buffer; key: Buffer } {
  return { cert: readFileSync(cert), key: readFileSync(key) };
}

/** Returns the variables that make a CA one of the system's. gRPC's own variable would replace SSL_CERT_FILE. */
export function asSystemCa({ caFile }: Authority): Record<string, string> {
  return { SSL_CERT_FILE: caFile, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: '' };
}

/** Sends a request. The server is verified only if the options have a `ca`. @returns whether any HTTP response came */
export function isAnswered(port: number, options: ConnectionOptions): Promise<boolean> {
  const rejectUnauthorized = options.ca !== undefined;
  const socket = connect({ host: '127.0.0.1', port, ALPNProtocols: ['http/1.1'], rejectUnauthorized, ...options });
  return respondsToHttp(socket);
}

export function respondsToHttp(socket: Socket): Promise<boolean> {
  socket.write('GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n');
  return new Promise((resolve) => {
    // A rejected connection ends with an error, which `close` follows.
    socket.on('error', () => {}).on('close', () => resolve(false));
    socket.once('data', (chunk) => {
      resolve(String(chunk).startsWith('HTTP/1.1 '));
      socket.destroy();
    });
  });
}

/** A server that only notes whether its first client trusts it enough to send anything. */
export interface Listener extends Disposable {
  readonly url: string;
  readonly hearsClient: Promise<boolean>;
}

/** @param options with a `ca`, the server requires a client certificate of that CA */
export async function listenAs(files: CertFiles, options: TlsOptions = {}): Promise<Listener> {
  const requestCert = options.ca !== undefined;
  const server = createServer({ ...pemsOf(files), ALPNProtocols: ['h2', 'http/1.1'], requestCert, ...options });
  const hearsClient = new Promise<boolean>((resolve) => {
    server.on('tlsClientError', () => resolve(false));
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {}).on('close', () => resolve(false));
      socket.once('data', () => {
        resolve(true);
        socket.destroy();
      });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, hearsClient, [Symbol.dispose]: () => void server.close() };
}
