import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { SecureContextOptions } from 'node:tls';
import { createSecureContext } from 'node:tls';
import { causeOf } from '../../util/files/system-error.js';
import { utf8Of } from '../../util/files/text-file.js';
import { tlsErrorText } from './error-texts.js';
import { TlsError } from './settings.js';

/** Returns the content of a file, or throws as `readFileSync` does. */
export type FileSource = (path: string) => Buffer;

/** @throws TlsError with Go's text */
export function read(path: string, source: FileSource = readFileSync): Buffer {
  try {
    return Buffer.from(utf8Of(source(path)));
  } catch (err) {
    const call = (err as NodeJS.ErrnoException).code === 'EISDIR' ? 'read' : 'open';
    throw new TlsError(`${call} ${path}: ${causeOf(err)}`, { cause: err });
  }
}

const CERTIFICATE = /^-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/m;
const CERTIFICATES = /^-----BEGIN ([A-Z\d ]*CERTIFICATE)-----[^-]*(?:-----END \1-----)?/gm;
const KEY = /^-----BEGIN (?:[A-Z]+ )?PRIVATE KEY-----/m;
const NO_CERTIFICATE = 'tls: failed to find any PEM data in certificate input';

/**
 * Reads a certificate and its key, which must match.
 * @param certFile '' for none
 * @throws TlsError with Go's text and the file's name
 */
export function readPair(certFile: string, keyFile: string, source?: FileSource): { cert?: Buffer; key?: Buffer } {
  if (certFile === '') return {};
  const pair = { cert: read(certFile, source), key: read(keyFile, source) };
  const [certText, keyText] = [String(pair.cert), String(pair.key)];
  if (!CERTIFICATE.test(certText)) {
    throw wrong(
      certFile,
      KEY.test(certText)
        ? 'tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched'
        : NO_CERTIFICATE,
    );
  }
  if (!KEY.test(keyText)) {
    throw wrong(
      keyFile,
      CERTIFICATE.test(keyText)
        ? 'tls: found a certificate rather than a key in the PEM for the private key'
        : 'tls: failed to find any PEM data in key input',
    );
  }
  mustLoad(certFile, { cert: pair.cert });
  if (/ENCRYPTED/.test(keyText)) {
    throw wrong(keyFile, 'tls: the private key is encrypted; `openssl pkey` writes it without a passphrase');
  }
  mustLoad(keyFile, { key: pair.key });
  mustLoad(`${certFile}, ${keyFile}`, pair);
  return pair;
}

function mustLoad(file: string, options: SecureContextOptions): void {
  try {
    createSecureContext(options);
  } catch (err) {
    throw wrong(file, tlsErrorText(err as Error), err);
  }
}

/**
 * Reads authorities and checks that each is a certificate, as OpenSSL would silently skip invalid ones.
 * @param path '' for none
 * @throws TlsError with Go's text and the file's name
 */
export function readAuthorities(path: string, source?: FileSource): { ca?: Buffer } {
  if (path === '') return {};
  const ca = read(path, source);
  const certificates = String(ca).match(CERTIFICATES);
  if (certificates === null) throw wrong(path, NO_CERTIFICATE);
  for (const certificate of certificates) {
    try {
      void new X509Certificate(certificate);
    } catch (err) {
      throw wrong(path, tlsErrorText(err as Error), err);
    }
  }
  return { ca };
}

function wrong(file: string, text: string, cause?: unknown): TlsError {
  return new TlsError(`${text} (${file})`, cause === undefined ? undefined : { cause });
}
