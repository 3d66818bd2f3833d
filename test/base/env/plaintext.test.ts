import { expect, onTestFinished, test } from 'vitest';
import { RealNet } from '../../../src/base/env/real-net.js';
import { PEER_PROTOCOLS, TlsDialer, TlsServer, tlsDefaults } from '../../../src/base/env/tls/index.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { Authority } from '../../support/tls/certificates.js';

test('a peer port with TLS accepts connections without it only while it is told to', async () => {
  const ca = Authority.make();
  onTestFinished(() => ca.remove());
  const { cert, key } = ca.issue('member', { commonName: 'member', hosts: ['127.0.0.1'] });
  const tls = { ...tlsDefaults, certFile: cert, keyFile: key, trustedCaFile: ca.caFile };
  const log = memoryLogger([]);
  const net = new RealNet();
  net.dialWith(new TlsDialer(tls, log));
  const server = new TlsServer(tls, { side: 'peer', protocols: PEER_PROTOCOLS, log });
  const address = await new Promise<string>((resolve) => net.reserve('127.0.0.1:0', (_err, at) => resolve(at), server));
  net.listen(
    address,
    (conn) => (conn.onData = (chunk) => conn.write([chunk])),
    (_err, listener) => onTestFinished(() => listener?.close()),
  );
  const echoes = (scheme: string) =>
    new Promise((resolve) => {
      const conn = net.dial(scheme + address);
      conn.onOpen = () => conn.write([Buffer.from('a greeting')]);
      conn.onClose = () => resolve(false);
      conn.onData = (chunk) => {
        resolve(chunk.toString() === 'a greeting');
        conn.destroy();
      };
    });

  expect(await echoes('')).toBe(false);
  for (const accepts of [true, false]) {
    net.acceptPlaintext(accepts);
    expect([await echoes(''), await echoes('tls://')]).toEqual([accepts, true]);
  }
});
