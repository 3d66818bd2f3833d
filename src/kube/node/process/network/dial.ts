import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { IGNORE_USER_SIGNALS } from '../../../../base/util/runtime/user-signals.js';
import { socketsAt } from '../../host/sockets.js';

const LOCALHOST = '127.0.0.1';

/** @throws Error `dial tcp 127.244.0.5:80: connect: connection refused` */
export function dial(host: string, port: number, timeoutMs = 0): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const failed = (err: Error): void => reject(new Error(dialError(err, host, port)));
    const late = (): void => void socket.destroy(Object.assign(new Error(), { code: 'ETIMEDOUT' }));
    socket.once('error', failed).once('timeout', late);
    socket.once('connect', () => resolve(socket.off('error', failed).off('timeout', late).setTimeout(0)));
  });
}

/**
 * Connects to a port of a pod that has a network of its own, also where a program listens on 127.0.0.1 alone.
 * @param pid process in that network
 * @throws Error if nobody listens, or the network cannot be entered
 */
export async function dialInside(pid: number, ip: string, port: number): Promise<Duplex> {
  const isAt = async (address: string): Promise<boolean> => (await socketsAt('TCP', address, port, pid)).length > 0;
  if ((await isAt(ip)) || !(await isAt(LOCALHOST))) return dial(ip, port);
  const relay = `const s = require('net').connect(${port}, '${LOCALHOST}'); process.stdin.pipe(s).pipe(process.stdout)`;
  const enter = ['--target', String(pid), '--net', process.execPath, '-e', IGNORE_USER_SIGNALS + relay];
  const child = spawn('nsenter', enter, { stdio: ['pipe', 'pipe', 'ignore'] });
  await once(child, 'spawn');
  return Duplex.from({ readable: child.stdout, writable: child.stdin });
}

/** Translates Node's connection errors to the text of Go: `dial tcp 127.244.0.5:80: connect: connection refused`. */
export function dialError(err: Error, host: string, port: number): string {
  const { code = '' } = err as NodeJS.ErrnoException;
  const words: Readonly<Record<string, string>> = {
    ECONNREFUSED: 'connect: connection refused',
    ECONNRESET: 'connect: connection reset by peer',
    EHOSTUNREACH: 'connect: no route to host',
    ENETUNREACH: 'connect: network is unreachable',
    ETIMEDOUT: 'i/o timeout',
    ENOTFOUND: 'no such host',
    EAI_AGAIN: 'no such host',
  };
  return `dial tcp ${host}:${port}: ${words[code] ?? err.message}`;
}
