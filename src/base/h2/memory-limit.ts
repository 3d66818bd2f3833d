import type { Connection } from './connection.js';

/** A client counts as reading if it could take all its answers within this many checks, or takes this much per check. */
const CHECKS = 60;
const THIN_LINE_BYTES = 8 << 10;
/** Bytes of one reading client's answers that do not count: the largest message, as a deletion with prev_kv may have. */
const ONE_ANSWER_BYTES = 2 ** 31;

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
  const heaviest = [...connections].filter(({ isOpen }) => isOpen).sort((a, b) => b.weight - a.weight);
  const [first] = heaviest;
  if (first !== undefined && isReading(first) && first.pendingBytes > bytesMax && first.weight <= ONE_ANSWER_BYTES) {
    bytes -= first.weight;
    heaviest.shift();
  }
  for (const connection of heaviest) {
    if (bytes <= bytesMax) break;
    if (isReading(connection) && bytes <= 2 * bytesMax) continue;
    const { weight } = connection;
    connection.shed(bytes - bytesMax);
    bytes -= weight - connection.weight;
  }
}

function isReading({ sendRate, weight, sender, socket }: Connection): boolean {
  // An answer that was made just now has had no turn yet.
  return sendRate >= Math.min(weight / CHECKS, THIN_LINE_BYTES) || (sender.hasWork && !socket.full);
}
