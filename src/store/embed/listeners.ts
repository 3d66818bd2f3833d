import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RealEnv } from '../../base/env/real-env.js';
import type { CertificateExpiries, TlsSettings } from '../../base/env/tls/index.js';
import { PEER_PROTOCOLS, selfSigned, TlsDialer, TlsError, TlsServer, tlsDefaults } from '../../base/env/tls/index.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { canonicalUrl, hostOfUrl, isEveryAddress } from '../../base/util/net/addresses.js';
import { ClientPort } from '../gateway/index.js';
import type { ListenTarget } from './listen-url.js';
import { bindAddress, ListenError, parseListenUrl } from './listen-url.js';

/** TLS settings for clients or for peers. The paths name PEM files. A changed file is used from the next handshake on. */
export type TlsOptions = Partial<Omit<TlsSettings, 'selfSigned'>> & {
  /** Creates a certificate if none is given, and keeps it in the data folder (--auto-tls, --peer-auto-tls). */
  readonly auto?: boolean;
  /** Years for which such a certificate is valid; --self-signed-cert-validity. Default 1. */
  readonly autoYears?: number;
};

/** Protocols of a client port. `metrics` is HTTP without the API. */
export type PortProtocols = 'all' | 'grpc' | 'http' | 'metrics';

export interface OpenPort {
  readonly serves: PortProtocols;
  readonly secure: boolean;
  /** URL with the port that was bound. */
  readonly url: string;
  readonly port: ClientPort;
}

/** URLs to listen on, and the flag that set them. */
export interface PortGroup {
  readonly serves: PortProtocols;
  readonly flag: string;
  readonly urls: readonly string[];
}

const CALLER = 'keel/listeners.ts';

/** ALPN names by preference. */
const PROTOCOLS: Readonly<Record<PortProtocols, readonly string[]>> = {
  all: ['h2', 'http/1.1'],
  grpc: ['h2'],
  http: ['http/1.1'],
  metrics: ['http/1.1'],
};

/**
 * Opens the ports for clients.
 * @throws ListenError, TlsError, or ConfigError for a URL. No port is left open then
 */
export async function openClientPorts(
  groups: readonly PortGroup[],
  options: TlsOptions,
  dataDir: string,
  logger: Logger,
  expiries: CertificateExpiries,
): Promise<OpenPort[]> {
  const log = logger.with({ caller: CALLER });
  const wanted = groups.flatMap(({ serves, flag, urls }) =>
    urls.map((url) => ({ serves, url, target: parseListenUrl(url, flag) })),
  );
  const tls = settingsOf(
    options,
    'client',
    wanted.map(({ target }) => target),
    dataDir,
    log,
  );
  const ports: OpenPort[] = [];
  try {
    for (const { serves, url, target } of wanted) {
      const place = placeOf(urlOf(target, target.kind === 'tcp' ? `:${target.port}` : ''));
      const same = ports.filter((open) => open.serves === serves && placeOf(open.url) === place);
      if (same.some(({ secure }) => secure === target.secure)) continue;
      const acceptor = target.secure ? clientTls(tls, serves, url, log) : null;
      if (!target.secure && serves !== 'metrics') warnPlain(tls, options, 'client-url', url, log);
      const port = same[0]?.port.openBeside(acceptor) ?? (await listenClients(target, acceptor));
      ports.push({ serves, secure: target.secure, url: urlOf(target, port.address), port });
    }
  } catch (err) {
    for (const { port } of ports) port.destroy();
    throw err;
  }
  if (tls.certFile !== '') logTls('client', tls, log);
  if (ports.some(({ secure }) => secure)) expiries.add(tls.certFile, tls.trustedCaFile);
  return ports;
}

export interface PeerAddresses {
  /** Bound addresses as host:port, for `Member.listen`. */
  readonly addresses: readonly string[];
  /** The same addresses as URLs, and the URLs of Unix sockets. */
  readonly urls: readonly string[];
}

/** Binds the ports for peers. They are closed with the environment. @throws as openClientPorts */
export async function reservePeerPorts(
  env: RealEnv,
  urls: readonly string[],
  options: TlsOptions,
  dataDir: string,
  expiries: CertificateExpiries,
): Promise<PeerAddresses> {
  const log = env.log.with({ caller: CALLER });
  const targets = urls.map((url) => parseListenUrl(url, 'listen-peer-urls'));
  const tls = settingsOf(options, 'peer', targets, dataDir, log);
  env.net.dialWith(new TlsDialer(tls, log));
  const addresses: string[] = [];
  const bound: string[] = [];
  for (const [i, target] of targets.entries()) {
    // No peer can dial a socket, so nothing listens there.
    if (target.kind === 'unix') {
      bound.push(urlOf(target, ''));
      continue;
    }
    const address = bindAddress(target);
    if (target.secure && tls.certFile === '' && tls.keyFile === '') {
      throw new TlsError(`cannot listen on TLS for ${address}: KeyFile and CertFile are not presented`);
    }
    if (!target.secure) warnPlain(tls, options, 'peer-url', urls[i] as string, log);
    const server = target.secure ? new TlsServer(tls, { side: 'peer', protocols: PEER_PROTOCOLS, log }) : null;
    const reserved = await reserve(env, address, server);
    addresses.push(reserved);
    bound.push(urlOf(target, reserved));
  }
  if (tls.certFile !== '') logTls('peer', tls, log);
  expiries.add(tls.certFile, tls.clientCertFile, tls.trustedCaFile);
  return { addresses, urls: bound };
}

function settingsOf(
  { auto, autoYears, ...given }: TlsOptions,
  side: 'client' | 'peer',
  targets: readonly ListenTarget[],
  dataDir: string,
  log: Logger,
): TlsSettings {
  const tls: TlsSettings = { ...tlsDefaults, ...given };
  if (auto !== true) return tls;
  if (tls.certFile !== '' || tls.keyFile !== '') {
    log.warn(`ignoring ${side} auto TLS since certs given`);
    return tls;
  }
  const hosts = targets.map((target) => (target.kind === 'tcp' ? target.host : ''));
  return selfSigned(tls, { dir: join(dataDir, 'fixtures', side), hosts, years: autoYears ?? 1, log });
}

function clientTls(tls: TlsSettings, serves: PortProtocols, url: string, log: Logger): TlsServer {
  if (tls.certFile === '' && tls.keyFile === '') {
    throw new TlsError(
      serves === 'metrics'
        ? 'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url'
        : `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url} with HTTPS scheme`,
    );
  }
  return new TlsServer(tls, { side: 'client', protocols: PROTOCOLS[serves], log });
}

function warnPlain(tls: TlsSettings, { clientCertAuth }: TlsOptions, field: string, url: string, log: Logger): void {
  const [scheme, flag] =
    field === 'client-url' ? ['http or unix', '--client-cert-auth'] : ['HTTP', '--peer-client-cert-auth'];
  if (tls.certFile !== '') {
    log.warn(`scheme is ${scheme} while key and cert files are present; ignoring key and cert files`, { [field]: url });
  }
  if (clientCertAuth === true) {
    log.warn(`scheme is ${scheme} while ${flag} is enabled; ignoring client cert auth for this URL`, { [field]: url });
  }
}

function logTls(side: 'client' | 'peer', tls: TlsSettings, log: Logger): void {
  log.info(`starting with ${side} TLS`, {
    'tls-info': `cert = ${tls.certFile}, key = ${tls.keyFile}, client-cert=${tls.clientCertFile}, client-key=${tls.clientKeyFile}, trusted-ca = ${tls.trustedCaFile}, client-cert-auth = ${tls.clientCertAuth}, crl-file = ${tls.crlFile}`,
  });
}

function reserve(env: RealEnv, address: string, server: TlsServer | null): Promise<string> {
  return new Promise((resolve, reject) => {
    const taken = (err: Error | null, bound: string): void => {
      if (err === null) resolve(bound);
      else reject(new ListenError('tcp', address, err));
    };
    env.net.reserve(address, taken, server);
  });
}

async function listenClients(target: ListenTarget, acceptor: TlsServer | null): Promise<ClientPort> {
  if (target.kind === 'unix') {
    const problem = socketProblem(target.path);
    if (problem !== null) throw new ListenError('unix', target.path, new Error(problem));
    // Removes the socket file of a killed member, like etcd.
    rmSync(target.path, { force: true });
    return ClientPort.listen({ path: target.path }, acceptor).catch((err: Error) => {
      throw new ListenError('unix', target.path, err);
    });
  }
  const address = bindAddress(target);
  const host = address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');
  const where = isEveryAddress(host) ? { port: target.port } : { port: target.port, host };
  return ClientPort.listen(where, acceptor).catch((err: Error) => {
    throw new ListenError('tcp', address, err);
  });
}

function socketProblem(path: string): string | null {
  if (process.platform === 'win32') return 'Node has no unix sockets on Windows; use an http URL';
  // Node 20 would cut a longer path short, and listen somewhere else.
  const bytesMax = process.platform === 'linux' ? 107 : 103;
  if (Buffer.byteLength(path) <= bytesMax) return null;
  return `bind: invalid argument: the path is longer than ${bytesMax} bytes; use a shorter or a relative one`;
}

/** URL as configured, with the port that was bound. */
function urlOf(target: ListenTarget, address: string): string {
  if (target.kind === 'unix') return `${target.scheme}://${target.path}`;
  const host = target.host === 'localhost' && target.port === 0 ? '127.0.0.1' : target.host;
  return `${target.scheme}://${host === '' ? '0.0.0.0' : host}${address.slice(address.lastIndexOf(':'))}`;
}

/** @returns the same text for all URLs of one socket */
function placeOf(url: string): string {
  const plain = isEveryAddress(hostOfUrl(url)) ? canonicalUrl(url, '') : canonicalUrl(url);
  return plain.slice(plain.indexOf(':'));
}
