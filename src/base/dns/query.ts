import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { connect, isIP } from 'node:net';
import type { Query } from './message.js';
import type { ResolverSettings } from './resolver-settings.js';

/** Queries so far, for `options rotate`. */
let rotation = 0;

/**
 * Asks the name servers for the records of a full name: the next one after each timeout or failure, while late responses of
 * earlier ones still count. Node's own resolver drops a response that takes over 5 s, whatever resolv.conf allows.
 * @returns nothing if the name has no such records
 * @throws Error with the code ETIMEOUT or ESERVFAIL
 */
export async function queryDns(
  name: string,
  type: Query['type'],
  { servers, attempts, timeoutMs, usesTcp, rotates }: ResolverSettings,
  signal: AbortSignal,
): Promise<string[]> {
  const { decodeResponse, encodeQuery } = await import('./message.js');
  const query = { id: randomInt(0x10000), name, type };
  const first = rotates ? rotation++ : 0;
  const closers: (() => void)[] = [];
  let timer: NodeJS.Timeout | undefined;
  let abort = (): void => {};
  let isOver = false;

  const answered = new Promise<string[]>((resolve, reject) => {
    const fail = (code: string): void => reject(Object.assign(new Error(`${type} ${name}: ${code}`), { code }));
    abort = () => fail('ETIMEOUT');
    const ask = (turn: number, lastFailure: string): void => {
      clearTimeout(timer);
      if (turn >= attempts * servers.length || signal.aborted) return fail(lastFailure);
      const server = servers[(first + turn) % servers.length]!;
      const own = setTimeout(ask, timeoutMs, turn + 1, 'ETIMEOUT');
      timer = own;
      const failed = (): void => {
        if (timer === own && !isOver) ask(turn + 1, 'ESERVFAIL');
      };
      const exchange = (send: Send, offersEdns: boolean): void => {
        let isReplaced = false;
        const received = (bytes: Buffer): void => {
          if (isOver || isReplaced) return;
          const response = decodeResponse(bytes, query);
          if (Array.isArray(response)) return resolve(response);
          if (response === 'foreign' && send === overUdp) return;
          isReplaced = true;
          if (timer === own) own.refresh();
          if (response === 'truncated' && send === overUdp) exchange(overTcp, offersEdns);
          else if (response === 'not understood' && offersEdns) exchange(send, false);
          else failed();
        };
        const guarded = (bytes: Buffer): void => {
          try {
            received(bytes);
          } catch {
            failed();
          }
        };
        closers.push(send(addressOf(server), encodeQuery(query, offersEdns), guarded, () => isReplaced || failed()));
      };
      exchange(usesTcp ? overTcp : overUdp, true);
    };
    ask(0, 'ETIMEOUT');
  });
  signal.addEventListener('abort', abort);
  return answered.finally(() => {
    isOver = true;
    signal.removeEventListener('abort', abort);
    clearTimeout(timer);
    for (const close of closers) close();
  });
}

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Sends a query. @returns the function that closes its socket */
type Send = (to: Address, query: Buffer, received: (bytes: Buffer) => void, failed: () => void) => () => void;

function addressOf(server: string): Address {
  const [, host = server, port = 53] = isIP(server) === 0 ? (/^\[?([^[\]]+)\]?:(\d+)$/.exec(server) ?? []) : [];
  return { host, port: Number(port) };
}

const overUdp: Send = ({ host, port }, query, received, failed) => {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  socket.on('error', failed).on('message', received);
  socket.on('connect', () => socket.send(query, (err) => err && failed()));
  // A connected socket receives from this server alone.
  socket.connect(port, host);
  return () => socket.close();
};

/** Each message follows its length in two bytes. */
const overTcp: Send = (to, query, received, failed) => {
  const socket = connect(to);
  let bytes = Buffer.alloc(0);
  socket.on('error', failed).on('end', failed);
  socket.on('data', (chunk) => {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length < 2 || bytes.length < 2 + bytes.readUInt16BE(0)) return;
    socket.destroy();
    received(bytes.subarray(2, 2 + bytes.readUInt16BE(0)));
  });
  socket.write(Buffer.concat([Buffer.from([query.length >> 8, query.length & 0xff]), query]));
  return () => socket.destroy();
};
