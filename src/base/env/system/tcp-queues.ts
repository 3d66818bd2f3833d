/** Reads from Linux what waits in the send buffers of TCP sockets. Node has no call for that. */
import { createReadStream } from 'node:fs';
import { endianness } from 'node:os';
import { addressText } from '../../util/net/addresses.js';
import { endsOf } from '../../util/net/tcp-reset.js';

/** A line with unacknowledged bytes: local address and port, remote address and port, state, and the length of the send queue. */
const BUSY_LINE = /: (\w+):(\w{4}) (\w+):(\w{4}) \w\w (?!0{8})(\w{8}):/g;
/** The kernel returns a page of the table at a time. */
const READ_BYTES = 4096;

/**
 * Lists the send queues that are not empty, by `endsOf` their connections. The kernel's work, which grows with the sockets of
 * the whole machine, is done in the thread pool.
 */
export async function readSendQueues(family: string): Promise<Map<string, number>> {
  const path = family === 'IPv6' ? '/proc/self/net/tcp6' : '/proc/self/net/tcp';
  const queues = new Map<string, number>();
  let text = '';
  for await (const page of createReadStream(path, { encoding: 'latin1', highWaterMark: READ_BYTES })) {
    text = text.slice(text.lastIndexOf('\n') + 1) + page;
    for (const [, local, localPort, remote, remotePort, bytes] of text.matchAll(BUSY_LINE)) {
      const ends = endsOf({
        localAddress: addressOf(local!),
        localPort: Number.parseInt(localPort!, 16),
        remoteAddress: addressOf(remote!),
        remotePort: Number.parseInt(remotePort!, 16),
      });
      queues.set(ends, Number.parseInt(bytes!, 16));
    }
  }
  return queues;
}

/** The kernel prints an address as words of 32 bits in the machine's byte order. */
function addressOf(hex: string): string {
  const words = Buffer.from(hex, 'hex');
  return addressText(endianness() === 'LE' ? words.swap32() : words);
}
