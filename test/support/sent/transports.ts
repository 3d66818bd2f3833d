/** Clients that see the frames and chunks which libraries hide. They share no code with the server. */
import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import type { Readable } from 'node:stream';
import { Duplex, PassThrough } from 'node:stream';
import tls from 'node:tls';
import type { Method } from '../clients/etcd-proto.js';
import { encode } from '../clients/etcd-proto.js';
import type { Capture } from './capture.js';

export interface Port {
  readonly endpoint: string;
  /** The authority of a port with TLS. */
  readonly ca?: Buffer;
}

export interface Request {
  readonly method: Method;
  /** The gateway's path, which is empty if it has none. */
  readonly path: string;
  readonly messages: readonly object[];
}

export interface Transport {
  readonly name: string;
  readonly alpn: 'h2' | 'http/1.1';
  /** Makes a call, and resolves when its response is complete. */
  call(socket: net.Socket, request: Request, capture: Capture): Promise<void>;
}

/** The windows are so large that flow control splits no frame. */
const WINDOW_BYTES = 1 << 30;
const GRPC = { 'content-type': 'application/grpc', te: 'trailers' };

export const TRANSPORTS: readonly Transport[] = [
  { name: 'grpc', alpn: 'h2', call: overGrpc(GRPC) },
  { name: 'grpc-gzip', alpn: 'h2', call: overGrpc({ ...GRPC, 'grpc-encoding': 'gzip' }) },
  { name: 'json-http1', alpn: 'http/1.1', call: overHttp1 },
  { name: 'json-http2', alpn: 'h2', call: jsonOverHttp2 },
  { name: 'websocket', alpn: 'http/1.1', call: overWebSocket },
];

export async function dial({ endpoint, ca }: Port, { alpn }: Transport): Promise<net.Socket> {
  const { hostname: host, port } = new URL(`tcp://${endpoint}`);
  const address = { host, port: Number(port) };
  const socket = ca ? tls.connect({ ...address, ca, ALPNProtocols: [alpn] }) : net.connect(address);
  await once(socket, ca ? 'secureConnect' : 'connect');
  return socket.setNoDelay();
}

function overGrpc(headers: Record<string, string>): Transport['call'] {
  return (socket, { method, messages }, capture) => {
    const body = messages.flatMap((message) => {
      const bytes = encode(method.request, message);
      const head = Buffer.alloc(5);
      head.writeUInt32BE(bytes.length, 1);
      return [head, bytes];
    });
    const onFrame = (payload: Buffer) => capture.grpcFrame(payload);
    return overHttp2(socket, { ...headers, ':path': method.path }, Buffer.concat(body), capture, onFrame);
  };
}

function jsonOverHttp2(socket: net.Socket, request: Request, capture: Capture): Promise<void> {
  const onFrame = (payload: Buffer) => capture.jsonPiece(payload, 'DATA frame');
  return overHttp2(socket, { ':path': request.path }, Buffer.concat(jsonOf(request)), capture, onFrame);
}

/** node:http2 makes the call and decodes the headers, while a copy of the server's bytes is cut into frames. */
async function overHttp2(
  socket: net.Socket,
  headers: Record<string, string>,
  body: Buffer,
  capture: Capture,
  onFrame: (payload: Buffer) => void,
): Promise<void> {
  const copy = socket.pipe(new PassThrough());
  const session = http2.connect(socket instanceof tls.TLSSocket ? 'https://127.0.0.1' : 'http://127.0.0.1', {
    createConnection: () => Duplex.from({ readable: socket.pipe(new PassThrough()), writable: socket }),
    settings: { initialWindowSize: WINDOW_BYTES },
  });
  // An error of the session is also one of its stream.
  session.on('error', () => {});
  await once(session, 'connect');
  session.setLocalWindowSize(WINDOW_BYTES);
  const stream = session.request({ ':method': 'POST', ...headers });
  stream.on('response', (fields) => (capture.headers = fieldsOf(fields)));
  stream.on('trailers', (fields) => (capture.trailers = fieldsOf(fields)));
  await Promise.all([once(stream.end(body).resume(), 'close'), readDataFrames(copy, onFrame)]);
}

function fieldsOf(fields: object): [string, string][] {
  return Object.entries(fields).map(([name, value]) => [name, String(value)]);
}

async function readDataFrames(input: Readable, onFrame: (payload: Buffer) => void): Promise<void> {
  const [DATA, HEADERS, END_STREAM] = [0, 1, 1];
  for (;;) {
    const head = await read(input, 9);
    const payload = await read(input, head.readUIntBE(0, 3));
    if (head[3] === DATA) onFrame(payload);
    if ((head[3] === DATA || head[3] === HEADERS) && head[4]! & END_STREAM) return;
  }
}

async function overHttp1(socket: net.Socket, request: Request, capture: Capture): Promise<void> {
  const body = Buffer.concat(jsonOf(request));
  socket.write(`POST ${request.path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  capture.headers = await readHead(socket);
  const length = new Map(capture.headers).get('content-length');
  if (length !== undefined) return capture.jsonPiece(await read(socket, Number(length)), 'chunk');
  for (let size = await readLine(socket); size !== '0'; size = await readLine(socket)) {
    const chunk = await read(socket, Number.parseInt(size, 16));
    if ((await readLine(socket)) !== '') throw new Error('a chunk is longer than it has announced');
    capture.jsonPiece(chunk, 'chunk');
  }
  capture.trailers = await readFields(socket);
}

async function overWebSocket(socket: net.Socket, request: Request, capture: Capture): Promise<void> {
  const [FIN, TEXT, CLOSE, MASKED] = [0x80, 1, 8, 0x80];
  socket.write(
    `GET ${request.path} HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: upgrade\r\n` +
      `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}\r\n\r\n`,
  );
  capture.headers = await readHead(socket);
  for (const json of jsonOf(request)) {
    const length = json.length < 126 ? [MASKED | json.length] : [MASKED | 126, json.length >> 8, json.length];
    socket.write(Buffer.from([FIN | TEXT, ...length, 0, 0, 0, 0, ...json]));
  }
  for (;;) {
    const head = await read(socket, 2);
    if (head[0] === (FIN | CLOSE)) return;
    let length = head[1]!;
    if (length === 126) length = (await read(socket, 2)).readUInt16BE();
    else if (length === 127) length = Number((await read(socket, 8)).readBigUInt64BE());
    capture.jsonPiece(await read(socket, length), 'WebSocket frame');
    if (head[0] !== (FIN | TEXT)) capture.faults.add('a message is in several WebSocket frames');
    if (head[0]! & FIN) capture.jsonPiece(Buffer.from('\n'), 'WebSocket frame');
  }
}

function jsonOf({ method: { request }, messages }: Request): Buffer[] {
  return messages.map((message) => Buffer.from(JSON.stringify(request.decode(encode(request, message)))));
}

async function readHead(input: Readable): Promise<[string, string][]> {
  return [[':status', await readLine(input)], ...(await readFields(input))];
}

async function readFields(input: Readable): Promise<[string, string][]> {
  const fields: [string, string][] = [];
  for (let line = await readLine(input); line !== ''; line = await readLine(input)) {
    const colon = line.indexOf(':');
    fields.push([line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()]);
  }
  return fields;
}

async function readLine(input: Readable): Promise<string> {
  let line = '';
  while (!line.endsWith('\r\n')) line += await read(input, 1);
  return line.slice(0, -2);
}

async function read(input: Readable, bytes: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for (let rest = bytes; rest > 0; ) {
    const piece: Buffer | null = input.read(Math.min(rest, input.readableLength || 1));
    if (piece === null) await once(input, 'readable');
    else pieces.push(piece);
    rest -= piece?.length ?? 0;
  }
  return Buffer.concat(pieces);
}
