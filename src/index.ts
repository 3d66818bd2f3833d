/**
 * Keel as a library: a member of an etcd v3 cluster inside this process.
 *
 *   const keel = await startMember({ config: { dataDir: './data' }, listenClientUrls: ['http://localhost:0'] });
 *   await keel.ready;
 *   // any etcd client, at keel.clientUrls
 *   await keel.stop();
 *
 * The client for TypeScript is `keel/client`.
 */
export { JsonLogger, type JsonLoggerOptions } from './base/env/logs/json-logger.js';
export type { Rotation } from './base/env/logs/rotating-file.js';
export { TlsError, tlsVersions } from './base/env/tls/index.js';
export { type LogFields, type Logger, type LogLevel, nullLogger } from './base/util/interfaces/log.js';
export { ListenError } from './store/embed/listen-url.js';
export type { TlsOptions } from './store/embed/listeners.js';
export { type RunningMember, startMember } from './store/embed/start-member.js';
export { type MemberConfig, memberDefaults, type StartOptions } from './store/embed/start-options.js';
export { ConfigError } from './store/server/index.js';
