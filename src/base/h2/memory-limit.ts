import type { Connection } from './connection.js';

/** A client counts as reading if it could take all its answers within this many checks, or takes this much per check. */
const CHECKS = 60;
const THIN_LINE_BYTES = 8 << 10;
/** Bytes of one reading client's answers that do not count: the largest message. */
const ONE_ANSWER_BYTES = 2 ** 31;
/** Smallest buffer that counts once if several streams hold it. Looking up smaller ones would take too long. */
const SHARED_BYTES_MIN = 512;

/**
 * Ends unread streams or whole connections when all connections together hold too much memory: the heaviest
 * first, until the rest fits. Clients that read their answers, even slowly, are closed only if they exceed
 * twice the bound without the heaviest of them.
 *
 * @param bytesMax for incomplete messages, unanswered requests, unread answers and streams of all connections
 */
export function enforceMemoryLimit(connections: Iterable<Connection>, bytesMax: number): void {
  let bytes = 0;
  for (const connection of connections) bytes += connection.weight;
  if (bytes <= bytesMax) return;
  const open = [...connections].filter(({ isOpen }) => isOpen);
  const weights = weightsOf(open);
  const weightOf = (connection: Connection): number => weights.get(connection) as number;
  for (const connection of open) bytes -= connection.weight - weightOf(connection);
  const heaviest = open.sort((a, b) => weightOf(b) - weightOf(a));
  const [first] = heaviest;
  if (first !== undefined && isReading(first) && first.pendingBytes > bytesMax && first.weight <= ONE_ANSWER_BYTES) {
    bytes -= weightOf(first);
    heaviest.shift();
  }
  for (const connection of heaviest) {
    if (bytes <= bytesMax) break;
    if (isReading(connection) && bytes <= 2 * bytesMax) continue;
    const { weight } = connection;
    connection.shed(bytes - bytesMax);
    bytes -= Math.min(weight - connection.weight, weightOf(connection));
  }
}

/** Weighs connections so that each pays its part of memory that many have queued, such as an event for many watchers. */
function weightsOf(connections: readonly Connection[]): Map<Connection, number> {
  const forEachLarge = ({ streams }: Connection, visit: (buffer: Buffer, unsent: number) => void): void => {
    for (const stream of streams.values()) {
      if (!stream.isUnary)
        stream.forEachQueued((buffer, unsent) => buffer.length >= SHARED_BYTES_MIN && visit(buffer, unsent));
    }
  };
  // Streams may have views of their own on the same bytes.
  const queued = new Map<ArrayBufferLike, number>();
  for (const connection of connections)
    forEachLarge(connection, ({ buffer, length }) => queued.set(buffer, (queued.get(buffer) ?? 0) + length));
  const weights = new Map<Connection, number>();
  for (const connection of connections) {
    let { weight } = connection;
    forEachLarge(connection, ({ buffer }, unsent) => {
      weight -= unsent * Math.max(0, 1 - buffer.byteLength / (queued.get(buffer) as number));
    });
    weights.set(connection, weight);
  }
  return weights;
}

function isReading({ sendRate, weight, sender, socket }: Connection): boolean {
  // An answer that was made just now has had no turn yet.
  return sendRate >= Math.min(weight / CHECKS, THIN_LINE_BYTES) || (sender.hasWork && !socket.full);
}
