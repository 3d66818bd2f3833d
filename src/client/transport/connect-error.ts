import { adviceOnBrackets } from './endpoint.js';

/** Extracts the reason from grpc-js' text for a failed connection, without error class and time. */
const REASON =
  /^No connection established\. Last error: (?:\w*Error(?: \[\w+\])?: )?(.*?)(?: \([\d:.TZ-]+\))?\.? Resolution note: .*$/s;

/** Example: 808CC337CE7F0000:error:0A00045C:SSL routines:ssl3_read_bytes:tlsv13 alert certificate required:rec_layer_s3.c:... */
const OPENSSL = /^\w*:error:\w+:[^:]*:[^:]*:([^:]+):.*$/s;

const PLAINER: readonly (readonly [RegExp, string])[] = [
  [/^Failed to connect$/, 'it was closed before a response'],
  [/^Name resolution failed: lookup \S+ (.*)$/, 'its name has no address ($1)'],
];

/** Errors of a plain connection to a TLS port, and of a TLS connection to a plain port. */
const CUT_OFF = /^it was closed|socket hang up|ECONNRESET|Protocol error|Connection closed before/;
const NO_TLS = /before secure TLS connection|wrong version number|packet length too long|ECONNRESET/;
/** Advice for errors over TLS; the first match counts. Names options of the client and flags of keelctl. */
const OVER_TLS: readonly (readonly [RegExp, string])[] = [
  [/signed by unknown authority/, 'name the authority that signed it: tls.ca, or --cacert'],
  [/certificate required/, "name the client's certificate: tls.cert and tls.key, or --cert and --key"],
  [
    /is valid for|not valid for any|IP SANs/,
    'the endpoint must be a name or address that the certificate is for, unless tls.servername gives one',
  ],
  [/^it was closed|alert/, 'why the client was rejected is in the log of the member'],
  [NO_TLS, 'if no TLS is spoken there, the endpoint begins with http://'],
];

/**
 * Explains why an endpoint cannot be reached, with advice where the cause is known.
 * @param secure whether the connection used TLS
 */
export function connectError(details: string, endpoint: string, secure: boolean): string {
  const given = (REASON.exec(details)?.[1] ?? details).replace(OPENSSL, '$1');
  const reason = PLAINER.reduce((text, [pattern, plain]) => text.replace(pattern, plain), given);
  // With TLS the port is optional, so `[127.0.0.1:2379]` has passed for a host.
  return `no connection to ${endpoint}: ${adviceOnBrackets(endpoint) ?? reason + hint(reason, secure)}`;
}

function hint(reason: string, secure: boolean): string {
  if (!secure) return CUT_OFF.test(reason) ? '; if TLS is spoken there, the endpoint begins with https://' : '';
  const help = OVER_TLS.find(([pattern]) => pattern.test(reason));
  return help === undefined ? '' : `; ${help[1]}`;
}
