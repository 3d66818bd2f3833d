/** Connections to kubelets outside of `keel kube`, at the address and port in their Node's status. */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { request } from 'node:http';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { canonicalHost } from '../../../../base/util/net/addresses.js';
import { ApiError, internalError } from '../../../api/api-error.js';
import type { Node } from '../../../api/api-types.js';
import { verifiedAddresses } from '../../admission/node-addresses.js';
import { NODE_SERVER } from '../node-agents.js';
import type { DialTarget } from '../proxy/open-socket.js';
import { openSocket } from '../proxy/open-socket.js';
import type { TargetDialer } from '../proxy/target-dialer.js';

export const ADDRESS_TYPES: readonly string[] = ['InternalIP', 'ExternalIP', 'Hostname', 'InternalDNS', 'ExternalDNS'];

export interface KubeletAccess {
  /** Our client certificate and its key, PEM. */
  readonly cert: string;
  readonly key: string;
  /** Authorities of the kubelets' serving certificates, PEM. Default: these are not verified. */
  readonly ca?: string | undefined;
  /** Types of a node's addresses, best first. Default ADDRESS_TYPES. */
  readonly addressTypes?: readonly string[] | undefined;
}

export interface KubeletRequest {
  /** With the query. */
  readonly path: string;
  readonly method?: string | undefined;
  readonly headers?: OutgoingHttpHeaders;
  /** Do not verify the serving certificate. */
  readonly isInsecure?: boolean;
  /** Ends the request, or its response. */
  readonly signal: AbortSignal;
}

const DEFAULT_PORT = 10250;
const CONNECT_MS = 10_000;
const REFUSAL_CHARS_MAX = 4096;
const REASONS: Readonly<Record<number, string>> = { 400: 'BadRequest', 403: 'Forbidden', 404: 'NotFound' };

/** Whether the node has a kubelet of its own, rather than one inside a `keel kube`. */
export function hasKubelet({ metadata, status }: Node): boolean {
  if (metadata.annotations?.[NODE_SERVER] !== undefined) return false;
  return !/^(sim|process):/.test(status.nodeInfo.containerRuntimeVersion);
}

export function kubeletPort({ status }: Node): number {
  return status.daemonEndpoints.kubeletEndpoint.Port || DEFAULT_PORT;
}

export class KubeletClient {
  readonly #dialer: TargetDialer;
  readonly #access: KubeletAccess;

  constructor(dialer: TargetDialer, access: KubeletAccess) {
    this.#dialer = dialer;
    this.#access = access;
  }

  /** Returns the node's best address; a verified one is better than any other. */
  hostOf(node: Node): string | undefined {
    const { addresses = [] } = node.status;
    const { addressTypes = ADDRESS_TYPES } = this.#access;
    const hosts = addressTypes.flatMap((type) =>
      addresses.filter((one) => one.type === type).map((one) => one.address),
    );
    const verified = new Set(verifiedAddresses(node));
    return hosts.find((host) => verified.has(canonicalHost(host))) ?? hosts[0];
  }

  /** Opens a TLS connection with our certificate. @throws Error if the other end is not, or may not be, this node */
  async connect(node: Node, isInsecure = false): Promise<Duplex> {
    const host = this.hostOf(node);
    if (host === undefined) throw new Error(`no address of node ${JSON.stringify(node.metadata.name)} is known`);
    const { cert, key, ca } = this.#access;
    const checks = ca !== undefined && !isInsecure;
    const trust = checks ? { ca } : { rejectUnauthorized: false };
    // A serving certificate in the node's name shows that an address is its own. Ours is sent only after that.
    const mustProve = checks && isIP(host) !== 0 && !verifiedAddresses(node).includes(canonicalHost(host));
    if (mustProve) (await this.#handshake(node, host, trust, true)).destroy();
    return this.#handshake(node, host, { ...trust, cert, key }, mustProve);
  }

  async #handshake(node: Node, host: string, tls: NonNullable<DialTarget['tls']>, mustProve: boolean): Promise<Duplex> {
    const port = kubeletPort(node);
    const dial = () => this.#dialer.node(node, host, port, mustProve);
    const socket = (await openSocket({ secure: true, host, port, dial, tls }, CONNECT_MS)) as TLSSocket;
    // The request that uses the socket reports its errors.
    socket.on('error', () => {});
    const name = String(socket.getPeerCertificate().subject?.CN ?? '');
    const isNamed = mustProve || name.startsWith('system:node:') || name === 'kube-apiserver';
    if (!isNamed || name === `system:node:${node.metadata.name}`) return socket;
    socket.destroy();
    throw new Error(`${host}:${port} has the certificate of "${name}", not of node "${node.metadata.name}"`);
  }

  /**
   * Sends a request without a body. Redirects are neither followed nor passed on.
   * @returns the response, 200 or 101; after an upgrade also its connection
   * @throws ApiError with the kubelet's refusal, or 500
   */
  async ask(node: Node, asked: KubeletRequest): Promise<{ answer: IncomingMessage; upgraded?: Duplex }> {
    const { path, method = 'GET', signal, isInsecure } = asked;
    try {
      const socket = await this.connect(node, isInsecure);
      const host = this.hostOf(node) ?? '';
      const headers = { ...asked.headers, host: `${isIP(host) === 6 ? `[${host}]` : host}:${kubeletPort(node)}` };
      if (signal.aborted) socket.destroy();
      return await new Promise((resolve, reject) => {
        const outgoing = request({ method, path, headers, signal, createConnection: () => socket });
        outgoing.on('error', reject);
        outgoing.once('upgrade', (answer, upgraded, head) => {
          if (head.length > 0) upgraded.unshift(head);
          if (asked.headers?.upgrade !== undefined) return resolve({ answer, upgraded });
          upgraded.destroy();
          reject(new Error('an upgrade that nobody asked for'));
        });
        outgoing.once('response', (answer) => {
          if (answer.statusCode === 200 && asked.headers?.upgrade === undefined) resolve({ answer });
          else refusalOf(answer).then(reject, reject);
        });
        outgoing.end();
      });
    } catch (err) {
      throw err instanceof ApiError
        ? err
        : internalError(`error dialing backend: ${(err as Error).message}${hintOf(err)}`);
    }
  }
}

/** A kubelet that waits for its serving certificate ends handshakes with this alert. */
function hintOf(err: unknown): string {
  const isWaiting = /alert internal error/.test((err as Error).message);
  return isWaiting ? '; the kubelet may lack a serving certificate: see "kubectl get csr"' : '';
}

async function refusalOf(answer: IncomingMessage): Promise<ApiError> {
  const { statusCode: code = 0 } = answer;
  let text = '';
  for await (const chunk of answer.setEncoding('utf8')) {
    text += chunk;
    if (text.length >= REFUSAL_CHARS_MAX) break;
  }
  text = text.slice(0, REFUSAL_CHARS_MAX).trim();
  const reason = REASONS[code];
  // A 401 is about our certificate: passed on, it would make clients doubt their own.
  if (reason === undefined) return internalError(`the kubelet answered with status ${code}: ${text}`);
  return new ApiError(code, reason, text || `the kubelet answered with status ${code}`, {});
}
