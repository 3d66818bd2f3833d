const NO_HANDSHAKE = 'tls: first record does not look like a TLS handshake';

/** Go's texts, which etcd's operators know, by the error codes of OpenSSL and Node. */
const WORDS: Readonly<Record<string, string>> = {
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_HTTP_REQUEST: NO_HANDSHAKE,
  ERR_SSL_WRONG_VERSION_NUMBER: NO_HANDSHAKE,
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_SSL_NO_SHARED_CIPHER: 'tls: no cipher suite supported by both client and server',
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'tls: client requested unsupported application protocols',
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: 'tls: private key does not match public key',
  ERR_OSSL_UNSUPPORTED: 'tls: failed to parse private key',
  ECONNRESET: 'EOF',
};

/** Examples: ERR_SSL_TLSV1_ALERT_UNKNOWN_CA, ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE, ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED ... */
const ALERT = /^ERR_SSL_(?:SSLV3|SSL\/TLS|TLSV1|TLSV13)_(?:ALERT_)?(.+)$/;
const ALERTS: Readonly<Record<string, string>> = {
  UNKNOWN_CA: 'unknown certificate authority',
  CERTIFICATE_UNKNOWN: 'unknown certificate',
  CERTIFICATE_EXPIRED: 'expired certificate',
  CERTIFICATE_REVOKED: 'revoked certificate',
  PROTOCOL_VERSION: 'protocol version not supported',
};

/** Example: error:04800066:PEM routines::bad end line */
const OPENSSL = /^error:[\dA-F]{8}:[^:]*:[^:]*:(.+)$/;

/** @returns Go's text for a TLS error; the original message if unknown */
export function tlsErrorText(err: { readonly code?: string | undefined; readonly message: string }): string {
  const code = err.code ?? '';
  const known = WORDS[code];
  if (known !== undefined) return known;
  const alert = ALERT.exec(code)?.[1];
  if (alert !== undefined) return `remote error: tls: ${ALERTS[alert] ?? alert.toLowerCase().replaceAll('_', ' ')}`;
  const plain = OPENSSL.exec(err.message);
  return plain === null ? err.message : `tls: ${plain[1]}`;
}
