/** Streams of a remote command, which the client opens over WebSocket or SPDY. */
import type { Duplex } from 'node:stream';
import type { Exchange } from '../exchange.js';
import { ChannelSocket } from './channel-socket.js';
import { acceptSpdy, asksForSpdy } from './spdy/accept.js';
import type { SpdyStream } from './spdy/connection.js';
import { SpdyConnection } from './spdy/connection.js';
import { streamProtocolOf } from './stream-protocol.js';
import { acceptWebSocket } from './web-socket.js';

/** Indexed by channel. */
const NAMES = ['stdin', 'stdout', 'stderr', 'error', 'resize'] as const;
export type StreamName = (typeof NAMES)[number];

const PROTOCOLS = ['v5.channel.k8s.io', 'v4.channel.k8s.io'];
/** Before version 4 the outcome is the text of an error, or nothing. */
const OLD_PROTOCOLS = ['', 'channel.k8s.io', 'base64.channel.k8s.io'];
const WEBSOCKET_PROTOCOLS = [...PROTOCOLS, 'v4.base64.channel.k8s.io', ...OLD_PROTOCOLS];

export interface StreamClient {
  /** Requested streams. Destroyed when the client leaves. */
  readonly streams: ReadonlyMap<StreamName, Duplex>;
  /** Whether the client expects the outcome as a Status in JSON. */
  readonly takesStatus: boolean;
  /** Ends the connection after all output. Resolves when it is closed. */
  close(): Promise<void>;
}

/**
 * Takes over the connection.
 * @returns null if the client left before it had opened its streams
 * @throws ApiError 400 while a response is still possible
 */
export async function openStreams(exchange: Exchange, wanted: ReadonlySet<StreamName>): Promise<StreamClient | null> {
  return asksForSpdy(exchange) ? await overSpdy(exchange, wanted) : overWebSocket(exchange, wanted);
}

function overWebSocket(exchange: Exchange, wanted: ReadonlySet<StreamName>): StreamClient {
  const protocol = streamProtocolOf(exchange, 'sec-websocket-protocol', WEBSOCKET_PROTOCOLS);
  const socket = acceptWebSocket(exchange, protocol);
  const closed = new Promise<void>((resolve) => void socket.once('close', () => resolve()));
  const channels = new ChannelSocket(socket, protocol, NAMES.length);
  const streams = new Map([...wanted].map((name) => [name, channels.channel(NAMES.indexOf(name))]));
  return {
    streams,
    takesStatus: !OLD_PROTOCOLS.includes(protocol),
    close() {
      channels.close();
      return closed;
    },
  };
}

async function overSpdy(exchange: Exchange, wanted: ReadonlySet<StreamName>): Promise<StreamClient | null> {
  const transport = acceptSpdy(exchange, streamProtocolOf(exchange, 'x-stream-protocol-version', PROTOCOLS));
  const streams = new Map<StreamName, SpdyStream>();
  let complete: (all: boolean) => void;
  const opened = new Promise<boolean>((resolve) => {
    complete = resolve;
  });
  const connection = new SpdyConnection(transport, (stream) => {
    const name = stream.headers.get('streamtype') as StreamName;
    if (!wanted.has(name) || streams.has(name)) return void stream.destroy();
    streams.set(name, stream);
    if (streams.size === wanted.size) complete(true);
  });
  const over = connection.run().catch(() => {});
  void over.then(() => complete(false));
  if (!(await opened)) return null;
  return {
    streams,
    takesStatus: true,
    close() {
      transport.end();
      return over;
    },
  };
}
