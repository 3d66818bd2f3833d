/** Records what a server sends for each kind of call, and compares two such records. */
import { readFileSync } from 'node:fs';
import { encode, methodOf } from '../clients/etcd-proto.js';
import { RawClient } from '../clients/raw-client.js';
import type { Kind } from '../servers/cluster/options.js';
import { Cluster } from '../servers/cluster.js';
import { PATIENCE_MS, until } from '../time/until.js';
import type { Authority } from '../tls/certificates.js';
import type { Call } from './calls.js';
import { prepareCalls } from './calls.js';
import { Capture } from './capture.js';
import type { Port, Transport } from './transports.js';
import { dial, TRANSPORTS } from './transports.js';

/** The keys name the transport, the port, the load and the call, as in `grpc tls alone, put`. */
export type Sent = Map<string, Pick<Capture, 'headers' | 'trailers' | 'faults'>>;

/** Of these fields, only the presence is compared. */
const VARYING = ['date', 'content-length'];
const POLL_MS = 2;

export async function record(kind: Kind, authority: Authority): Promise<Sent> {
  const certificate = authority.issue(kind, { commonName: 'server', hosts: ['127.0.0.1'] });
  await using cluster = await Cluster.start({ kind, size: 1, certificate, flags: ['--unsafe-no-fsync'] });
  const { endpoint, tlsEndpoint } = cluster.members[0]!;
  const ports: Port[] = [{ endpoint }, { endpoint: tlsEndpoint!, ca: readFileSync(authority.caFile) }];
  const client = new RawClient(endpoint);
  const sent: Sent = new Map();
  const recordAll = async (calls: readonly Call[], load: string): Promise<void> => {
    for (const call of calls) {
      for (const port of ports) {
        for (const transport of TRANSPORTS.filter((one) => isServed(port, one, call))) {
          const { headers, trailers, faults } = await capture(port, transport, call);
          sent.set(`${transport.name} ${port.ca ? 'tls' : 'plain'} ${load}, ${call.name}`, {
            headers,
            trailers,
            faults,
          });
        }
      }
    }
  };
  try {
    const calls = await prepareCalls(client);
    await recordAll(calls, 'alone');
    await openWatchers(client, 500);
    await recordAll(calls, 'crowded');
    return sent;
  } finally {
    client.close();
  }
}

/** Only gRPC has HTTP/2 without TLS. On a WebSocket, etcd answers only streams of requests, since it waits for the end of other bodies. */
function isServed(port: Port, { name }: Transport, { method, path }: Call): boolean {
  if (path === '') return name.startsWith('grpc');
  if (name === 'websocket') return method.clientStreaming;
  return name !== 'json-http2' || port.ca !== undefined;
}

/** Opens watch streams on a key that nobody writes. */
async function openWatchers(client: RawClient, count: number): Promise<void> {
  const { path, request } = methodOf('Watch/Watch');
  let created = 0;
  for (let i = 0; i < count; i++)
    client.open(path, () => created++).send(encode(request, { create_request: { key: 'idle' } }));
  await until(() => created === count, 'the other watchers exist');
}

export async function capture(port: Port, transport: Transport, call: Call): Promise<Capture> {
  const captured = new Capture(call.method);
  const socket = await dial(port, transport);
  // The client of a WebSocket cannot end its requests, so the call is complete when all are answered.
  const isAnswered = () => transport.name === 'websocket' && captured.messages.length === call.messages.length;
  const isComplete = call.isComplete ?? (() => captured.isEnded || isAnswered());
  const what = `${call.name} over ${transport.name}`;
  const follow = async (): Promise<void> => {
    if (call.meanwhile)
      await until(() => captured.messages.length > 0, `${what} has begun`, PATIENCE_MS, POLL_MS).then(call.meanwhile);
    await until(() => captured.headers.length > 0 && isComplete(captured), `${what} is complete`, PATIENCE_MS, POLL_MS);
  };
  try {
    const followed = follow();
    const ended = transport.call(socket, call, captured).then(() => (captured.isEnded = true));
    await Promise.race([followed, ended.then(() => followed)]);
    return captured;
  } finally {
    socket.destroy();
  }
}

export function faultsOf(sent: Sent): string[] {
  return [...sent].flatMap(([call, { faults }]) => [...faults].map((fault) => `${call}: ${fault}`));
}

/** Compares the headers one by one, and the trailers as a list, because some clients depend on their order. */
export function differences(etcd: Sent, keel: Sent): string[] {
  return [...etcd.keys()].flatMap((call) => {
    const [theirs, ours] = [fieldsOf(etcd, call), fieldsOf(keel, call)];
    return [...new Set([...theirs.keys(), ...ours.keys()])]
      .filter((name) => theirs.get(name) !== ours.get(name))
      .map((name) => `${call}: ${name}: etcd ${theirs.get(name) ?? 'none'}; Keel ${ours.get(name) ?? 'none'}`);
  });
}

function fieldsOf(sent: Sent, call: string): Map<string, string> {
  const { headers, trailers } = sent.get(call)!;
  const fields = new Map(headers.map(([name, value]) => [name, VARYING.includes(name) ? 'some' : value]));
  if (trailers.length > 0) fields.set('trailers', trailers.map((field) => field.join('=')).join(' '));
  return fields;
}
