import { writeSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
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
  /** Reads a line without echo, or null for Ctrl-D. Defined only if standard input is a terminal. */
  hidden?(): Promise<string | null>;
  /** Yields lines with their line ends; the last may have none. */
  lines(): AsyncIterableIterator<string>;
  readonly env: NodeJS.ProcessEnv;
  /** Calls `fn` at SIGINT or SIGTERM, instead of ending the process. */
  onInterrupt?(fn: () => void): void;
}

export function processIo(): Io {
  const input = new StandardInput();
  return {
    out: (data) => writeAll(1, data),
    err: (text) => writeAll(2, text),
    isTerminal: isatty(2),
    ...(isatty(1)
      ? { screen: () => ({ rows: process.stdout.rows || 24, columns: process.stdout.columns || 80 }) }
      : {}),
    env: process.env,
    readAll: () => buffer(input.chunks()),
    chunks: () => input.chunks(),
    lines: () => input.lines(),
    ...(isatty(0) ? { hidden: () => readHidden(process.stdin) } : {}),
    onInterrupt: (fn) => {
      for (const signal of STOP_SIGNALS) process.on(signal, fn);
    },
  };
}

/** Reads a line from a terminal without echo. Ctrl-C ends the process as usual. */
function readHidden(terminal: NodeJS.ReadStream): Promise<string | null> {
  return new Promise((done) => {
    let typed = '';
    const end = (): void => {
      terminal.off('data', onKeys);
      terminal.setRawMode(false);
      terminal.pause();
      process.stdout.write('\n');
    };
    const onKeys = (keys: Buffer): void => {
      for (const key of textOf(keys)) {
        if (key === '\r' || key === '\n' || key === '\u0004') {
          end();
          return done(key === '\u0004' && typed === '' ? null : typed);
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

/** Standard input, of which a command may read first a line, such as a password, and then the rest. */
class StandardInput {
  #source: AsyncIterator<Buffer> | undefined;
  #unread: Buffer = Buffer.alloc(0);

  async *chunks(): AsyncIterableIterator<Buffer> {
    while (await this.#fill()) yield this.#take(this.#unread.length);
  }

  async *lines(): AsyncIterableIterator<string> {
    const parts: Buffer[] = [];
    while (await this.#fill()) {
      const end = this.#unread.indexOf(10) + 1;
      parts.push(this.#take(end || this.#unread.length));
      if (end > 0) yield textOf(Buffer.concat(parts.splice(0)));
    }
    if (parts.length > 0) yield textOf(Buffer.concat(parts));
  }

  /** @returns false at the end of the input */
  async #fill(): Promise<boolean> {
    if (this.#unread.length > 0) return true;
    this.#source ??= process.stdin[Symbol.asyncIterator]();
    const { value, done } = await this.#source.next();
    if (!done) this.#unread = value;
    return !done;
  }

  #take(count: number): Buffer {
    const taken = this.#unread.subarray(0, count);
    this.#unread = this.#unread.subarray(count);
    return taken;
  }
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
