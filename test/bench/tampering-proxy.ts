import type { Http2Session } from 'node:http2';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { grpcMessage } from '../../src/base/h2/client-frames.js';
import { MessageReader } from '../../src/base/h2/grpc/message-reader.js';

export interface Tampering {
  /** Sees each message of a client. Returning false refuses the call. */
  readonly request?: (path: string, message: Buffer) => unknown;
  /** @returns the message that the client gets in place of the server's */
  readonly response?: (path: string, message: Buffer) => Buffer;
}

/** Passes gRPC calls on to a member until the test ends. @returns the proxy's endpoint */
export async function tamperingProxy(url: string, { request, response }: Tampering): Promise<string> {
  const member = connect(url).on('error', ignore);
  const sessions: Http2Session[] = [member];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (client, headers) => {
    const path = String(headers[':path']);
    const upstream = member.request(headers).on('error', ignore);
    client.on('error', ignore).respond({ 'content-type': 'application/grpc' });
    client.on(
      'data',
      messages((message) => (request?.(path, message) === false ? client.end() : upstream.write(grpcMessage(message)))),
    );
    upstream.on(
      'data',
      messages((message) => client.writable && client.write(grpcMessage(response?.(path, message) ?? message))),
    );
    client.on('end', () => upstream.end());
    upstream.on('end', () => client.end());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Streams are reset whenever the client or the member leaves. */
function ignore(): void {}

function messages(onMessage: (message: Buffer) => unknown): (chunk: Buffer) => void {
  const reader = new MessageReader();
  return (chunk) => {
    reader.push(chunk, 0, chunk.length);
    for (let message = reader.take(); message !== null; message = reader.take()) onMessage(message);
  };
}
