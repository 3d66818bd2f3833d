/** Reads the file of --encryption-provider-config. Source: apiserver.config.k8s.io/v1 EncryptionConfiguration. */
import { parse } from 'yaml';
import { isBase64 } from '../../../base/util/bytes/base64.js';
import type { EncryptionOf, Provider } from './encryption.js';
import { aesProvider, Encryption, IDENTITY } from './encryption.js';

const API_VERSION = 'apiserver.config.k8s.io/v1';
const KIND = 'EncryptionConfiguration';

/** @throws Error that names the field, and never a secret */
export function parseEncryptionConfig(text: string): EncryptionOf {
  const config = fieldsOf(documentOf(text), 'the file', ['apiVersion', 'kind', 'resources']);
  // kube-apiserver also takes the name that older guides and installers write.
  const isOlder = config.apiVersion === 'v1' && config.kind === 'EncryptionConfig';
  if (!isOlder && (config.apiVersion !== API_VERSION || config.kind !== KIND))
    throw new Error(`the file is no ${KIND} of ${API_VERSION}`);
  /** By `plural.group`, where the plural or both may be `*`. */
  const providers = new Map<string, Provider[]>();
  for (const [entry, at] of itemsOf(config.resources, 'resources')) {
    const fields = fieldsOf(entry, at, ['resources', 'providers']);
    const own = itemsOf(fields.providers, `${at}.providers`).flatMap(([provider, path]) => providersOf(provider, path));
    for (const [resource, path] of itemsOf(fields.resources, `${at}.resources`)) {
      const [plural, group] = resourceOf(resource, path);
      const mask = [`*.${group}`, '*.*'].find((wildcard) => providers.has(wildcard));
      if (mask !== undefined) throw new Error(`${path}: "${resource}" is masked by the earlier "${mask}"`);
      providers.set(`${plural}.${group}`, [...(providers.get(`${plural}.${group}`) ?? []), ...own]);
    }
  }
  return (served, plural) => {
    // Events of both groups are the same stored objects.
    const group = served === 'events.k8s.io' ? '' : served;
    const found = providers.get(`${plural}.${group}`) ?? providers.get(`*.${group}`) ?? providers.get('*.*');
    return found === undefined ? Encryption.NONE : new Encryption(found);
  };
}

function documentOf(text: string): unknown {
  try {
    return parse(text, { logLevel: 'error' });
  } catch (err) {
    // The parser's message quotes the line, which may hold a key.
    const line = (err as { linePos?: { line: number }[] }).linePos?.[0]?.line;
    throw new Error(`the file is neither YAML nor JSON${line === undefined ? '' : `: see line ${line}`}`);
  }
}

function resourceOf(text: unknown, at: string): [plural: string, group: string] {
  const [, plural, group = ''] =
    (typeof text === 'string' && /^(\*(?=\.)|[a-z0-9-]+)(?:\.([a-z0-9.-]*|\*))?$/.exec(text)) || [];
  if (plural === undefined || (group === '*' && plural !== '*')) {
    throw new Error(`${at}: write a resource in lower case, as secrets, deployments.apps, *.apps, *. or *.*`);
  }
  if (group === 'events.k8s.io') throw new Error(`${at}: events are stored in the core group; write events`);
  return [plural, group];
}

function providersOf(value: unknown, at: string): Provider[] {
  const [first, second] = Object.entries(fieldsOf(value, at, ['identity', 'aesgcm', 'aescbc', 'secretbox', 'kms']));
  if (first === undefined || second !== undefined)
    throw new Error(`${at}: each item of the list needs exactly one provider`);
  const [provider, settings] = first;
  if (provider === 'identity') return [IDENTITY];
  if (provider !== 'aesgcm' && provider !== 'aescbc') {
    throw new Error(`${at}: ${provider} is not supported; there are aesgcm, aescbc and identity`);
  }
  return itemsOf(fieldsOf(settings, `${at}.${provider}`, ['keys']).keys, `${at}.${provider}.keys`).map(
    ([key, path]) => {
      const { name, secret } = fieldsOf(key, path, ['name', 'secret']);
      if (typeof name !== 'string' || name === '') throw new Error(`${path}.name: a text is required`);
      const base64 = typeof secret === 'string' ? secret.replace(/[\r\n]/g, '') : '';
      const bytes = Buffer.from(isBase64(base64) ? base64 : '', 'base64');
      if (![16, 24, 32].includes(bytes.length))
        throw new Error(`${path}.secret: 16, 24 or 32 bytes in base64 are required`);
      return aesProvider(provider, name, bytes);
    },
  );
}

function fieldsOf(value: unknown, at: string, known: readonly string[]): Record<string, unknown> {
  const isMap = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (isMap && Object.keys(value).every((name) => known.includes(name))) return value as Record<string, unknown>;
  throw new Error(`${at}: a map with no other fields than ${known.join(', ')} is required`);
}

function itemsOf(value: unknown, at: string): [item: unknown, path: string][] {
  if (!Array.isArray(value) || value.length === 0) throw new Error(`${at}: a list with at least one item is required`);
  return value.map((item, i) => [item, `${at}[${i}]`]);
}
