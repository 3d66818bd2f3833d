import { causeOf } from '../../../base/util/files/system-error.js';
import { readText } from '../../../base/util/files/text-file.js';
import { getOwn } from '../../../base/util/objects/own.js';
import { nearest } from '../../../base/util/text/did-you-mean.js';
import type { Yaml } from '../../../tools/config/config-yaml.js';
import { PAST_FLAGS } from '../flags/features.js';
import type { Flag, Note, Parsed } from '../flags/flag-set.js';
import { defaults, FlagValueError, variable } from '../flags/flag-set.js';
import { settingOf, wrongValue } from './config-value.js';

const LOADED =
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided';

type Section = (key: string) => string;

/** Sections of the file, with the flag name for each of their keys. */
const SECTIONS: Readonly<Record<string, Section>> = {
  'client-transport-security': (key) => (key.startsWith('allowed-') ? `client-cert-${key}` : key),
  'peer-transport-security': (key) => (key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`),
  'discovery-config': (key) => `discovery-${key === 'username' ? 'user' : key}`,
  'socket-options': (key) => `socket-${key}`,
};

const OTHER_NAMES: Readonly<Record<string, string>> = {
  'experimental-snapshot-catch-up-entries': 'experimental-snapshot-catchup-entries',
};

/** etcd 3.7 has these settings only in a section, only as flags, or no longer. At the top of its file they may have any value. */
const UNREAD_PREFIXES = /^(?:experimental|proxy|raft|socket|peer|discovery(?!-srv))-[^.]+$/;
const UNREAD_KEYS = new Set([
  'auto-tls',
  'cert-file',
  'client-cert-allowed-hostname',
  'client-cert-auth',
  'client-cert-file',
  'client-crl-file',
  'client-key-file',
  'enable-v2',
  'key-file',
  'trusted-ca-file',
  'v2-deprecation',
  ...PAST_FLAGS.map(({ name }) => name),
]);
/** In a section, etcd knows the flag --peer-cert-allowed-cn only as `allowed-cn`, and has no key for a revocation list. */
const UNREAD_IN_SECTION = /-transport-security\.(?:client-)?(?:cert-allowed-|crl-file)/;

/**
 * Reads a configuration file in YAML, which includes JSON. Keys are the flags' names; unknown keys only cause a
 * warning.
 * @throws FlagValueError
 */
export async function readConfigFile(flags: readonly Flag[], path: string): Promise<Parsed> {
  // Imported here, since a start without a file does not need the YAML library.
  const { parseYaml, unquoted } = await import('../../../tools/config/config-yaml.js');
  const { fields, warnings } = load(path, parseYaml);
  const byName = new Map(flags.map((flag) => [flag.name, flag]));
  const values = defaults(flags);
  const given = new Set<string>();
  const notes: Note[] = [{ level: 'info', msg: LOADED, fields: { path } }];
  const warn = (msg: string): void => void notes.push({ level: 'warn', msg, fields: { path } });
  for (const warning of warnings) warn(warning);
  const take = (key: string, name: string, value: unknown, place = key): void => {
    const flag = byName.get(name);
    if (flag === undefined) notes.push(unknownKey(path, key, byName.keys()));
    if (flag === undefined || value === null || name === 'config-file' || name === 'version') return;
    // Templates write '' for URLs and choices that they leave at the default.
    if (value === '' && (flag.kind === 'urls' || flag.choices !== undefined)) return;
    try {
      const setting = settingOf(flag, place, value, unquoted);
      if (setting === 0 && name === 'self-signed-cert-validity') return;
      values.set(name, setting);
      given.add(name);
    } catch (err) {
      if (!(err instanceof FlagValueError) || !mayIgnore(flag, place, value)) throw err;
      warn(`${err.message}; it is ignored, as in etcd`);
    }
  };
  for (const [written, value] of Object.entries(fields)) {
    const key = written.toLowerCase();
    const section = getOwn(SECTIONS, key);
    if (section === undefined) take(key, getOwn(OTHER_NAMES, key) ?? key, value);
    else if (value !== null) {
      if (!isObject(value)) throw wrongValue(key, 'indented lines of "name: value"', value);
      for (const [inner, v] of key === 'discovery-config' ? leaves(value) : Object.entries(value))
        take(inner, section(inner.toLowerCase()), v, `${key}.${inner}`);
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

/** Whether a wrong value causes only a warning, since etcd starts with it. A feature that Keel lacks is never ignored. */
function mayIgnore(flag: Flag, place: string, value: unknown): boolean {
  // A section or a lone dash is no spelling of a value, but a sign of lines that are out of place.
  if (isObject(value) || value === '-') return false;
  const isUnread = UNREAD_PREFIXES.test(place) || UNREAD_KEYS.has(place) || UNREAD_IN_SECTION.test(place);
  return isUnread && flag.unbuilt === undefined;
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

function load(
  path: string,
  parseYaml: (text: string) => Yaml,
): { fields: Record<string, unknown>; warnings: readonly string[] } {
  let text: string;
  try {
    text = readText(path);
  } catch (err) {
    const code = (err as NodeJS.ErrnoException).code;
    if (code === undefined) throw new FlagValueError((err as Error).message);
    throw new FlagValueError(`open ${path}: ${causeOf(err)}`);
  }
  let yaml: Yaml;
  try {
    yaml = parseYaml(text);
  } catch (err) {
    throw new FlagValueError(`error converting YAML to JSON: yaml: ${(err as Error).message.split('\n')[0]}`);
  }
  const fields = yaml.value ?? {};
  if (!isObject(fields)) {
    throw new FlagValueError(
      `${path} takes lines of "name: value", not ${Array.isArray(fields) ? 'a list' : 'a single value'}`,
    );
  }
  return { fields, warnings: yaml.warnings };
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
