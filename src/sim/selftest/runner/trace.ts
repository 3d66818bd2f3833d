import type { LogFields, Logger, LogLevel } from '../../../base/util/interfaces/log.js';
import { callText } from '../../report/explain.js';
import type { LoggedError, Recording } from '../../report/report.js';

/** Collects the timeline of one cluster: virtual seconds, member or client, event. */
export class Timeline {
  /** The first error of each kind from each member. */
  readonly errors = new Map<string, LoggedError>();
  readonly #nowMs: () => number;
  readonly #debug: boolean;
  readonly #events: [atMs: number, who: string, text: string][] = [];

  constructor(nowMs: () => number, debug: boolean) {
    this.#nowMs = nowMs;
    this.#debug = debug;
  }

  note(text: string, who = '--'): void {
    this.#events.push([this.#nowMs(), who, text]);
  }

  logger(fields: LogFields = {}): Logger {
    const at = (level: LogLevel) => (msg: string, more?: LogFields) => {
      if (level === 'debug' && !this.#debug) return;
      const { member, caller: _, ...own } = fields;
      const rest = { ...own, ...more };
      const text = Object.entries(rest).map(([key, value]) => `${key}=${show(value)}`);
      const line = `${level === 'info' ? '' : `${level}: `}${msg} ${text.join(' ')}`;
      this.note(line, String(member ?? ''));
      const kind = `${member} ${msg}`;
      if (level !== 'error' || this.errors.has(kind)) return;
      this.errors.set(kind, { startMs: this.#nowMs(), member: String(member), text: line });
    };
    return {
      debug: at('debug'),
      info: at('info'),
      warn: at('warn'),
      error: at('error'),
      with: (more) => this.logger({ ...fields, ...more }),
      enabled: (level) => level !== 'debug' || this.#debug,
    };
  }

  /** Returns the members' logs and the notes, merged with the members' roles and the start and end of each call. */
  lines({ calls, spans }: Recording): string[] {
    const events = [...this.#events];
    for (const { startMs, member, text } of spans) events.push([startMs, member, text]);
    for (const call of calls) {
      if (call.endMs !== call.startMs) events.push([call.startMs, call.client, callText({ ...call, answer: '' })]);
      if (call.endMs !== null) events.push([call.endMs, call.client, callText(call)]);
    }
    events.sort(([a], [b]) => a - b);
    return events.map(([atMs, who, text]) => `${(atMs / 1000).toFixed(6).padStart(12)} ${who.padEnd(3)} ${text}`);
  }
}

function show(value: unknown): string {
  if (typeof value === 'string') return value;
  return JSON.stringify(value, (_key, inner) => (typeof inner === 'bigint' ? inner.toString(16) : inner));
}
