/**
 * Severity of a log line. A real member logs JSON lines (src/base/env/logs/json-logger.ts), the simulator keeps them in a list, and
 * most tests drop them.
 */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';

/** Levels in ascending severity. */
export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'];

/**
 * Fields of a log line. Keys are etcd's, in kebab case ("local-member-id"). A bigint is printed as a decimal: pass
 * `hex(id)` for ids that etcd prints in hexadecimal. A Buffer is printed as base64.
 */
export type LogFields = Record<string, unknown>;

export interface Logger {
  debug(msg: string, fields?: LogFields): void;
  info(msg: string, fields?: LogFields): void;
  warn(msg: string, fields?: LogFields): void;
  error(msg: string, fields?: LogFields): void;
  /**
   * Creates a logger that adds these fields to each line. `caller` is the logging file, set once in a constructor:
   * `log.with({ caller: 'store/server/replication/pump.ts' })`.
   */
  with(fields: LogFields): Logger;
  /** Whether lines of this level are written. Check it before building costly fields. */
  enabled(level: LogLevel): boolean;
}

/** Drops all lines. */
export const nullLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  with: () => nullLogger,
  enabled: () => false,
};

/** A line kept by `memoryLogger`. */
export interface LogLine {
  level: LogLevel;
  msg: string;
  fields: LogFields;
}

/** Creates a logger that appends its lines to `into`, for tests and the simulator. */
export function memoryLogger(into: LogLine[], fields: LogFields = {}): Logger {
  const at = (level: LogLevel) => (msg: string, more?: LogFields) => {
    into.push({ level, msg, fields: more === undefined ? fields : { ...fields, ...more } });
  };
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    with: (more) => memoryLogger(into, { ...fields, ...more }),
    enabled: () => true,
  };
}
