/** The ways in which a request and its user reach a member. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { WebSocket } from 'ws';
import type { Rpc } from '../../../../src/base/wire/index.js';
import { methodOf } from '../../../support/clients/etcd-proto.js';
import { RawClient } from '../../../support/clients/raw-client.js';
import { Authority } from '../../../support/tls/certificates.js';
import type { TestMember } from './member.js';
import { startTestMember } from './member.js';

export const TRANSPORTS = ['gRPC with a token', 'gRPC with a certificate', 'JSON', 'a WebSocket'] as const;
export type Transport = (typeof TRANSPORTS)[number];

/** Texts of a refusal. Observe ends without a reason. */
const REFUSAL = /permission denied|user name is empty|invalid auth token|observe closed early/;

export const nameOf = ({ service, name }: Rpc): string => `${service.slice(service.lastIndexOf('.') + 1)}/${name}`;

export const carries = (transport: Transport, rpc: Rpc): boolean =>
  transport.startsWith('gRPC') || rpc.gateway.length > 0;

/** A member that can be reached in all these ways. */
export class GuardedMember {
  /** A client without TLS. Its logins give the tokens for all transports. */
  readonly client: RawClient;
  readonly #member: TestMember;
  readonly #ca: Authority;
  readonly #byCertificate = new Map<string, RawClient>();

  private constructor(member: TestMember, ca: Authority) {
    this.#member = member;
    this.#ca = ca;
    this.client = new RawClient(member.endpoint);
  }

  static async start(): Promise<GuardedMember> {
    const ca = Authority.make();
    const { cert, key } = ca.issue('server', { commonName: 'server', hosts: ['localhost'] });
    const clientTls = { certFile: cert, keyFile: key, trustedCaFile: ca.caFile, clientCertAuth: true };
    const listenClientUrls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];
    return new GuardedMember(await startTestMember({ bcryptCost: 4 }, { clientTls, listenClientUrls }), ca);
  }

  async stop(): Promise<void> {
    for (const client of [this.client, ...this.#byCertificate.values()]) client.close();
    await this.#member.stop();
    this.#ca.remove();
  }

  /** Tells whether the first response says that the user lacks the permission. @param user null for none */
  async refuses(transport: Transport, rpc: Rpc, request: object, user: string | null): Promise<boolean> {
    return REFUSAL.test(await this.#send(transport, rpc, request, user));
  }

  #send(transport: Transport, rpc: Rpc, request: object, user: string | null): Promise<string> {
    if (transport === 'gRPC with a token') return overGrpc(this.client, rpc, request, user);
    if (transport === 'gRPC with a certificate') return overGrpc(this.#clientNamed(user ?? ''), rpc, request, null);
    const url = `${this.#member.endpoint}${rpc.gateway[0]}`;
    const token = user === null ? undefined : this.client.tokenOf(user);
    return (transport === 'JSON' ? overHttp : overWebSocket)(url, jsonOf(rpc, request), token);
  }

  #clientNamed(commonName: string): RawClient {
    const known = this.#byCertificate.get(commonName);
    if (known !== undefined) return known;
    const { cert, key } = this.#ca.issue('client', { organization: 'root', ...(commonName && { commonName }) });
    const access = { ca: readFileSync(this.#ca.caFile), cert: readFileSync(cert), key: readFileSync(key) };
    const client = new RawClient(`localhost:${new URL(this.#member.keel.clientUrls[1]!).port}`, access);
    this.#byCertificate.set(commonName, client);
    return client;
  }
}

async function overGrpc(client: RawClient, rpc: Rpc, request: object, user: string | null): Promise<string> {
  const isStream = rpc.clientStreaming || rpc.serverStreaming;
  const outcome = await (isStream ? client.first(rpc, request, user) : client.ask(rpc, request, user));
  return outcome.ok ? ((outcome.value as { cancelReason?: string }).cancelReason ?? '') : outcome.text;
}

function jsonOf(rpc: Rpc, request: object): string {
  const type = methodOf(nameOf(rpc)).request;
  const message = type.decode(rpc.request.encode(rpc.request.make(request) as never));
  return JSON.stringify(type.toObject(message, { bytes: String, longs: String }));
}

async function overHttp(url: string, body: string, token: string | undefined): Promise<string> {
  const headers = token === undefined ? {} : { authorization: token };
  const response = await fetch(`http://${url}`, { method: 'POST', body, headers });
  let text = '';
  // Each message of a stream is a line. Leaving the loop ends the request.
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk);
    if (text.includes('\n')) break;
  }
  return text;
}

async function overWebSocket(url: string, body: string, token: string | undefined): Promise<string> {
  const socket = new WebSocket(`ws://${url}`, token === undefined ? [] : ['Bearer', token]);
  socket.once('open', () => socket.send(body));
  const [message] = await once(socket, 'message');
  socket.terminate();
  return String(message);
}
