import { parseDurationMs } from '../../../base/go/duration.js';
import { parseBool } from '../../../base/go/strconv.js';
import { parseUrls } from '../../../base/go/url.js';
import { parseByteSize } from '../../../base/util/text/byte-size.js';

/** Type of a flag's value. Durations are Go's (`1h30m`, `500ms`); `milliseconds` are plain integers. */
export type FlagKind = 'string' | 'bool' | 'int' | 'uint' | 'milliseconds' | 'duration' | 'size' | 'urls';

export interface Flag {
  readonly name: string;
  readonly kind: FlagKind;
  /** Default, as --help shows it and as text to parse. */
  readonly initial: string;
  readonly help: string;
  readonly group: string;
  /** Default in --help, if it differs from `initial`. */
  readonly shown?: string;
  /** Allowed values, if they are few. */
  readonly choices?: readonly string[];
  /** The values of a flag that is given twice are joined by a comma. Otherwise the last one counts. */
  readonly repeats?: boolean;
  /** The duration may begin with days, as in `7d` or `1d12h`, and may be text in a configuration file. */
  readonly takesDays?: boolean;
  /** Field of the member's configuration that takes the value as it is. */
  readonly config?: string;
  /** Option of startMember that takes the value as it is. */
  readonly option?: string;
  /** Reason why the flag is accepted without effect. */
  readonly inert?: string;
  /** Reason why any other value than the default is refused. */
  readonly unbuilt?: string;
}

export type FlagValue = string | boolean | number | readonly string[];

/** @throws Error with the message of Go's flag package */
export function parseValue(flag: Flag, text: string): FlagValue {
  if (flag.choices !== undefined && !flag.choices.includes(text)) throw new Error(`invalid value "${text}"`);
  switch (flag.kind) {
    case 'string':
      return text;
    case 'bool': {
      const value = parseBool(text);
      if (typeof value === 'string') throw new Error('parse error');
      return value;
    }
    case 'int':
      return parseInteger(text, /^[+-]?/);
    case 'uint':
    case 'milliseconds':
      return parseInteger(text, /^/);
    case 'duration': {
      const ms = parseDurationMs(
        flag.takesDays ? text.replace(/^(\d+(?:\.\d+)?)d/, (_, days) => `${24 * days}h`) : text,
      );
      if (typeof ms === 'string') throw new Error('parse error');
      return ms;
    }
    case 'size': {
      const bytes = parseByteSize(text);
      if (bytes === null) throw new Error('parse error');
      return bytes;
    }
    case 'urls':
      return parseUrls(text);
  }
}

/** Parses an integer in any of Go's notations. Values above 2^53 become 2^53 - 1; no limit is that high. */
function parseInteger(text: string, sign: RegExp): number {
  const digits = text.replace(sign, '');
  if (!/^(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/.test(digits)) throw new Error('parse error');
  const value = BigInt(digits.replace(/^0(?=[0-7]+$)/, '0o'));
  if (value >= 1n << 64n) throw new Error('value out of range');
  const max = BigInt(Number.MAX_SAFE_INTEGER);
  const number = value > max ? Number.MAX_SAFE_INTEGER : Number(value);
  return text.startsWith('-') ? -number : number;
}
