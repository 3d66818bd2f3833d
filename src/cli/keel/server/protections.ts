/** A member does not start without a protection that its operator has asked for, wherever the request was written. */
import { getOwn } from '../../../base/util/objects/own.js';
import { isSecureUrl } from '../../../store/embed/listen-url.js';
import { byEitherName, currentName } from '../flags/feature-gates.js';
import type { Parsed } from '../flags/flag-set.js';
import { FlagValueError } from '../flags/flag-set.js';
import type { FlagValue } from '../flags/flag-value.js';

/** Whether the value that counts gives less protection than the one that was asked for, which is never empty. */
type Lacks = (asked: FlagValue, actual: FlagValue, parsed: Parsed) => boolean;

const itemsOf = (value: FlagValue): string[] => String(value).match(/[^\s,]+/g) ?? [];

const whenOn: Lacks = (asked, actual) => asked !== false && actual === false;
const whenOff: Lacks = (asked, actual) => asked !== true && actual === true;
const anyValue: Lacks = (_, actual) => actual === '';
const sameValue: Lacks = (asked, actual) => asked !== actual;
const onlyThese: Lacks = (asked, actual) =>
  !itemsOf(asked).includes('*') && itemsOf(actual).some((item) => !itemsOf(asked).includes(item));
const tlsUrls: Lacks = (asked, actual) =>
  itemsOf(asked).some(isSecureUrl) && itemsOf(actual).some((url) => !isSecureUrl(url) && !itemsOf(asked).includes(url));

function autoTls(certFile: string): Lacks {
  return (asked, actual, parsed) => whenOn(asked, actual, parsed) && parsed.values.get(certFile) === '';
}

/** The flags that protect a member or its data. */
export const PROTECTIONS: Readonly<Record<string, Lacks>> = {
  'listen-client-urls': tlsUrls,
  'listen-client-http-urls': tlsUrls,
  'listen-metrics-urls': tlsUrls,
  'cert-file': anyValue,
  'key-file': anyValue,
  'auto-tls': autoTls('cert-file'),
  'client-cert-auth': whenOn,
  'trusted-ca-file': sameValue,
  'client-crl-file': sameValue,
  'client-cert-allowed-cn': sameValue,
  'client-cert-allowed-hostname': sameValue,

  'listen-peer-urls': tlsUrls,
  'peer-cert-file': anyValue,
  'peer-key-file': anyValue,
  'peer-auto-tls': autoTls('peer-cert-file'),
  'peer-client-cert-auth': whenOn,
  'peer-trusted-ca-file': sameValue,
  'peer-crl-file': sameValue,
  'peer-cert-allowed-cn': sameValue,
  'peer-cert-allowed-hostname': sameValue,
  'peer-skip-client-san-verification': whenOff,
  // Unless this flag is given, --stateful-set allows some of the changes.
  'allow-peer-tls-change': (asked, actual, parsed) =>
    whenOff(asked, parsed.given.has('allow-peer-tls-change') ? actual : parsed.values.get('stateful-set')!, parsed),

  'cipher-suites': sameValue,
  'tls-min-version': (asked, actual) => asked > (actual || 'TLS1.2'),

  'initial-root-password-file': sameValue,
  'auth-token': (asked, actual) => asked !== 'simple' && asked !== actual,
  'auth-token-ttl': (asked, actual) => asked !== 0 && asked < actual,
  'bcrypt-cost': (asked, actual) => asked > actual,
  'auth-recheck-watches': whenOn,
  'client-limits': sameValue,
  'audit-log-path': sameValue,

  cors: onlyThese,
  'host-whitelist': (asked, actual, parsed) => onlyThese(asked, actual || '*', parsed),
  'enable-grpc-gateway': whenOff,
  'enable-grpc-reflection': whenOff,
  'enable-pprof': whenOff,
  ui: whenOff,

  'backup-url': sameValue,
  'backup-encrypt-to': sameValue,
  'backup-s3-sse': sameValue,
  'backup-s3-sse-kms-key-id': sameValue,
};

/** @throws FlagValueError that names each ignored setting whose protection the member would lack. It has no values, which may be secrets */
export function mustHaveProtections(parsed: Parsed): void {
  const missed = parsed.ignored.filter(({ name, value }) => {
    const lacks = getOwn(PROTECTIONS, currentName(name));
    return value !== '' && lacks?.(value, byEitherName(parsed, currentName(name)), parsed);
  });
  if (missed.length === 0) return;
  const sentences = missed.map(({ reason, remedy }) => `${reason}; ${remedy}, or remove it`);
  throw new FlagValueError(`the member would lack a protection that was asked for: ${sentences.join('. ')}`);
}
