/**
 * Output of one run of a container, in a file that the container itself writes, so that none of it depends on this
 * process. A file beside it holds the times of lines: `from to time` for each growth that was noticed. The newest 10 to
 * 20 MiB are kept. Offsets keep counting, because the front of the file becomes a hole.
 */
import { execFile } from 'node:child_process';
import type { FSWatcher } from 'node:fs';
import {
  appendFileSync,
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
  truncateSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import type { AgentLogLine } from '../../apiserver/http/index.js';

export interface LogFileOptions {
  readonly now: () => number;
  /** Half of the largest size that is kept. Default 10 MiB. */
  readonly keepBytes?: number;
}

interface TimeMark {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** ms since the epoch */
  readonly at: number;
}

interface Chunk {
  readonly from: number;
  readonly bytes: Buffer;
}

const KEEP_BYTES = 10 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
/** Changes within this interval get one time. */
const QUIET_MS = 25;
/** Interval of checks, since some file systems do not report changes. */
const CHECK_MS = 1000;
const MARKS_MAX = 100_000;
const BLOCK = 4096;
const NEWLINE = 10;

export class LogFile {
  readonly path: string;
  readonly #options: LogFileOptions;
  #marks: TimeMark[];
  /** Offset of the first byte that is kept. Everything before it is a hole, or will be soon. */
  #floor: number;
  #size = 0;
  #watcher: FSWatcher | null = null;
  #timer: NodeJS.Timeout | null = null;
  #quiet: NodeJS.Timeout | null = null;
  #cutting = false;
  #closed = false;
  #waiting = new Set<() => void>();

  /** @param path of an existing file. Output since the last check gets the time of the last write */
  constructor(path: string, options: LogFileOptions) {
    this.path = path;
    this.#options = options;
    this.#marks = marksOf(`${path}.times`);
    this.#floor = this.#marks[0]?.from ?? 0;
    this.#size = this.#marks.at(-1)?.to ?? 0;
    this.check(Math.min(options.now(), statSync(path).mtimeMs));
  }

  /** Checks the file whenever it grows, until closed. */
  follow(): this {
    try {
      this.#watcher = watch(this.path, () => this.#onChange());
      this.#watcher.on('error', () => {});
    } catch {
      // No watch is available: rely on the timer alone.
    }
    this.#timer = setInterval(() => this.check(), CHECK_MS);
    this.#timer.unref();
    return this;
  }

  /** Ends the log, and all reads that follow it. */
  close(): void {
    if (this.#closed) return;
    this.check();
    this.#closed = true;
    this.#watcher?.close();
    if (this.#timer !== null) clearInterval(this.#timer);
    if (this.#quiet !== null) clearTimeout(this.#quiet);
    this.#notify();
  }

  get end(): number {
    this.check();
    return this.#size;
  }

  check(at = this.#options.now()): void {
    if (this.#closed) return;
    let size: number;
    try {
      ({ size } = statSync(this.path));
    } catch {
      return;
    }
    if (size < this.#size) {
      // Truncated, on a file system without holes or by somebody else.
      this.#marks = [];
      this.#floor = 0;
      this.#size = 0;
    }
    if (size === this.#size) return;
    const mark = { from: this.#size, to: size, at: Math.round(at) };
    this.#marks.push(mark);
    attempt(() => appendFileSync(`${this.path}.times`, textOf(mark)));
    this.#size = size;
    this.#cut();
    this.#notify();
  }

  /** Resolves at the end of the lines, or when following, once the log is closed. */
  async read(
    query: { readonly follow: boolean; readonly tailLines?: number; readonly since?: number },
    onLine: (line: AgentLogLine) => void,
    signal: AbortSignal,
  ): Promise<void> {
    this.check();
    const { since = 0, tailLines } = query;
    // The log may grow during the search for the first line.
    const size = this.#size;
    const first = this.#marks.findIndex((mark) => mark.at >= since);
    let start = first < 0 ? this.#size : (this.#marks[first] as TimeMark).from;
    if (start > 0) start = await this.#lineFrom(start);
    if (tailLines !== undefined) start = Math.max(start, await this.#tail(tailLines, size));
    let parts: Buffer[] = [];
    let lineAt = start;
    let next = start;
    const emit = (): void => {
      onLine({ at: this.#timeOf(lineAt), text: Buffer.concat(parts).toString('utf8') });
      parts = [];
    };
    for await (const { from, bytes } of this.#chunks(start, query.follow, signal, size)) {
      let at = 0;
      if (from !== next) {
        // The front was removed during the read: skip the rest of a partial line.
        parts = [];
        at = bytes.indexOf(NEWLINE) + 1;
        lineAt = from + at;
      }
      next = from + bytes.length;
      for (let end = bytes.indexOf(NEWLINE, at); end >= 0; end = bytes.indexOf(NEWLINE, at)) {
        parts.push(bytes.subarray(at, end));
        emit();
        at = end + 1;
        lineAt = from + at;
      }
      if (at < bytes.length) parts.push(bytes.subarray(at));
    }
    if (parts.length > 0 && !signal.aborted) emit();
  }

  /** Raw output from an offset until the log is closed, for attached terminals. */
  async *bytes(from: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    for await (const { bytes } of this.#chunks(from, true, signal)) yield bytes;
  }

  async *#chunks(start: number, follow: boolean, signal: AbortSignal, size = this.#size): AsyncGenerator<Chunk> {
    const file = await open(this.path, 'r');
    // Without `follow`, stop at the present end, however fast the container writes.
    const end = follow ? Number.POSITIVE_INFINITY : size;
    let from = start;
    try {
      while (!signal.aborted && from < end) {
        if (from > this.#size) from = 0;
        from = Math.max(from, this.#floor);
        if (from === this.#size) {
          if (!follow || this.#closed) return;
          await this.#change(signal);
          continue;
        }
        const length = Math.min(CHUNK_BYTES, this.#size - from, end - from);
        const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(length), 0, length, from);
        if (bytesRead === 0) return;
        yield { from, bytes: buffer.subarray(0, bytesRead) };
        from += bytesRead;
      }
    } finally {
      await file.close();
    }
  }

  /** Offset of the first line that begins at or after `place`. */
  async #lineFrom(place: number): Promise<number> {
    for await (const { from, bytes } of this.#chunks(place - 1, false, new AbortController().signal)) {
      const end = bytes.indexOf(NEWLINE);
      if (end >= 0) return from + end + 1;
    }
    return this.#size;
  }

  /** Offset at which the last `lines` lines before `size` begin. An unfinished line counts. */
  async #tail(lines: number, size: number): Promise<number> {
    if (lines === 0) return size;
    const file = await open(this.path, 'r');
    try {
      const floor = this.#floor;
      let left = lines;
      for (let to = size; to > floor; ) {
        const from = Math.max(floor, to - CHUNK_BYTES);
        const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(to - from), 0, to - from, from);
        for (let at = bytesRead - 1; at >= 0; at--) {
          // A newline at the very end closes the last line, and begins none.
          if (buffer[at] === NEWLINE && from + at + 1 !== size && --left === 0) return from + at + 1;
        }
        to = from;
      }
      return 0;
    } finally {
      await file.close();
    }
  }

  #timeOf(place: number): number {
    let [low, high] = [0, this.#marks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#marks[middle] as TimeMark).from <= place) low = middle;
      else high = middle - 1;
    }
    return this.#marks[low]?.at ?? this.#options.now();
  }

  #onChange(): void {
    if (this.#quiet !== null || this.#closed) return;
    this.check();
    this.#quiet = setTimeout(() => {
      this.#quiet = null;
      this.check();
    }, QUIET_MS);
    this.#quiet.unref();
  }

  #cut(): void {
    const { keepBytes = KEEP_BYTES } = this.#options;
    if (this.#cutting || (this.#size - this.#floor <= 2 * keepBytes && this.#marks.length <= MARKS_MAX)) return;
    const half = this.#marks[this.#marks.length >> 1] as TimeMark;
    const to = Math.max(this.#size - keepBytes, this.#marks.length > MARKS_MAX ? half.from : 0);
    const hole = to - (to % BLOCK);
    this.#cutting = true;
    this.#floor = hole;
    execFile('fallocate', ['-p', '-o', '0', '-l', String(hole), this.path], (err) => {
      this.#cutting = false;
      if (err === null) {
        const kept = this.#marks.filter((mark) => mark.to > hole);
        this.#marks = kept.map((mark) => ({ ...mark, from: Math.max(hole, mark.from) }));
      }
      attempt(() => {
        if (err !== null) truncateSync(this.path, 0);
        writeFileSync(`${this.path}.times`, this.#marks.map(textOf).join(''));
      });
      // The container may have written much meanwhile, and nothing since.
      if (err === null && this.#size - hole > 2 * keepBytes) this.#cut();
    });
  }

  #notify(): void {
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }

  #change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        signal.removeEventListener('abort', done);
        this.#waiting.delete(done);
        resolve();
      };
      this.#waiting.add(done);
      signal.addEventListener('abort', done, { once: true });
    });
  }
}

/** Ignores errors: a deleted pod, a full disk or a lack of descriptors must not end this process. */
function attempt(work: () => void): void {
  try {
    work();
  } catch {
    // These lines get the time of earlier ones, or are not reported.
  }
}

/** Last bytes of a file, however long it is; none if it cannot be read. */
export function lastOf(path: string, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  let length = 0;
  attempt(() => {
    const file = openSync(path, 'r');
    try {
      length = readSync(file, buffer, 0, bytes, Math.max(0, fstatSync(file).size - bytes));
    } finally {
      closeSync(file);
    }
  });
  return buffer.subarray(0, length);
}

function textOf({ from, to, at }: TimeMark): string {
  return `${from} ${to} ${at}\n`;
}

function marksOf(path: string): TimeMark[] {
  try {
    const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
    // After a power failure the file may hold anything.
    const marks = lines.filter((line) => /^\d+ \d+ \d{1,15}$/.test(line));
    return marks.map((line) => {
      const [from = 0, to = 0, at = 0] = line.split(' ').map(Number);
      return { from, to, at };
    });
  } catch {
    return [];
  }
}
