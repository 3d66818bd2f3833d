import type { Io } from '../../tools/terminal/io.js';

type Fields = Readonly<Record<string, string | number | readonly string[]>>;

/** Logs a line to stderr in etcdutl's format. */
export function log(io: Io, level: 'info' | 'warn', msg: string, fields: Fields): void {
  const time = new Date().toISOString().replace(/\.\d+Z$/, 'Z');
  const text = Object.entries(fields).map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
  io.err(`${time}\t${level}\tkeelutl\t${msg}\t{${text.join(', ')}}\n`);
}
