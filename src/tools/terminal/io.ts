import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { withFile } from '../../base/util/files/system-error.js';
import { textOf } from './raw-text.js';
import { STOP_SIGNALS } from './stop-signals.js';

/** Input and output of a command. Writes are synchronous, so that an exit loses nothing. */
export interface Io {
  out(data: string | Buffer): void;
  err(text: string): void;
  /** Whether `err` writes to a terminal. */
  readonly isTerminal?: boolean;
  /** Size of the terminal that `out` writes to. Defined only if it is one. */
  screen?(): { readonly rows: number; readonly columns: number };
  /** Reads all of standard input. */
  readAll(): Promise<Buffer>;
  /** Yields standard input as it arrives. */
  chunks?(): AsyncIterable<Buffer>;
  /** Reads a line without echo. Defined only if standard input is a terminal. */
  hidden?(): Promise<string>;
  /** Yields lines with their line ends; the last may have none. */
  lines(): AsyncIterableIterator<string>;
  readonly env: NodeJS.ProcessEnv;
  /** Calls `fn` at SIGINT or SIGTERM, instead of ending the process. */
  onInterrupt?(fn: () => void): void;
}

export function processIo(): Io {
  return {
    out: (data) => writeAll(1, data),
    err: (text) => writeAll(2, text),
    isTerminal: isatty(2),
    ...(isatty(1)
      ? { screen: () => ({ rows: process.stdout.rows || 24, columns: process.stdout.columns || 80 }) }
      : {}),
    env: process.env,
    async readAll() {
      const chunks: Buffer[] = [];
      for await (const chunk of process.stdin) chunks.push(chunk as Buffer);
      return Buffer.concat(chunks);
    },
    chunks: () => process.stdin,
    lines: () => splitLines(process.stdin),
    ...(process.stdin.isTTY ? { hidden: () => readHidden(process.stdin) } : {}),
    onInterrupt: (fn) => {
      for (const signal of STOP_SIGNALS) process.on(signal, fn);
    },
  };
}

/** Reads a line from a terminal without echo. Ctrl-C ends the process as usual. */
function readHidden(terminal: NodeJS.ReadStream): Promise<string> {
  return new Promise((done) => {
    let typed = '';
    const end = (): void => {
      terminal.off('data', onKeys);
      terminal.setRawMode(false);
      terminal.pause();
      process.stdout.write('\n');
    };
    const onKeys = (keys: Buffer): void => {
      for (const key of keys.toString('utf8')) {
        if (key === '\r' || key === '\n') {
          end();
          return done(typed);
        }
        if (key === '\u0003') {
          end();
          process.exit(130);
        }
        typed = key === '\u007f' || key === '\b' ? [...typed].slice(0, -1).join('') : typed + key;
      }
    };
    terminal.setRawMode(true);
    terminal.on('data', onKeys);
    terminal.resume();
  });
}

async function* splitLines(input: AsyncIterable<Buffer | string>): AsyncIterableIterator<string> {
  let rest = Buffer.alloc(0);
  for await (const chunk of input) {
    rest = Buffer.concat([rest, Buffer.from(chunk)]);
    for (let end = rest.indexOf(10); end >= 0; end = rest.indexOf(10)) {
      yield textOf(rest.subarray(0, end + 1));
      rest = rest.subarray(end + 1);
    }
  }
  if (rest.length > 0) yield textOf(rest);
}

function writeAll(fd: number, data: string | Buffer): void {
  let rest = typeof data === 'string' ? Buffer.from(data, 'utf8') : data;
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(fd, rest));
    } catch (err) {
      const code = (err as NodeJS.ErrnoException).code;
      // EAGAIN: the pipe is full. EPIPE, on Windows EOF: its reader has ended, like `head`.
      if (code === 'EAGAIN') Atomics.wait(PAUSE, 0, 0, 1);
      else if (code === 'EPIPE' || code === 'EOF') process.exit(141);
      else throw withFile(err, fd === 1 ? '/dev/stdout' : '/dev/stderr');
    }
  }
}

const PAUSE = new Int32Array(new SharedArrayBuffer(4));
