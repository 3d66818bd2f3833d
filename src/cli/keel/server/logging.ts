import { JsonLogger, toStream } from '../../../base/env/logs/json-logger.js';
import type { Rotation } from '../../../base/env/logs/rotating-file.js';
import { causeOf } from '../../../base/util/files/system-error.js';
import type { LogLevel } from '../../../base/util/interfaces/log.js';
import { LOG_LEVELS } from '../../../base/util/interfaces/log.js';
import { getOwn } from '../../../base/util/objects/own.js';
import { FlagValueError } from '../flags/flag-set.js';
import { journal } from './journal.js';

/** Settings of the log flags. */
export interface LogConfig {
  readonly level: LogLevel;
  readonly format: 'json' | 'console';
  readonly outputs: readonly string[];
  readonly rotation: Rotation | null;
}

/** Other names that etcd's logger takes for a level. */
const OTHER_LEVELS: Readonly<Record<string, LogLevel>> = { '': 'info', warning: 'warn', dpanic: 'panic' };

const JOURNAL = 'systemd/journal';
const STREAMS = ['default', 'stderr', 'stdout', JOURNAL];

/** @throws FlagValueError with etcd's message */
export function logConfig(get: <T>(name: string) => T): LogConfig {
  const logger = get<string>('logger');
  if (logger !== 'zap') throw new FlagValueError(`unknown logger option ${JSON.stringify(logger)}`);
  const written = get<string>('log-level').toLowerCase();
  const level = getOwn(OTHER_LEVELS, written) ?? written;
  if (!(LOG_LEVELS as readonly string[]).includes(level)) {
    throw new FlagValueError(
      `unrecognized level: ${JSON.stringify(level)}; --log-level takes ${LOG_LEVELS.join(', ')}`,
    );
  }
  const format = get<string>('log-format') || 'json';
  if (format !== 'json' && format !== 'console') {
    throw new FlagValueError(`unknown log format: ${format}, supported values json, console`);
  }
  const outputs = get<string>('log-outputs').split(',').filter(Boolean);
  if (outputs.length === 0) outputs.push('default');
  if (outputs.length > 1 && outputs.includes('default')) {
    throw new FlagValueError('multi logoutput for "default" is not supported yet');
  }
  const rotates = get<boolean>('enable-log-rotation');
  if (rotates && (outputs.length > 1 || STREAMS.includes(outputs[0] as string))) {
    throw new FlagValueError('--log-outputs requires a single file path when --log-rotate-config-json is defined');
  }
  const rotation = rotates ? rotationOf(get<string>('log-rotation-config-json')) : null;
  return { level: level as LogLevel, format, outputs: [...new Set(outputs)], rotation };
}

const FIELDS = { maxsize: 'int', maxage: 'int', maxbackups: 'int', localtime: 'bool', compress: 'bool' } as const;

/** @throws FlagValueError with etcd's message */
export function rotationOf(text: string): Rotation {
  let given: unknown;
  try {
    given = text.trim() === '' ? {} : JSON.parse(text);
  } catch (err) {
    throw new FlagValueError(`improperly formatted log rotation config: ${(err as Error).message}`);
  }
  const fields: Record<string, unknown> = typeof given === 'object' && given !== null ? { ...given } : {};
  for (const [name, type] of Object.entries(FIELDS)) {
    const value = fields[name];
    const fits = type === 'int' ? Number.isInteger(value) : typeof value === 'boolean';
    if (value === undefined || value === null || fits) continue;
    const found = typeof value === 'boolean' ? 'bool' : Array.isArray(value) ? 'array' : typeof value;
    throw new FlagValueError(
      `invalid log rotation config: json: cannot unmarshal ${found} into Go struct field logRotationConfig.Logger.${name} of type ${type}`,
    );
  }
  const number = (name: keyof typeof FIELDS): number => Math.max(0, Number(fields[name] ?? 0));
  return {
    maxBytes: (number('maxsize') || 100) * 1024 * 1024,
    maxAgeMs: number('maxage') * 24 * 3600 * 1000,
    maxBackups: number('maxbackups'),
    localTime: fields.localtime === true,
    compress: fields.compress === true,
  };
}

/**
 * Creates the logger for these settings.
 * @throws FlagValueError for a file that cannot be written
 */
export function createLogger(config: LogConfig): JsonLogger {
  const { rotation, ...others } = config;
  const options = { ...others, outputs: config.outputs.map((output) => (output === JOURNAL ? toJournal() : output)) };
  try {
    return new JsonLogger(rotation === null ? options : { ...options, rotation });
  } catch (err) {
    if (err instanceof FlagValueError) throw err;
    const { path = config.outputs.join(',') } = err as NodeJS.ErrnoException;
    throw new FlagValueError(`open sink ${JSON.stringify(path)}: open ${path}: ${causeOf(err)}`);
  }
}

function toJournal(): (line: string) => void {
  const output = journal(toStream(process.stderr));
  if (output !== null) return output;
  throw new FlagValueError(
    `--log-outputs=${JOURNAL}: there is no systemd journal here; use stderr, which systemd adds to the journal of a unit`,
  );
}

/**
 * Switches to debug, and from there back to the configured level. Keel binds it to SIGUSR2; etcd
 * has no such switch.
 */
export function toggleDebug(logger: JsonLogger, configured: LogLevel): void {
  const before = logger.level;
  logger.level = before === 'debug' ? (configured === 'debug' ? 'info' : configured) : 'debug';
  logger.log('warn', 'changed the log level', { caller: 'cli/keel/server/logging.ts', from: before, to: logger.level });
}
