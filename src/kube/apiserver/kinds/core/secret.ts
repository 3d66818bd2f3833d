import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { Secret } from '../../../api/api-types.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { checkConfigKey } from '../field-rules.js';
import { DATA_BYTES_MAX, validateFrozen } from './config-map.js';

const ACCOUNT_ANNOTATION = 'kubernetes.io/service-account.name';

function validateJson(data: Field<string | undefined>): void {
  if (data.value === undefined) return data.required();
  let parsed: unknown;
  try {
    parsed = JSON.parse(Buffer.from(data.value, 'base64').toString('utf8'));
  } catch {
    // The parser's message would quote the secret.
  }
  if (typeof parsed !== 'object' || Array.isArray(parsed))
    data.invalid('must be a JSON object', '<secret contents redacted>');
}

/** Warns of a certificate and key that no server could use. */
function warnOfPair({ type, data }: Secret): string[] {
  if (type !== 'kubernetes.io/tls') return [];
  const [certificate, key] = [data?.['tls.crt'], data?.['tls.key']].map((text = '') => Buffer.from(text, 'base64'));
  if (!certificate!.includes('-----BEGIN ')) return ['tls: failed to find any PEM data in certificate input'];
  if (!key!.includes('-----BEGIN ')) return ['tls: failed to find any PEM data in key input'];
  try {
    const isPair = new X509Certificate(certificate!).checkPrivateKey(createPrivateKey(key!));
    return isPair ? [] : ['tls: private key does not match public key'];
  } catch {
    return ['tls: failed to parse the certificate or the private key'];
  }
}

function validateType(secret: Field<Secret>): void {
  const data = secret.at('data');
  const needs = (...keys: string[]) => {
    for (const key of keys) if (data.value?.[key] === undefined) data.entry(key).required();
  };
  switch (secret.value.type) {
    case 'kubernetes.io/service-account-token':
      return secret.at('metadata').at('annotations').entry(ACCOUNT_ANNOTATION).mandatory();
    case 'kubernetes.io/dockercfg':
      return validateJson(data.entry('.dockercfg'));
    case 'kubernetes.io/dockerconfigjson':
      return validateJson(data.entry('.dockerconfigjson'));
    case 'kubernetes.io/basic-auth':
      // Either is enough.
      if (data.value?.username === undefined && data.value?.password === undefined) needs('username', 'password');
      return;
    case 'kubernetes.io/ssh-auth':
      return data.entry('ssh-privatekey').mandatory();
    case 'kubernetes.io/tls':
      return needs('tls.crt', 'tls.key');
  }
}

export const secretKind = defineKind<Secret>({
  kind: 'Secret',
  setDefaults(object) {
    // stringData is write-only: it overwrites keys of data.
    for (const [key, value] of Object.entries(object.stringData ?? {})) {
      (object.data ??= {})[key] = Buffer.from(value, 'utf8').toString('base64');
    }
    delete object.stringData;
  },
  validate(object) {
    let bytes = 0;
    for (const [key, value] of object.at('data').entries()) {
      value.with(key).matches(checkConfigKey);
      bytes += Buffer.byteLength(value.value, 'base64');
    }
    if (bytes > DATA_BYTES_MAX) object.at('data').tooLong(DATA_BYTES_MAX);
    validateType(object);
  },
  validateUpdate(object, old) {
    object.at('type').unchanged(old.type);
    validateFrozen(object, old, ['data']);
  },
  warnings: warnOfPair,
  fieldSelectors: { type: ({ type }) => type ?? '' },
  columns: [
    NAME,
    text('Type', 'What its keys mean.', ({ type }) => type ?? ''),
    text('Data', 'How many entries it has.', ({ data = {} }) => String(Object.keys(data).length)),
    AGE,
  ],
});
