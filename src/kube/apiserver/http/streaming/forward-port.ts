/** Forwards connections to ports of a pod, over streams that the client opens. */
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ChannelSocket } from './channel-socket.js';
import type { SpdyStream } from './spdy/connection.js';
import { SpdyConnection } from './spdy/connection.js';

/** @throws Error if nothing listens on the port */
export type Dial = (port: number) => Promise<Duplex>;

/**
 * Connects a client's stream to a port. A failure to connect is written to `errors`, which always ends. Each direction
 * ends separately. Never rejects.
 */
export async function forwardPort(port: number, dial: Dial, data: Duplex, errors: Duplex): Promise<void> {
  errors.resume();
  try {
    const far = await dial(port);
    await Promise.allSettled([pipeline(data, far), pipeline(far, data)]);
    errors.end();
  } catch (err) {
    errors.end(`error forwarding port ${port}: ${(err as Error).message}`);
    data.resume().end();
  }
}

/**
 * Port forwarding as in kubectl: two SPDY streams per connection, matched by their headers `streamtype`, `port` and
 * `requestid`. Resolves when the client has ended the SPDY connection.
 * @throws SpdyError
 */
export async function forwardOverSpdy(transport: Duplex, dial: Dial): Promise<void> {
  const waiting = new Map<string, SpdyStream>();
  const connection = new SpdyConnection(transport, (stream) => {
    const type = stream.headers.get('streamtype') ?? '';
    const request = stream.headers.get('requestid') ?? '';
    const port = portOf(stream.headers.get('port') ?? '');
    if ((type !== 'data' && type !== 'error') || port === null) {
      stream.destroy();
      return;
    }
    const other = waiting.get(request);
    if (other === undefined) {
      waiting.set(request, stream);
      stream.once('close', () => {
        if (waiting.get(request) === stream) waiting.delete(request);
      });
      return;
    }
    if (other.headers.get('streamtype') === type) {
      stream.destroy();
      return;
    }
    waiting.delete(request);
    const [data, errors] = type === 'data' ? [stream, other] : [other, stream];
    void forwardPort(port, dial, data, errors);
  });
  await connection.run();
}

/**
 * Port forwarding without SPDY: port i has the channels 2i and 2i + 1, whose first message is its number. Resolves when
 * all connections have ended, since the client cannot be told of a single one.
 */
export async function forwardOverChannels(
  channels: ChannelSocket,
  ports: readonly number[],
  dial: Dial,
): Promise<void> {
  const ends = ports.map((port, i) => {
    const data = channels.channel(2 * i);
    const errors = channels.channel(2 * i + 1);
    const name = Buffer.from([port & 0xff, port >> 8]);
    data.write(name);
    errors.write(name);
    const ended = new Promise<void>((resolve) => void data.once('finish', resolve).once('close', resolve));
    return Promise.race([ended, forwardPort(port, dial, data, errors)]);
  });
  await Promise.all(ends);
}

/** @returns null if the text is no port */
export function portOf(text: string): number | null {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  return port > 0 && port < 65536 ? port : null;
}
