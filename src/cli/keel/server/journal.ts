import { existsSync } from 'node:fs';
import { connect } from 'node:net';

/** Socket of systemd-journald for streams of lines, such as the output of a unit. */
const SOCKET = '/run/systemd/journal/stdout';

/** Priorities of syslog(3). */
const PRIORITIES: Readonly<Record<string, number>> = { debug: 7, info: 6, warn: 4, error: 3, panic: 2, fatal: 2 };

/**
 * Writes log lines to the systemd journal with the priority of their level.
 * @param rest receives the lines if the journal fails
 * @returns null if there is no journal
 */
export function journal(rest: (line: string) => void, path = SOCKET): ((line: string) => void) | null {
  if (!existsSync(path)) return null;
  // journald closes its sending side at once.
  const socket = connect({ path, allowHalfOpen: true });
  socket.resume();
  // Identifier, unit, default priority, whether lines have a priority prefix, and three forwarding flags (sd_journal_stream_fd).
  socket.write('keel\n\n6\n1\n0\n0\n0\n');
  socket.on('error', (err) => rest(`cannot write to the journal at ${path}: ${err.message}\n`));
  // Keeps the process alive until the first lines are written.
  socket.once('connect', () => socket.write('', () => socket.unref()));
  return (line) => {
    if (socket.destroyed) rest(line);
    else socket.write(`<${priorityOf(line)}>${line}`);
  };
}

/** @param line in either format of JsonLogger */
function priorityOf(line: string): number {
  const [, json, plain] = /^(?:\{"level":"(\w+)"|\S+\t(\w+)\t)/.exec(line) ?? [];
  return PRIORITIES[json ?? plain ?? ''] ?? 6;
}
