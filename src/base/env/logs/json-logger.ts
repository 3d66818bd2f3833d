import { closeSync, openSync, writeSync } from 'node:fs';
import type { LogFields, Logger, LogLevel } from '../../util/interfaces/log.js';
import { LOG_LEVELS } from '../../util/interfaces/log.js';
import { trimEnd } from '../../util/text/trim-end.js';
import type { Rotation } from './rotating-file.js';
import { RotatingFile } from './rotating-file.js';

export interface JsonLoggerOptions {
  /** Minimum level. Default info. */
  level?: LogLevel;
  /** `json`: one object for each line. `console`: tab-separated, with the fields as JSON at the end. Default json. */
  format?: 'json' | 'console';
  /** `stderr`, `stdout`, `default` (stderr), the path of a file to append to, or a function. Default stderr. */
  outputs?: readonly (string | ((line: string) => void))[];
  /** Rotate log files. */
  rotation?: Rotation;
  /** Default of the field `caller`. */
  caller?: string;
  /** Unix time in milliseconds, with fractions. Default: the machine's, to the microsecond. */
  wall?: () => number;
  /** Offset of the time zone from UTC at a time, in minutes; positive east. Default: the machine's. */
  zoneMinutes?: (wallMs: number) => number;
}

/**
 * Logs in etcd's format, one line for each call:
 *
 *   {"level":"info","ts":"2026-01-02T03:04:05.678901Z","caller":"store/server/replication/pump.ts","msg":"...", fields in order}
 *
 * Writes before the call returns, so that the last lines of a failing member are not lost. A failing output loses lines, but
 * does not stop the member.
 */
export class JsonLogger implements Logger {
  readonly #core: Core;
  readonly #caller: string;
  /** Encoded fields of `with`: `,"a":1,"b":2`, or empty. */
  readonly #context: string;

  constructor(options: JsonLoggerOptions | Core = {}, caller?: string, context = '') {
    this.#core = options instanceof Core ? options : new Core(options);
    this.#caller = caller ?? this.#core.caller;
    this.#context = context;
  }

  debug(msg: string, fields?: LogFields): void {
    this.log('debug', msg, fields);
  }

  info(msg: string, fields?: LogFields): void {
    this.log('info', msg, fields);
  }

  warn(msg: string, fields?: LogFields): void {
    this.log('warn', msg, fields);
  }

  error(msg: string, fields?: LogFields): void {
    this.log('error', msg, fields);
  }

  /** Logs at any level. `panic` and `fatal` do not stop the process: the caller does. */
  log(level: LogLevel, msg: string, fields?: LogFields): void {
    if (!this.#core.enabled(level)) return;
    let encoded = this.#context;
    let caller = this.#caller;
    if (fields !== undefined) {
      if (typeof fields.caller === 'string') caller = fields.caller;
      encoded += encodeFields(fields);
    }
    this.#core.write(level, caller, msg, encoded);
  }

  with(fields: LogFields): JsonLogger {
    const caller = typeof fields.caller === 'string' ? fields.caller : this.#caller;
    return new JsonLogger(this.#core, caller, this.#context + encodeFields(fields));
  }

  enabled(level: LogLevel): boolean {
    return this.#core.enabled(level);
  }

  /** @internal whether lines of this level go to stderr */
  writesToStderr(level: LogLevel): boolean {
    return this.#core.hasStderr && this.enabled(level);
  }

  get level(): LogLevel {
    return this.#core.level;
  }

  /** Changes the level of this logger and all others that share its outputs through `with`. */
  set level(level: LogLevel) {
    this.#core.level = level;
  }

  /** Closes the files. Later lines are dropped. */
  close(): void {
    this.#core.close();
  }
}

interface LogFile {
  write(line: string): void;
  close(): void;
}

/** State shared by a logger and those made by `with`. */
class Core {
  level: LogLevel;
  hasStderr = false;
  readonly caller: string;
  readonly #console: boolean;
  readonly #outputs: ((line: string) => void)[];
  readonly #files: LogFile[] = [];
  readonly #openFile: (path: string) => LogFile;
  readonly #wall: () => number;
  readonly #zoneMinutes: (wallMs: number) => number;
  /** Second for which #secondText and #zoneText were formatted. */
  #second = Number.NaN;
  #secondText = '';
  #zoneText = '';

  constructor(options: JsonLoggerOptions) {
    this.level = options.level ?? 'info';
    this.caller = options.caller ?? 'index.ts';
    this.#console = options.format === 'console';
    this.#wall = options.wall ?? microWall();
    this.#zoneMinutes = options.zoneMinutes ?? ((wallMs) => -new Date(wallMs).getTimezoneOffset());
    const { rotation } = options;
    this.#openFile = (path) => (rotation === undefined ? plainFile(path) : new RotatingFile(path, rotation));
    this.#outputs = (options.outputs ?? ['default']).map((output) => this.#open(output));
  }

  enabled(level: LogLevel): boolean {
    return LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf(this.level);
  }

  write(level: LogLevel, caller: string, msg: string, fields: string): void {
    const ts = this.#timestamp(this.#wall());
    const line = this.#console
      ? `${ts}\t${level}\t${caller}\t${msg}${fields === '' ? '' : `\t{${fields.slice(1)}}`}\n`
      : `{"level":"${level}","ts":"${ts}","caller":${JSON.stringify(caller)},"msg":${JSON.stringify(msg)}${fields}}\n`;
    for (const output of this.#outputs) output(line);
  }

  close(): void {
    this.#outputs.length = 0;
    this.hasStderr = false;
    for (const file of this.#files.splice(0)) file.close();
  }

  /** RFC 3339, but with an offset like +0900. At most six fraction digits, without trailing zeros. */
  #timestamp(wallMs: number): string {
    const micros = Math.floor(wallMs * 1000 + 0.5);
    const second = Math.floor(micros / 1_000_000);
    if (second !== this.#second) {
      const zone = this.#zoneMinutes(wallMs);
      this.#second = second;
      this.#secondText = new Date((second + zone * 60) * 1000).toISOString().slice(0, 19);
      const minutes = Math.abs(zone);
      this.#zoneText = zone === 0 ? 'Z' : `${zone < 0 ? '-' : '+'}${two(Math.floor(minutes / 60))}${two(minutes % 60)}`;
    }
    const fraction = micros - second * 1_000_000;
    const digits = fraction === 0 ? '' : `.${trimEnd(String(fraction).padStart(6, '0'), '0')}`;
    return this.#secondText + digits + this.#zoneText;
  }

  #open(output: string | ((line: string) => void)): (line: string) => void {
    if (typeof output === 'function') return output;
    if (output === 'default' || output === 'stderr') {
      this.hasStderr = true;
      return toStream(process.stderr);
    }
    if (output === 'stdout') return toStream(process.stdout);
    const file = this.#openFile(output);
    this.#files.push(file);
    return (line) => {
      try {
        file.write(line);
      } catch {
        // A full disk must not stop the member through its log.
      }
    };
  }
}

function plainFile(path: string): LogFile {
  const fd = openSync(path, 'a', 0o600);
  return { write: (line) => void writeSync(fd, line), close: () => closeSync(fd) };
}

const ignore = (): void => {};

/** Returns a function that writes to a stream, and loses its text if nobody reads the stream any more. */
export function toStream(stream: NodeJS.WriteStream): (line: string) => void {
  // The stream is the host program's, so only a broken one gets a listener. Other listeners are no protection: Node adds one for
  // each worker thread, which throws the error again.
  const written = (err?: Error | null): void => {
    if (err && !stream.listeners('error').includes(ignore)) stream.on('error', ignore);
  };
  return (line) => {
    stream.write(line, written);
  };
}

/**
 * Wall time in microseconds. Date.now() has milliseconds, so the fraction comes from the monotonic clock, adjusted whenever
 * the two diverge because the wall clock was set or slewed.
 */
function microWall(): () => number {
  let offset = Date.now() - performance.now();
  return () => {
    const wall = Date.now();
    const fine = performance.now() + offset;
    if (fine >= wall - 1 && fine < wall + 2) return fine;
    offset = wall - performance.now();
    return wall;
  };
}

const two = (n: number) => String(n).padStart(2, '0');

/** @returns `,"key":value` for each field, except `caller` and undefined ones */
function encodeFields(fields: LogFields): string {
  let text = '';
  for (const key in fields) {
    if (key === 'caller' && typeof fields[key] === 'string') continue;
    const value = encodeValue(fields[key]);
    if (value !== undefined) text += `,${JSON.stringify(key)}:${value}`;
  }
  return text;
}

function encodeValue(value: unknown): string | undefined {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value);
    case 'number':
      return Number.isFinite(value) ? String(value) : `"${value}"`;
    case 'boolean':
      return String(value);
    case 'object':
      break;
    default:
      return typeof value === 'bigint' ? `"${value}"` : undefined;
  }
  try {
    return JSON.stringify(value, replace);
  } catch (error) {
    return JSON.stringify(`not printable: ${(error as Error).message}`);
  }
}

/** Replacer for JSON.stringify. Reads the original from `this`, as `value` of a Buffer is already its toJSON(). */
function replace(this: unknown, key: string, value: unknown): unknown {
  const original = (this as Record<string, unknown>)[key];
  if (typeof original === 'bigint') return String(original);
  if (original instanceof Uint8Array) return Buffer.from(original).toString('base64');
  if (original instanceof Error) return messageWithCauses(original);
  if (original instanceof Map) return Object.fromEntries(original);
  if (original instanceof Set) return [...original];
  return value;
}

function messageWithCauses(error: Error): string {
  return error.cause instanceof Error ? `${error.message}: ${messageWithCauses(error.cause)}` : error.message;
}
