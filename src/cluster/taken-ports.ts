import { connect, createServer } from 'node:net';
import type { ClusterConfig } from './cluster-config.js';
import { hasData } from './cluster-config.js';

/** A port that a member will listen on. */
export interface PortClaim {
  /** host:port */
  readonly address: string;
  /** Name of that member. */
  readonly by: string;
}

/** Flags with further URLs on which a member listens. */
const MORE_URLS = ['listen-metrics-urls', 'listen-client-http-urls'];
const CONNECT_MS = 3000;

export function claimsOf(config: ClusterConfig): PortClaim[] {
  return config.members.flatMap(({ name, clientUrls, peerUrls, flags }) =>
    [...clientUrls, ...peerUrls, ...MORE_URLS.flatMap((flag) => flags[flag]?.split(',') ?? [])].flatMap((url) => {
      const address = /^https?:\/\/([^/]+:\d+)\/?$/.exec(url.trim())?.[1];
      return address === undefined ? [] : [{ address, by: name }];
    }),
  );
}

/** Returns the ports that another program is listening on. */
export async function takenPorts(claims: readonly PortClaim[]): Promise<PortClaim[]> {
  const taken = await Promise.all(claims.map(({ address }) => isTaken(address)));
  return claims.filter((_, i) => taken[i]);
}

function isTaken(address: string): Promise<boolean> {
  const at = address.lastIndexOf(':');
  const host = address.slice(0, at).replace(/^\[(.*)\]$/, '$1');
  return new Promise((resolve) => {
    const server = createServer();
    // Leave other errors to the member, whose message has more details.
    server.once('error', (err: NodeJS.ErrnoException) => resolve(err.code === 'EADDRINUSE'));
    // Members bind `localhost` to the IPv4 loopback too.
    server.listen({ port: Number(address.slice(at + 1)), host: host === 'localhost' ? '127.0.0.1' : host }, () =>
      server.close(() => resolve(false)),
    );
  });
}

/** The backlog of a suspended process may be full, so a connection that is not refused in time counts as accepted. */
export function isListening(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_MS });
    const accept = (): void => {
      socket.destroy();
      resolve(true);
    };
    socket.once('error', () => resolve(false));
    socket.once('connect', accept).once('timeout', accept);
  });
}

/**
 * Members whose directory was deleted have no run file and no lock that could be found, so only their ports show them.
 * This connects to the ports, because binding them could make a concurrent start fail.
 * @throws Error if the members have no data, but their addresses are served
 */
export async function mustNotServeDeletedData({ dataDir, members }: ClusterConfig): Promise<void> {
  if (members.some(hasData)) return;
  for (const url of members.flatMap(({ clientUrls }) => clientUrls)) {
    const { hostname, port } = new URL(url);
    if (!(await isListening(hostname.replace(/^\[|\]$/g, ''), Number(port || 80)))) continue;
    throw new Error(
      `${dataDir} has no data, but a program serves ${url}. A cluster whose data you have just deleted stops within seconds. ` +
        `Otherwise end the process that "lsof -i :${port || 80}" names, or give this cluster other ports`,
    );
  }
}
