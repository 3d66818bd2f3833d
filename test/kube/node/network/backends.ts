/** Servers that stand for pods: real ones, at addresses of their own. */
import { once } from 'node:events';
import type { Agent, Server as HttpServer, IncomingMessage } from 'node:http';
import { createServer as createHttpServer, request } from 'node:http';
import type { Server, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { ENDPOINT_SLICES, SERVICES } from '../../../../src/kube/kit/index.js';
import type { KubeWorld } from '../../support/kube-world.js';

/** One that says who it is and who called, `127.244.9.2 < 127.0.0.1`, and then what it is sent. */
export class EchoServer {
  readonly ip: string;
  readonly sockets = new Set<Socket>();
  readonly #server: Server;

  constructor(ip: string) {
    this.ip = ip;
    this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      this.sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => this.sockets.delete(socket));
      socket.write(`${ip} < ${socket.remoteAddress}\n`);
      socket.pipe(socket);
    });
  }

  async listen(port: number): Promise<this> {
    this.#server.listen(port, this.ip);
    await once(this.#server, 'listening');
    return this;
  }

  stop(): void {
    this.#server.close();
    for (const socket of this.sockets) socket.destroy();
  }
}

/** What a connection there is told, after it has said `hello` and ended its side. @throws ECONNREFUSED, ECONNRESET ... */
export async function call(ip: string, port: number, localAddress?: string): Promise<string> {
  const socket = connect({ host: ip, port, allowHalfOpen: true, ...(localAddress && { localAddress }) });
  socket.end('hello');
  let text = '';
  socket.setEncoding('utf8').on('data', (chunk) => (text += chunk));
  await once(socket, 'close');
  return text;
}

export interface SliceOptions {
  readonly ports?: object[];
  readonly endpoints: readonly { ip: string; conditions?: object; node?: string; pod?: string }[];
}

/** The endpoints of a Service in `default`, as they shall be from now on. */
export async function publish(world: KubeWorld, service: string, { ports, endpoints }: SliceOptions): Promise<void> {
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: service, namespace: 'default', labels: { 'kubernetes.io/service-name': service } },
    addressType: 'IPv4',
    endpoints: endpoints.map(({ ip, conditions = { ready: true }, node, pod }) => ({
      addresses: [ip],
      conditions,
      ...(node && { nodeName: node }),
      ...(pod && { targetRef: { kind: 'Pod', namespace: 'default', name: pod } }),
    })),
    ports: ports ?? [{ port: 7000, protocol: 'TCP' }],
  };
  const slices = world.client.resource(ENDPOINT_SLICES);
  await slices.patch('default', service, 'apply', slice as never, { fieldManager: 'test', force: true });
}

/** A Service without a selector, in `default`. @returns its address */
export async function expose(world: KubeWorld, name: string, spec: object = {}): Promise<string> {
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace: 'default' } };
  const made = await world.create(SERVICES, { ...service, spec: { ports: [{ port: 8090 }], ...spec } } as KubeObject);
  return made.spec.clusterIP;
}

/** HTTP that keeps its connections, and ends them politely: the last answer of each says so. */
export class HttpBackend {
  readonly ip: string;
  answered = 0;
  #leaving = false;
  readonly #server: HttpServer;

  constructor(ip: string) {
    this.ip = ip;
    this.#server = createHttpServer({ keepAliveTimeout: 0 }, (incoming, answer) => {
      this.answered++;
      if (this.#leaving) answer.setHeader('connection', 'close');
      incoming.resume().on('end', () => answer.end(ip));
    });
  }

  async listen(port: number): Promise<this> {
    this.#server.listen(port, this.ip);
    await once(this.#server, 'listening');
    return this;
  }

  /** Resolves when the last connection has ended. */
  async drain(): Promise<void> {
    this.#leaving = true;
    const connections = () => new Promise<number>((resolve) => this.#server.getConnections((_, n) => resolve(n)));
    while ((await connections()) > 0) await new Promise((resolve) => setTimeout(resolve, 20));
    this.stop();
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** @returns body @throws whatever befell the request */
export async function get(agent: Agent, ip: string, port: number): Promise<string> {
  const outgoing = request({ agent, host: ip, port });
  outgoing.end();
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
  let text = '';
  for await (const chunk of incoming) text += chunk;
  return text;
}
