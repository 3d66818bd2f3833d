export { tlsVersions } from './cipher-suites.js';
export { PEER_PROTOCOLS, TlsDialer } from './dialer.js';
export { tlsErrorText } from './error-texts.js';
export { CertificateExpiries } from './expiry.js';
export { selfSigned } from './self-signed.js';
export { TlsServer } from './server.js';
export { TlsError, type TlsSettings, type TlsVersions, tlsDefaults } from './settings.js';
