import { randomInt } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { createSocket } from 'node:dgram';
import type { SrvRecord } from 'node:dns';
import { promises as dns } from 'node:dns';
import { isIP } from 'node:net';
import type { RecordType } from './dns-message.js';
import { decodeAnswer, encodeQuery, srvText } from './dns-message.js';
import type { ResolverSettings } from './resolver-settings.js';

/**
 * Asks the name servers for the records of a full name: the next one after each timeout or failure, while late answers of
 * earlier ones still count. Node's own resolver drops an answer that takes over 5 s, whatever resolv.conf allows.
 * @returns nothing if the name has no such records
 * @throws Error with the code ETIMEOUT or ESERVFAIL
 */
export async function queryDns(
  name: string,
  type: RecordType,
  { servers, attempts, timeoutMs, usesTcp }: ResolverSettings,
  signal: AbortSignal,
): Promise<string[]> {
  const query = encodeQuery(randomInt(0x10000), name, type);
  const turns = Array.from({ length: attempts }, () => servers).flat();
  const sockets: Socket[] = [];
  const overTcp = new Set<dns.Resolver>();
  let timer: NodeJS.Timeout | undefined;
  let abort = (): void => {};
  let isOver = false;

  const answered = new Promise<string[]>((resolve, reject) => {
    const fail = (code: string): void => reject(Object.assign(new Error(`${type} ${name}: ${code}`), { code }));
    abort = () => fail('ETIMEOUT');
    const ask = (turn: number, lastFailure: string): void => {
      clearTimeout(timer);
      const server = turns[turn];
      if (server === undefined || signal.aborted) return fail(lastFailure);
      const own = setTimeout(ask, timeoutMs, turn + 1, 'ETIMEOUT');
      timer = own;
      const failed = (): void => {
        if (timer === own && !isOver) ask(turn + 1, 'ESERVFAIL');
      };
      // Node's resolver changes to TCP for a long answer, and for `options use-vc`.
      const askNode = (): void => {
        const resolver = new dns.Resolver();
        overTcp.add(resolver);
        resolver.setServers([server]);
        resolver.resolve(name, type).then(
          (records) => resolve(type === 'SRV' ? (records as SrvRecord[]).map(srvText) : (records as string[])),
          ({ code }: NodeJS.ErrnoException) => (code === 'ENOTFOUND' || code === 'ENODATA' ? resolve([]) : failed()),
        );
      };
      if (usesTcp) return askNode();
      const [, host = server, port = 53] = isIP(server) === 0 ? (/^\[?([^[\]]+)\]?:(\d+)$/.exec(server) ?? []) : [];
      const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
      sockets.push(socket);
      socket.on('error', failed).on('connect', () => socket.send(query, (err) => err && failed()));
      socket.on('message', (bytes) => {
        try {
          const answer = decodeAnswer(bytes, query);
          if (answer === 'truncated') askNode();
          else if (answer !== 'foreign') resolve(answer);
        } catch {
          failed();
        }
      });
      // A connected socket receives from this server alone.
      socket.connect(Number(port), host);
    };
    ask(0, 'ETIMEOUT');
  });
  signal.addEventListener('abort', abort);
  return answered.finally(() => {
    isOver = true;
    signal.removeEventListener('abort', abort);
    clearTimeout(timer);
    for (const socket of sockets) socket.close();
    for (const resolver of overTcp) resolver.cancel();
  });
}
