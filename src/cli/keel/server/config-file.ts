import { causeOf } from '../../../base/util/files/system-error.js';
import { readText } from '../../../base/util/files/text-file.js';
import { nearest } from '../../../base/util/text/did-you-mean.js';
import type { Yaml } from '../../../tools/config/config-yaml.js';
import { currentName } from '../flags/feature-gates.js';
import { PAST_FLAGS } from '../flags/features.js';
import type { Flag, Ignored, Note, Parsed } from '../flags/flag-set.js';
import { defaults, FlagValueError, valueOrText, variable } from '../flags/flag-set.js';
import type { FlagValue } from '../flags/flag-value.js';
import type { Key } from './config-keys.js';
import { hasTlsPort, isObject, isSection, keyOf, keysOf, meantBy, sideOf } from './config-keys.js';
import { settingOf, wrongValue } from './config-value.js';

const LOADED =
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided';

const NO_SETTINGS = ['config-file', 'version'];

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
 * Reads a configuration file in YAML, which includes JSON. Keys are the flags' names. A key that does not count causes a warning, and is
 * listed as ignored.
 * @throws FlagValueError
 */
export async function readConfigFile(flags: readonly Flag[], path: string): Promise<Parsed> {
  // Imported here, since a start without a file does not need the YAML library.
  const { parseYaml, unquoted } = await import('../../../tools/config/config-yaml.js');
  const { fields, lost } = load(path, parseYaml);
  const byName = new Map(flags.map((flag) => [flag.name, flag]));
  const values = defaults(flags);
  const given = new Set<string>();
  const notes: Note[] = [{ level: 'info', msg: LOADED, fields: { path } }];
  const ignored: Ignored[] = [];
  const warn = (msg: string): void => void notes.push({ level: 'warn', msg, fields: { path } });
  const keys = keysOf(fields);
  const misfit = keys.find(({ name }) => isSection(name));
  if (misfit !== undefined) throw wrongValue(misfit.name, 'indented lines of "name: value"', misfit.value);

  /** Whether this is a TLS setting at the top of the file for a side without TLS. Such leftovers are common, since etcd reads none. */
  const isLeftover = ({ isAtTop }: Key, name: string): boolean => {
    const side = isAtTop ? sideOf(name) : null;
    return side !== null && !hasTlsPort(side, values);
  };
  const ignore = (key: Key, flag: Flag, reason: string, remedy: string): void => {
    if (key.value === null || isLeftover(key, flag.name)) return;
    let value: FlagValue;
    try {
      value = settingOf(flag, key.place, key.value, unquoted);
    } catch {
      value = key.value ? String(key.value) : '';
    }
    ignored.push({ name: flag.name, value, reason, remedy });
  };
  const take = (key: Key, flag: Flag): void => {
    const { name, place, value } = key;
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
      ignore(key, flag, err.message, 'correct its value');
    }
  };

  for (const { warning } of lost) warn(warning);
  const known = keys.filter(({ name, value }) => byName.has(name) && value !== null && !NO_SETTINGS.includes(name));
  const tlsAtTop = known.filter(({ isAtTop, name }) => isAtTop && sideOf(name) !== null);
  // The URLs and the sections are read first, because they decide what the TLS settings at the top mean.
  for (const key of known) if (!tlsAtTop.includes(key)) take(key, byName.get(key.name)!);
  const inSections = new Set(given);
  for (const key of tlsAtTop) {
    const flag = byName.get(key.name)!;
    if (isLeftover(key, key.name) && !isObject(key.value) && key.value !== '-') {
      warn(`${key.place} is ignored, as in etcd: it is outside its section, and no ${sideOf(key.name)} URL has TLS`);
    } else if (inSections.has(currentName(key.name))) {
      const reason = `${key.place} at the top of the configuration file is ignored, since its section has that setting too`;
      warn(reason);
      ignore(key, flag, reason, `give its value to ${keyOf(key.name)}`);
    } else take(key, flag);
  }
  for (const key of keys.filter(({ name }) => !byName.has(name))) {
    notes.push(unknownKey(path, key.written, byName.keys()));
    // By convention, a section whose name begins with x- only holds YAML anchors.
    const inside = isObject(key.value) && !key.name.startsWith('x-') ? keysOf(key.value) : [];
    for (const one of [key, ...inside]) {
      const place = one === key ? key.place : `${key.place}.${one.place}`;
      for (const flag of meantBy(one, flags))
        ignore(one, flag, `${place} is unknown in the configuration file`, `write it as ${keyOf(flag.name)}`);
    }
  }
  for (const { files, warning, remedy } of lost) {
    for (const key of files.filter(isObject).flatMap(keysOf)) {
      for (const flag of meantBy(key, flags)) ignore(key, flag, `${key.place} has no effect: ${warning}`, remedy);
    }
  }
  return { values, given, notes, ignored, file: path };
}

/**
 * Adds the flags and variables that were given beside the file. As in etcd, they have no effect. The warnings leave out their values,
 * since one may be a secret.
 */
export function besideFile(flags: readonly Flag[], file: Parsed, line: Parsed, env: NodeJS.ProcessEnv): Parsed {
  const path = file.file!;
  const notes = [...file.notes];
  const ignored = [...file.ignored];
  for (const flag of flags.filter(({ name }) => !NO_SETTINGS.includes(name))) {
    const { name } = flag;
    const ignore = (what: string, value: FlagValue): void => {
      const reason = `${what} is ignored beside --config-file`;
      notes.push({ level: 'warn', msg: `${reason}; put the setting into that file`, fields: { path } });
      ignored.push({ name, value, reason, remedy: `put it into ${path} as ${keyOf(name)}` });
    };
    if (line.given.has(name)) ignore(`--${name}`, line.values.get(name)!);
    for (const one of [variable('ETCD', name), variable('KEEL', name)]) {
      if (env[one]) ignore(one, valueOrText(flag, env[one]));
    }
  }
  return { ...file, notes, ignored };
}

/** Whether a wrong value causes only a warning, since etcd starts with it. A feature that Keel lacks is never ignored. */
function mayIgnore(flag: Flag, place: string, value: unknown): boolean {
  // A section or a lone dash is no spelling of a value, but a sign of lines that are out of place.
  if (isObject(value) || value === '-') return false;
  const isUnread = UNREAD_PREFIXES.test(place) || UNREAD_KEYS.has(place) || UNREAD_IN_SECTION.test(place);
  return isUnread && flag.unbuilt === undefined;
}

function unknownKey(path: string, key: string, names: Iterable<string>): Note {
  const meant = nearest(key, names).join(', ');
  const fields = { path, key, ...(meant === '' ? {} : { 'did-you-mean': meant }) };
  return { level: 'warn', msg: 'unknown key in the configuration file; it has no effect', fields };
}

function load(
  path: string,
  parseYaml: (text: string) => Yaml,
): { fields: Record<string, unknown>; lost: Yaml['lost'] } {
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
  return { fields, lost: yaml.lost };
}
