/** Refuses TLS settings that would protect no port. etcd starts with them, and serves everybody. */
import { DEFAULT_CLIENT_URL } from '../server/config.js';
import { ConfigError } from '../server/index.js';
import { isSecureUrl } from './listen-url.js';
import type { TlsOptions } from './listeners.js';
import type { StartOptions } from './start-options.js';
import { moved } from './start-options.js';

/** The flags of some options. */
type Flags = Partial<Record<keyof TlsOptions, string>>;

const CLIENT_CHECKS: Flags = {
  clientCertAuth: '--client-cert-auth',
  crlFile: '--client-crl-file',
  allowedCns: '--client-cert-allowed-cn',
  allowedHostnames: '--client-cert-allowed-hostname',
};

const PEER_CHECKS: Flags = {
  clientCertAuth: '--peer-client-cert-auth',
  crlFile: '--peer-crl-file',
  allowedCns: '--peer-cert-allowed-cn',
  allowedHostnames: '--peer-cert-allowed-hostname',
};

/**
 * A port without TLS may be open beside one with TLS, since that is how clients move over.
 * @throws ConfigError
 */
export function checkTlsIsUsed(options: StartOptions): void {
  const { clientTls = {}, peerTls = {}, listenClientHttpUrls = [], listenMetricsUrls = [] } = options;
  const apiUrls = [...(options.listenClientUrls ?? [DEFAULT_CLIENT_URL]), ...listenClientHttpUrls];
  const noClientTls = 'no client URL has TLS; use https in --listen-client-urls';
  if (lacksTls(apiUrls)) refuse(clientTls, { clientCertAuth: '--client-cert-auth' }, noClientTls);
  // The other settings may be meant for the metrics alone.
  if (lacksTls([...apiUrls, ...listenMetricsUrls])) {
    const flags = {
      trustedCaFile: '--trusted-ca-file',
      ...CLIENT_CHECKS,
      certFile: '--cert-file',
      auto: '--auto-tls',
    };
    refuse(clientTls, flags, noClientTls);
  }
  // A certificate and a CA stay allowed, because the member needs them to reach the peers that have moved to TLS before it.
  if (lacksTls(options.listenPeerUrls ?? moved.listenPeerUrls))
    refuse(peerTls, PEER_CHECKS, 'no peer URL has TLS; use https in --listen-peer-urls');
  // With --client-cert-auth, etcd falls back on the system's CAs, which issue certificates to anybody.
  if (!clientTls.trustedCaFile)
    refuse(clientTls, CLIENT_CHECKS, "no CA is named for the clients' certificates; add --trusted-ca-file");
  if (!peerTls.trustedCaFile)
    refuse(peerTls, PEER_CHECKS, "no CA is named for the peers' certificates; add --peer-trusted-ca-file");
}

function lacksTls(urls: readonly string[]): boolean {
  return urls.length > 0 && !urls.some(isSecureUrl);
}

function refuse(tls: TlsOptions, flags: Flags, reason: string): void {
  const isSet = (value: unknown): boolean => (Array.isArray(value) ? value.length > 0 : Boolean(value));
  const set = Object.entries(flags).flatMap(([option, flag]) => (isSet(tls[option as keyof TlsOptions]) ? flag : []));
  if (set.length === 0) return;
  const them = set.length === 1 ? 'that setting' : 'those settings';
  throw new ConfigError(`${set.join(', ')} would protect nothing, since ${reason}, or remove ${them}`);
}
