import { parseUrls } from '../../base/go/url.js';
import { parseByteSize } from '../../base/util/byte-size.js';
import { nearest } from '../../base/util/did-you-mean.js';
import { own } from '../../base/util/own.js';
import { readText } from '../../base/util/text-file.js';
import type { Flag, Note, Parsed } from './flag-set.js';
import { defaults, FlagError, variable } from './flag-set.js';
import type { FlagValue } from './flag-value.js';
import { parseValue } from './flag-value.js';

const LOADED =
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided';

type Section = (key: string) => string;

/** Sections of the file, with etcd's Go type and the flag name for each of their keys. */
const SECTIONS: Readonly<Record<string, { readonly type: string; readonly flagOf: Section }>> = {
  'client-transport-security': {
    type: 'embed.securityConfig',
    flagOf: (key) => (key.startsWith('allowed-') ? `client-cert-${key}` : key),
  },
  'peer-transport-security': {
    type: 'embed.securityConfig',
    flagOf: (key) => (key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`),
  },
  'discovery-config': {
    type: 'v3discovery.DiscoveryConfig',
    flagOf: (key) => `discovery-${key === 'username' ? 'user' : key}`,
  },
  'socket-options': { type: 'transport.SocketOpts', flagOf: (key) => `socket-${key}` },
};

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

const OTHER_NAMES: Readonly<Record<string, string>> = {
  'experimental-snapshot-catch-up-entries': 'experimental-snapshot-catchup-entries',
};

/**
 * Reads a configuration file in YAML, which includes JSON. Keys are the flags' names; unknown keys only cause a
 * warning. A duration is an integer of nanoseconds.
 * @throws FlagError
 */
export async function readConfigFile(flags: readonly Flag[], path: string): Promise<Parsed> {
  const fields = await load(path);
  const byName = new Map(flags.map((flag) => [flag.name, flag]));
  const values = defaults(flags);
  const given = new Set<string>();
  const notes: Note[] = [{ level: 'info', msg: LOADED, fields: { path } }];
  const take = (key: string, name: string, value: unknown): void => {
    const flag = byName.get(name);
    if (flag === undefined) notes.push(unknownKey(path, key, byName.keys()));
    if (flag === undefined || value === null || name === 'config-file' || name === 'version') return;
    // Templates write '' for URLs and choices that they leave at the default.
    if (value === '' && (flag.kind === 'urls' || flag.choices !== undefined)) return;
    if (value === 0 && name === 'self-signed-cert-validity') return;
    values.set(name, convert(flag, key, value));
    given.add(name);
  };
  for (const [written, value] of Object.entries(fields)) {
    const key = written.toLowerCase();
    const section = own(SECTIONS, key);
    if (section === undefined) take(key, own(OTHER_NAMES, key) ?? key, value);
    else if (value !== null) {
      if (!isObject(value)) throw mismatch(key, value, section.type);
      for (const [inner, v] of key === 'discovery-config' ? leaves(value) : Object.entries(value))
        take(inner, section.flagOf(inner.toLowerCase()), v);
    }
  }
  return { values, given, notes, file: path };
}

/**
 * Warns of each flag and variable that was given beside the file. As in etcd, they have no effect. Their values are left out,
 * since one may be a secret.
 */
export function overriddenByFile(flags: readonly Flag[], line: Parsed, env: NodeJS.ProcessEnv, path: string): Note[] {
  const settings = flags.filter(({ name }) => name !== 'config-file' && name !== 'version');
  return settings.flatMap(({ name }) => {
    const variables = [variable('ETCD', name), variable('KEEL', name)].filter((one) => env[one]);
    const ignored = line.given.has(name) ? [`--${name}`, ...variables] : variables;
    return ignored.map((what): Note => {
      const msg = `${what} is ignored beside --config-file; put the setting into that file`;
      return { level: 'warn', msg, fields: { path } };
    });
  });
}

/** Lists the settings of a section that has sections of its own, such as `client` and `secure`. */
function leaves(section: Record<string, unknown>): [string, unknown][] {
  return Object.entries(section).flatMap(([key, value]) => (isObject(value) ? leaves(value) : [[key, value]]));
}

function unknownKey(path: string, key: string, names: Iterable<string>): Note {
  const meant = nearest(key, names).join(', ');
  const fields = { path, key, ...(meant === '' ? {} : { 'did-you-mean': meant }) };
  return { level: 'warn', msg: 'unknown key in the configuration file; it has no effect', fields };
}

async function load(path: string): Promise<Record<string, unknown>> {
  let text: string;
  try {
    text = readText(path);
  } catch (err) {
    const code = (err as NodeJS.ErrnoException).code;
    if (code === undefined) throw new FlagError((err as Error).message);
    const why =
      code === 'ENOENT'
        ? 'no such file or directory'
        : code === 'EACCES'
          ? 'permission denied'
          : code === 'EISDIR'
            ? 'is a directory'
            : code;
    throw new FlagError(`open ${path}: ${why}`);
  }
  const { parse } = await import('yaml');
  let fields: unknown;
  try {
    // YAML 1.1, as in etcd: `yes` and `on` are true.
    fields = parse(text, { version: '1.1', merge: true, logLevel: 'error' });
  } catch (err) {
    throw new FlagError(`error converting YAML to JSON: yaml: ${(err as Error).message.split('\n')[0]}`);
  }
  if (fields === null || fields === undefined) return {};
  if (!isObject(fields)) {
    throw new FlagError(
      `error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ${jsonType(fields)} into Go value of type embed.configYAML; write each setting as "name: value"`,
    );
  }
  return fields;
}

function convert(flag: Flag, key: string, value: unknown): FlagValue {
  if (LISTS.has(flag.name)) {
    if (!Array.isArray(value)) throw mismatch(key, value, '[]string');
    const wrong = value.find((one) => typeof one !== 'string');
    if (wrong !== undefined) throw mismatch(key, wrong, 'string');
    return value.join(',');
  }
  switch (flag.kind) {
    case 'string':
      if (typeof value !== 'string') throw mismatch(key, value, 'string');
      if (flag.choices !== undefined && !flag.choices.includes(value)) {
        const what = flag.name === 'initial-cluster-state' ? 'clusterState' : flag.name;
        throw new FlagError(`unexpected ${what} ${JSON.stringify(value)}`);
      }
      return value;
    case 'urls':
      if (typeof value !== 'string') throw mismatch(key, value, 'string');
      try {
        return parseUrls(value);
      } catch (err) {
        throw new FlagError(`unexpected error setting up ${key}: ${(err as Error).message}`);
      }
    case 'bool':
      if (typeof value !== 'boolean') throw mismatch(key, value, 'bool');
      return value;
    case 'duration':
      if (flag.takesDays && typeof value === 'string') return durationOf(flag, value);
      return integer(key, value, 'time.Duration') / 1e6;
    case 'size': {
      const bytes = parseByteSize(String(value));
      if (bytes === null) throw new FlagError(`${key} must be a size such as 256MiB, not ${JSON.stringify(value)}`);
      return bytes;
    }
    case 'int':
      return integer(key, value, flag.name === 'quota-backend-bytes' ? 'int64' : 'int');
    case 'uint':
    case 'milliseconds': {
      const number = integer(key, value, 'uint');
      if (number < 0) throw mismatch(key, value, 'uint');
      return number;
    }
  }
}

function durationOf(flag: Flag, text: string): FlagValue {
  try {
    return parseValue(flag, text);
  } catch {
    throw new FlagError(`${flag.name} must be a duration such as 36h or 7d, not ${JSON.stringify(text)}`);
  }
}

function integer(key: string, value: unknown, type: string): number {
  if (typeof value !== 'number' || !Number.isInteger(value)) throw mismatch(key, value, type);
  return value;
}

function mismatch(key: string, value: unknown, type: string): FlagError {
  const shown =
    typeof value === 'number' && type !== 'string' && !type.includes('.sec') ? `number ${value}` : jsonType(value);
  return new FlagError(
    `error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ${shown} into Go struct field configYAML.${key} of type ${type}`,
  );
}

function jsonType(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'boolean') return 'bool';
  return typeof value;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
