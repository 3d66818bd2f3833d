/** Reads from Linux what waits in the kernel's buffers of TCP sockets. Node has no call for that, nor for their size. */
import { readFileSync } from 'node:fs';
import { endianness } from 'node:os';
import { addressText, remoteOf } from '../util/addresses.js';
import type { Family, SendQueue, TcpQueues } from '../util/send-queues.js';
import { cgroupSocketBytes } from './process-memory.js';

/** An IPv4 client of a listener on both families is in the second table. */
const TABLES = { IPv4: '/proc/self/net/tcp', IPv6: '/proc/self/net/tcp6' };
/** A line with unacknowledged bytes: local address and port, remote address and port, state, and the length of the send queue. */
const BUSY_LINE = /: \w+:(\w{4}) (\w+):(\w{4}) \w\w (?!0{8})(\w{8}):/g;
/** The kernel counts the sockets of the whole machine in pages. A few systems have larger ones than this. */
const PAGE_BYTES = 4096;

/** Returns null on a system that does not show its sockets. */
export function tcpQueues(): TcpQueues | null {
  if (hostSocketBytes() === null) return null;
  return {
    upperBound: () => cgroupSocketBytes() ?? hostSocketBytes() ?? Number.POSITIVE_INFINITY,
    read: readSendQueues,
  };
}

function readSendQueues(family: Family): SendQueue[] {
  let table: string;
  try {
    table = readFileSync(TABLES[family], 'latin1');
  } catch {
    // A process without a free file descriptor must not hold its clients back for good.
    return [];
  }
  return [...table.matchAll(BUSY_LINE)].map(([, localPort = '', address = '', remotePort = '', bytes = '']) => ({
    localPort: Number.parseInt(localPort, 16),
    remote: remoteOf({ remoteAddress: addressOf(address), remotePort: Number.parseInt(remotePort, 16) }),
    bytes: Number.parseInt(bytes, 16),
  }));
}

/** The kernel prints an address as words of 32 bits in the machine's byte order. */
function addressOf(hex: string): string {
  const words = Buffer.from(hex, 'hex');
  return addressText(endianness() === 'LE' ? words.swap32() : words);
}

function hostSocketBytes(): number | null {
  try {
    const pages = /^TCP: .* mem (\d+)/m.exec(readFileSync('/proc/self/net/sockstat', 'latin1'))?.[1];
    return pages === undefined ? null : Number(pages) * PAGE_BYTES;
  } catch {
    // The system is not Linux, or the process is out of file descriptors.
    return null;
  }
}
