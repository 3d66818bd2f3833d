/** Reads the value of one key of the configuration file. It takes what etcd takes, and also units and needless quotes. */
import { parseDurationMs } from '../../../base/go/duration.js';
import { parseUrls } from '../../../base/go/url.js';
import { parseByteSize } from '../../../base/util/text/byte-size.js';
import { FlagValueError } from '../flags/flag-set.js';
import type { Flag, FlagValue } from '../flags/flag-value.js';
import { parseValue } from '../flags/flag-value.js';

/** Settings that are lists in the file and comma-separated as flags. */
const LISTS = new Set([
  'log-outputs',
  'cipher-suites',
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'client-cert-allowed-cn',
  'client-cert-allowed-hostname',
  'discovery-endpoints',
]);

interface Form {
  /** Completes the sentence "The key takes ...". */
  readonly takes: string;
  /** @returns null for a value of another form */
  read(value: unknown): FlagValue | null;
}

/**
 * @param key as the file has it, with its section
 * @param unquoted gives the value that a word has without quotes
 * @throws FlagValueError
 */
export function settingOf(flag: Flag, key: string, value: unknown, unquoted: (word: string) => unknown): FlagValue {
  const form = formOf(flag, key);
  // Templates often put numbers and booleans in quotes.
  const bare = isText(value) && /^[+-]?\w(?:[\w.+-]|:\d)*$/.test(value) ? unquoted(value) : value;
  const setting = form.read(value) ?? form.read(bare);
  if (setting !== null) return setting;
  // YAML reads the value of `proxy: off` as false.
  const isOff = bare === false || bare === 0 || bare === '';
  if (flag.unbuilt !== undefined && isOff) return parseValue(flag, flag.initial);
  if (flag.name.endsWith('password')) throw new FlagValueError(`${key} takes ${form.takes}`);
  throw wrongValue(key, form.takes, value);
}

export function wrongValue(key: string, takes: string, value: unknown): FlagValueError {
  return new FlagValueError(`${key} takes ${takes}, not ${described(value)}`);
}

function described(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (Array.isArray(value)) return value.every(isText) ? 'a list' : 'a list with other things than text';
  return typeof value === 'object' ? 'a section' : String(value);
}

function formOf(flag: Flag, key: string): Form {
  if (LISTS.has(flag.name)) return LIST;
  if (flag.choices !== undefined) return choice(flag.choices);
  if (flag.name === 'auth-token-ttl') return wholeTime('seconds', 1000, '5m');
  switch (flag.kind) {
    case 'string':
      return { takes: 'text, which may need quotes', read: (value) => (isText(value) ? value : null) };
    case 'bool':
      return { takes: 'true or false', read: (value) => (typeof value === 'boolean' ? value : null) };
    case 'urls':
      return urls(key);
    case 'duration':
      return duration(flag);
    case 'milliseconds':
      return wholeTime('milliseconds', 1, '500ms');
    case 'size':
      return { takes: 'a size such as 256MiB', read: (value) => parseByteSize(String(value)) };
    case 'int':
    case 'uint':
      return flag.name.endsWith('-bytes') ? withSizes(whole(flag.kind)) : whole(flag.kind);
  }
}

const LIST: Form = {
  takes: 'a list such as [one, two]',
  // An item without a value is empty text, as in etcd.
  read: (value) => (Array.isArray(value) && value.every((item) => isText(item ?? '')) ? value.join(',') : null),
};

function choice(choices: readonly string[]): Form {
  return {
    takes: choices
      .filter(Boolean)
      .map((one) => JSON.stringify(one))
      .join(' or '),
    read: (value) => (isText(value) && choices.includes(value) ? value : null),
  };
}

function urls(key: string): Form {
  return {
    takes: 'URLs such as http://127.0.0.1:2379, on one line with commas between them',
    read(value) {
      try {
        return isText(value) ? parseUrls(value) : null;
      } catch (err) {
        throw new FlagValueError(`unexpected error setting up ${key}: ${(err as Error).message}`);
      }
    },
  };
}

function duration(flag: Flag): Form {
  return {
    takes: `a duration such as ${flag.takesDays ? '36h or 7d' : '500ms or 5m'}, or a whole number of nanoseconds`,
    read(value) {
      if (isWhole(value)) return value / 1e6;
      try {
        return isText(value) ? parseValue(flag, value) : null;
      } catch {
        return null;
      }
    },
  };
}

/** A setting that etcd counts in a fixed unit. */
function wholeTime(unit: string, unitMs: number, example: string): Form {
  return {
    takes: `a whole number of ${unit}, or a duration such as ${example}`,
    read(value) {
      if (!isText(value)) return whole('uint').read(value);
      const ms = parseDurationMs(value);
      return typeof ms === 'number' ? whole('uint').read(ms / unitMs) : null;
    },
  };
}

function whole(kind: 'int' | 'uint'): Form {
  return {
    takes: kind === 'int' ? 'a whole number' : 'a whole number from 0 on',
    read: (value) => (isWhole(value) && (kind === 'int' || value >= 0) ? value : null),
  };
}

function withSizes(bytes: Form): Form {
  return {
    takes: 'a size such as 512KiB or 8GiB, or a whole number of bytes',
    read: (value) => bytes.read(isText(value) ? parseByteSize(value) : value),
  };
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isWhole(value: unknown): value is number {
  return Number.isInteger(value);
}
