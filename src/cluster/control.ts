import { once } from 'node:events';
import type { Server } from 'node:net';
import { connect, createServer } from 'node:net';
import type { RunFile } from './run-file.js';

export interface ControlRequest {
  readonly token: string;
  readonly command:
    | 'status'
    | 'stop'
    | 'kill'
    | 'restart'
    | 'add'
    | 'remove'
    | 'pause'
    | 'resume'
    | 'cut'
    | 'slow'
    | 'heal';
  readonly member?: string | undefined;
  /** The member at the other end of a cut link. The fields after this one are the commands' flags. */
  readonly peer?: string | undefined;
  readonly json?: boolean;
  /** How long `status` waits for a member's report. */
  readonly answerMs?: number;
  readonly oneWay?: boolean;
  readonly byMs?: number | undefined;
  readonly disk?: boolean;
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}

export interface ControlReply {
  readonly ok: boolean;
  readonly message: string;
}

const LINE_MAX = 4096;
const ACKNOWLEDGE_MS = 8000;

/** Listens on a free port of 127.0.0.1. Each connection carries one request and one reply, each a line of JSON. */
export function listenControl(
  token: string,
  handle: (request: ControlRequest) => Promise<string>,
): Promise<{ port: number; server: Server }> {
  const server = createServer((socket) => {
    let text = '';
    socket.setEncoding('utf8');
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: string) => {
      text += chunk;
      const end = text.indexOf('\n');
      if (end < 0) {
        if (text.length > LINE_MAX) socket.destroy();
        return;
      }
      socket.removeAllListeners('data');
      const request = parseRequest(text.slice(0, end));
      if (request?.token !== token) {
        socket.destroy();
        return;
      }
      const reply = (answer: ControlReply) => socket.end(`${JSON.stringify(answer)}\n`);
      handle(request).then(
        (message) => reply({ ok: true, message }),
        (err: Error) => reply({ ok: false, message: err.message }),
      );
    });
  });
  return new Promise((resolve, reject) => {
    // Keep this handler after the start: accept can fail when file descriptors run out, and the listener survives that.
    server.on('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      resolve({ port: typeof address === 'object' && address !== null ? address.port : 0, server });
    });
  });
}

function parseRequest(line: string): ControlRequest | null {
  try {
    return JSON.parse(line) as ControlRequest;
  } catch {
    return null; // another program connected: the connection is closed
  }
}

/**
 * Checks that the cluster's process reads its connections. A command must be sent only afterwards, because a suspended process would
 * find it in its socket and run it later. The probe is an empty line, at which every release closes the connection.
 */
export function awaitAcknowledgement({ pid, port }: RunFile): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, timeout: ACKNOWLEDGE_MS }, () => socket.write('\n'));
    // The command that follows reports a connection that fails.
    socket.on('error', () => {}).once('close', () => resolve());
    socket.resume().once('timeout', () => {
      reject(
        new Error(
          `the cluster's process ${pid} has not responded for ${ACKNOWLEDGE_MS / 1000} s, so the command was not sent. ` +
            `If it is suspended, as by Ctrl-Z, resume it with "fg" or "kill -CONT ${pid}"`,
        ),
      );
      socket.destroy();
    });
  });
}

/** Sends a command to the running cluster. */
export function sendControl(run: RunFile, request: Omit<ControlRequest, 'token'>): Promise<ControlReply> {
  return new Promise((resolve, reject) => {
    let text = '';
    const socket = connect(run.port, '127.0.0.1', () => {
      socket.write(`${JSON.stringify({ ...request, token: run.token })}\n`);
    });
    socket.setEncoding('utf8');
    socket.on('error', (err) => reject(new Error(`the cluster does not respond: ${err.message}`)));
    socket.on('data', (chunk: string) => {
      text += chunk;
    });
    socket.on('end', () => {
      try {
        resolve(JSON.parse(text) as ControlReply);
      } catch {
        reject(new Error('the cluster has stopped before the command was done'));
      }
    });
  });
}

/** Stops the running cluster, and waits for the end of its process, which closes an idle connection. */
export async function stopCluster(run: RunFile): Promise<void> {
  const idle = connect(run.port, '127.0.0.1').on('error', () => {});
  const ended = new Promise((resolve) => idle.resume().once('close', resolve));
  try {
    await once(idle, 'connect');
    await sendControl(run, { command: 'stop' });
    await ended;
  } finally {
    idle.destroy();
  }
}
