/** Chooses the learner's peer URLs, and checks that it and the members can reach each other. */

import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { hex } from '../../base/util/bytes/hex.js';
import { canonicalUrl, hostOfUrl, isEveryAddress } from '../../base/util/net/addresses.js';
import { messageOf } from '../../base/util/thrown.js';
import type { TlsOptions } from '../../index.js';
import { ListenError } from '../../index.js';
import { PeerProbe, parseListenUrl } from '../../store/embed/trial.js';
import type { Facts } from './inspect.js';
import { pause } from './pause.js';
import { TrialError } from './trial-error.js';

export interface PeerOptions {
  /** Empty lists stand for the defaults. */
  readonly listenPeerUrls: readonly string[];
  readonly advertisePeerUrls: readonly string[];
  readonly peerTls: TlsOptions;
}

export interface PeerPort {
  readonly probe: PeerProbe;
  readonly listenPeerUrls: readonly string[];
  readonly advertisePeerUrls: readonly string[];
}

/** The members dial a new peer several times a second. */
const DIALED_TIMEOUT_MS = 15_000;

/** Opens the learner's peer port. The caller closes its probe. @throws TrialError, ListenError, TlsError, ConfigError */
export async function openPeerPort(options: PeerOptions, { members }: Facts, dataDir: string): Promise<PeerPort> {
  const { listenPeerUrls, advertisePeerUrls, peerTls } = options;
  for (const url of advertisePeerUrls) parseListenUrl(url, 'initial-advertise-peer-urls');
  const memberUrl = members[0]?.peerUrls[0] ?? '';
  if (memberUrl.startsWith('https:') && !peerTls.certFile && !peerTls.auto) {
    throw new TrialError(
      `the members use TLS among themselves, as at ${memberUrl}; give the learner --peer-cert-file, --peer-key-file and --peer-trusted-ca-file`,
    );
  }
  const open = (urls: readonly string[]): Promise<PeerProbe> => PeerProbe.open(urls, peerTls, dataDir);
  const given = listenPeerUrls.length > 0 ? listenPeerUrls : advertisePeerUrls.map(listenUrlOf);
  const probe = given.length > 0 ? await open(given) : await openBeside(memberUrl, open);
  if (advertisePeerUrls.length > 0) return { probe, listenPeerUrls: probe.urls, advertisePeerUrls };
  const reachable = async (url: string): Promise<string> =>
    isEveryAddress(hostOfUrl(url)) ? canonicalUrl(url, await addressFacing(memberUrl)) : url;
  return { probe, listenPeerUrls: probe.urls, advertisePeerUrls: await Promise.all(probe.urls.map(reachable)) };
}

/** A listen URL needs an IP address, so a learner with a DNS name listens on all addresses. */
function listenUrlOf(url: string): string {
  const host = hostOfUrl(url);
  return isIP(host) !== 0 || host === 'localhost' ? url : canonicalUrl(url, '0.0.0.0');
}

/** Firewalls usually let port 2380 through. If it is taken, this machine runs a member itself. */
async function openBeside(memberUrl: string, open: (urls: string[]) => Promise<PeerProbe>): Promise<PeerProbe> {
  const origin = canonicalUrl(memberUrl, await addressFacing(memberUrl)).replace(/:\d+\/?$/, '');
  try {
    return await open([`${origin}:2380`]);
  } catch (err) {
    if (!(err instanceof ListenError) || err.code !== 'EADDRINUSE') throw err;
    return open([`${origin}:0`]);
  }
}

/** Returns the address from which this machine reaches a URL. Connecting a UDP socket sends nothing. */
async function addressFacing(url: string): Promise<string> {
  try {
    const host = hostOfUrl(url);
    const { address, family } = await lookup(host === 'localhost' ? '127.0.0.1' : host);
    const socket = createSocket(family === 6 ? 'udp6' : 'udp4').unref();
    socket.connect(2380, address);
    await once(socket, 'connect');
    const own = socket.address().address;
    socket.close();
    return own;
  } catch (err) {
    throw new TrialError(`this machine has no route to the member at ${url}: ${messageOf(err)}`);
  }
}

/** Checks that the learner can reach every member, and that its certificate is valid for its own URLs. @throws TrialError */
export async function checkPeers({ probe, advertisePeerUrls }: PeerPort, { clusterId, members }: Facts): Promise<void> {
  for (const { name, peerUrls } of members) {
    const subject = `the peer port of member ${name} at ${peerUrls}`;
    const found = await probe.clusterIdAt(peerUrls).catch((err: Error) => {
      throw new TrialError(`cannot reach ${subject}: ${err.message}${adviceFor(err.message, peerUrls)}`);
    });
    if (found !== clusterId) throw new TrialError(`${subject} belongs to another cluster, ${hex(found)}, from here`);
  }
  // Behind a NAT this machine may not reach its own URL, so only an error of the certificate counts.
  const error = await probe.clusterIdAt(advertisePeerUrls).then(() => '', messageOf);
  if (error.includes('x509:')) {
    throw new TrialError(`the members would reject --peer-cert-file at ${advertisePeerUrls}: ${error}`);
  }
}

function adviceFor(error: string, peerUrls: readonly string[]): string {
  if (error.includes('x509:')) return "; --peer-trusted-ca-file must have the CA of the members' peer certificates";
  if (!peerUrls[0]?.startsWith('https:') || /refused|lookup/i.test(error)) return '';
  // etcd looks up the names of a certificate that lacks the dialer's address, and is silent while its name server is.
  if (/no answer|timeout/i.test(error))
    return "; check the firewall, and that --peer-cert-file names this machine's address";
  return "; the member's log says why it rejects --peer-cert-file, which must be from the cluster's peer CA and name this machine's address";
}

/**
 * Waits until each member has connected to the learner's port, or until `stop`. Without this check the learner would get the log
 * over its own connections, and fail only when it needs a snapshot.
 * @throws TrialError
 */
export async function awaitDials(port: PeerPort, { clusterId, members }: Facts, stop: AbortSignal): Promise<void> {
  const { probe, advertisePeerUrls } = port;
  probe.lastRefusal = '';
  const deadline = performance.now() + DIALED_TIMEOUT_MS;
  while (probe.dialersOf(clusterId) < members.length && !stop.aborted) {
    if (performance.now() > deadline) {
      const missing = `${members.length - probe.dialersOf(clusterId)} of ${members.length} members`;
      const cause =
        probe.lastRefusal === ''
          ? 'check the firewall, and that --initial-advertise-peer-urls leads to this machine'
          : `TLS failed with ${probe.lastRefusal}`;
      throw new TrialError(`${missing} cannot reach the learner's peer port at ${advertisePeerUrls}; ${cause}`);
    }
    await pause(50, stop);
  }
}
