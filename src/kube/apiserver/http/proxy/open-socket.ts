import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { connectVerified } from '../../../util/verified-tls.js';

/** Address of another server, and how to connect to it. */
export interface DialTarget {
  readonly secure: boolean;
  readonly host: string;
  readonly port: number;
  /** Connects by other means than the address. */
  readonly dial?: () => Promise<Duplex>;
  /** For https: the expected certificate of the server, and our own. */
  readonly tls?: {
    readonly ca?: string;
    readonly servername?: string;
    readonly rejectUnauthorized?: boolean;
    readonly cert?: string;
    readonly key?: string;
  };
}

/**
 * @returns a connection ready for HTTP
 * @throws Error on failure, or after `ms`
 */
export function openSocket(place: DialTarget, ms: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const { secure, host, port, tls, dial } = place;
    let socket: Duplex | undefined;
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      socket?.destroy();
      reject(new Error('connection timed out'));
    }, ms);
    const failed = (err: Error): void => {
      clearTimeout(timer);
      reject(err);
    };
    const ready = (): void => {
      clearTimeout(timer);
      socket?.off('error', failed);
      resolve(socket as Duplex);
    };
    const over = (plain: Duplex): void => {
      if (isLate) return void plain.destroy();
      socket = plain;
      if (!secure) return ready();
      // Errors are reported by the TLS socket around it.
      plain.on('error', () => {});
      const secured = connectVerified({ ...tls, socket: plain, host, ALPNProtocols: ['http/1.1'] });
      socket = secured.on('error', failed).once('secureConnect', () => secured.destroyed || ready());
    };
    if (dial !== undefined) return void dial().then(over, failed);
    const plain = connect({ host, port }, () => {
      plain.off('error', failed);
      over(plain);
    });
    socket = plain.on('error', failed);
  });
}
