/** Rules that the kinds of certificates.k8s.io share with the volumes of pods that name a signer. */
import { checkDnsLabel, checkDnsSubdomain, checkName, checkQualifiedName } from '../../../api/names.js';
import type { Field } from '../field.js';

export const GROUP = 'certificates.k8s.io';

const DOMAIN_BYTES_MAX = 253;
const SIGNER_BYTES_MAX = 571;

export function validateSigner(signer: Field<string>): void {
  const [domain = '', path, ...more] = signer.value.split('/');
  if (signer.value === '') return signer.required();
  if (path === undefined || more.length > 0) {
    return signer.invalid("must be a fully qualified domain and path of the form 'example.com/signer-name'");
  }
  if (domain.length > DOMAIN_BYTES_MAX) signer.tooLong(DOMAIN_BYTES_MAX);
  if (signer.value.length > SIGNER_BYTES_MAX) signer.tooLong(SIGNER_BYTES_MAX);
  if (!domain.includes('.')) signer.invalid('should be a domain with at least two segments separated by dots', domain);
  for (const label of domain.split('.')) signer.with(label).matches(checkDnsLabel);
  for (const label of path.split('.')) signer.with(label).matches(checkDnsSubdomain);
}

/** A bundle of the signer `example.com/a` has a name like `example.com:a:first`. @param signer empty for none */
export function checkBundleName(name: string, signer: string, isPrefix = false): readonly string[] {
  const prefix = signer && `${signer.replaceAll('/', ':')}:`;
  if (!signer && name.includes(':')) return ['ClusterTrustBundle without signer name must not have ":" in its name'];
  if (!name.startsWith(prefix))
    return [`ClusterTrustBundle for signerName ${signer} must be named with prefix ${prefix}`];
  return checkName('dns-subdomain', name.slice(prefix.length), isPrefix);
}

/** Shortest lifetime of a pod's certificate, in seconds. */
export const LIFETIME_MIN = 3600;

/** Longest lifetime of a pod's certificate, in seconds: a day for Kubernetes' own signers, else 91 days. */
export const lifetimeMax = (signer: string): number =>
  (/^([^/]*\.)?kubernetes\.io(\/|$)/.test(signer) ? 1 : 91) * 86_400;

const ANNOTATION_BYTES_MAX = 256 * 1024;

/** Validates what a pod tells its signer. Each key has a domain. */
export function validateUserAnnotations(annotations: Field<Record<string, string> | undefined>): void {
  for (const key of Object.keys(annotations.value ?? {})) {
    const field = annotations.with(key.toLowerCase());
    field.mandatory(checkQualifiedName);
    if (key && !key.includes('/') && checkQualifiedName(field.value).length === 0) {
      field.invalid('must be a domain-prefixed key (such as "acme.io/foo")');
    }
  }
  const texts = Object.entries(annotations.value ?? {}).flat();
  if (Buffer.byteLength(texts.join('')) > ANNOTATION_BYTES_MAX) annotations.tooLong(ANNOTATION_BYTES_MAX);
}
