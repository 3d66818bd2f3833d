/** Chooses the certificate of a host: from the Secret of an Ingress, else a generated one. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { SecureContext } from 'node:tls';
import { createSecureContext } from 'node:tls';
import type { KeyAndCertificate } from '../../../../base/pki/certificate.js';
import type { Ingress, Secret } from '../../../api/api-types.js';
import type { Informer } from '../../../kit/index.js';
import { wildcardOf } from './route-table.js';

/** Secrets that an Ingress refers to, `namespace/name`. */
export function secretsOf({ metadata, spec }: Ingress): string[] {
  return (spec.tls ?? []).flatMap(({ secretName }) => (secretName ? [`${metadata.namespace}/${secretName}`] : []));
}

/** Limit of generated certificates. Beyond it the oldest is dropped, and generated again when needed. */
const OWN_MAX = 256;

export class Certificates {
  readonly #secrets: Informer<Secret>;
  readonly #make: (host: string) => KeyAndCertificate;
  /** Secrets by host, as `namespace/name`. If Ingresses disagree, the older one's comes first. */
  #byHost = new Map<string, string[]>();
  /** Parsed certificates by the Secret's object, which a change replaces. */
  readonly #read = new WeakMap<Secret, SecureContext | string>();
  readonly #own = new Map<string, SecureContext>();

  constructor(secrets: Informer<Secret>, make: (host: string) => KeyAndCertificate) {
    this.#secrets = secrets;
    this.#make = make;
  }

  /** @param ingresses of our class, oldest first */
  update(ingresses: readonly Ingress[]): void {
    const byHost = new Map<string, string[]>();
    for (const { metadata, spec } of ingresses) {
      for (const { hosts = [], secretName } of spec.tls ?? []) {
        if (!secretName) continue;
        const key = `${metadata.namespace}/${secretName}`;
        // Without hosts of its own, the certificate is for all hosts of the rules.
        const named = hosts.length > 0 ? hosts : (spec.rules ?? []).map((rule) => rule.host ?? '');
        for (const host of named) byHost.set(host.toLowerCase(), [...(byHost.get(host.toLowerCase()) ?? []), key]);
      }
    }
    this.#byHost = byHost;
  }

  /** @param host as the client names it; '' if it does not @param known whether a rule is for the host */
  contextFor(host: string, known: boolean): SecureContext {
    for (const name of [host, wildcardOf(host), '']) {
      for (const key of this.#byHost.get(name) ?? []) {
        const context = this.#open(key);
        if (typeof context !== 'string') return context;
      }
    }
    // Unknown hosts share one certificate, so that clients cannot make us generate any number of them.
    return this.#ownFor(known ? host : 'localhost');
  }

  /** @param key `namespace/name` @returns the problem of the Secret; undefined if it is usable */
  problemOf(key: string): string | undefined {
    const context = this.#open(key);
    return typeof context === 'string' ? context : undefined;
  }

  #open(key: string): SecureContext | string {
    const [namespace = '', name = ''] = key.split('/');
    const secret = this.#secrets.get(namespace, name);
    if (secret === undefined) return `Secret "${key}" not found`;
    let read = this.#read.get(secret);
    if (read === undefined) {
      read = readSecret(key, secret);
      this.#read.set(secret, read);
    }
    return read;
  }

  #ownFor(host: string): SecureContext {
    let context = this.#own.get(host);
    if (context === undefined) {
      context = createSecureContext(this.#make(host));
      this.#own.set(host, context);
      if (this.#own.size > OWN_MAX) this.#own.delete(this.#own.keys().next().value as string);
    }
    return context;
  }
}

function readSecret(key: string, { data }: Secret): SecureContext | string {
  const pem = (name: string): string => Buffer.from(data?.[name] ?? '', 'base64').toString();
  try {
    const [cert, secret] = [pem('tls.crt'), pem('tls.key')];
    // createSecureContext accepts a key of another certificate, and then every handshake fails.
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(secret))) {
      return `Secret "${key}": tls.key is not the key of tls.crt`;
    }
    return createSecureContext({ cert, key: secret });
  } catch (err) {
    return `Secret "${key}" has no usable tls.crt and tls.key: ${(err as Error).message}`;
  }
}
