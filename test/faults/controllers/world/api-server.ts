/** Keel's API server without files, a port or HTTP's framing, which would take most of a run's time. */
import type { IncomingMessage } from 'node:http';
import { Readable, Writable } from 'node:stream';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import type { Logger } from '../../../../src/base/util/interfaces/log.js';
import type { Dialer } from '../../../../src/client/core/transport.js';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { newTokenKey } from '../../../../src/kube/apiserver/authn/index.js';
import type { ApiResponse } from '../../../../src/kube/apiserver/http/exchange.js';
import { openRegistry } from '../../../../src/kube/apiserver/registry/index.js';
import type { AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { usualRanges } from '../../../../src/kube/app/address-ranges.js';
import type { KubeOptions } from '../../../../src/kube/app/options.js';
import { validity } from '../../../../src/kube/app/pki.js';
import type { Site } from '../../../../src/kube/app/start-kube.js';
import { openAccess, openApi } from '../../../../src/kube/app/start-kube.js';
import { TimedClient } from '../../../../src/kube/app/timed-client.js';
import type { Answer } from '../../../../src/kube/kit/http-response.js';
import type { EventLoop } from './event-loop.js';

export interface Request {
  readonly actor: string;
  readonly method: string;
  readonly path: string;
  readonly body?: string | undefined;
  readonly contentType?: string | undefined;
}

export interface Server {
  /** @param watch gets the events of a watch, and ends it */
  send(request: Request, watch?: { onLine(line: string): void; signal: AbortSignal }): Promise<Answer>;
  /** Returns who is writing now. Nearly all requests end in the turn in which they begin, so that is the latest open one. */
  writer(): string;
  /** Stands for a validating webhook on the creates in namespaces. It returns a promise if the create has to wait. */
  webhook: () => Promise<void> | undefined;
  /** Stands for a policy. It returns whether the write is rejected. */
  policy: (actor: string, object: KubeObject) => boolean;
  /** Stops the server with its own loops, and starts a new one on the same store. Requests wait meanwhile. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** The actor of the writes that a server makes by itself. */
export const SERVER = 'the API server';

const ADMIN = { certificate: { commonName: 'kubernetes-admin', organizations: ['system:masters'] } };
const tokenKey = newTokenKey();
const ca = makeCertificate({ commonName: 'unused', isCa: true, ...validity(Date.now(), 'ca') });
const SITE: Site = {
  ...usualRanges({}),
  bindAddress: '127.0.0.1',
  address: '127.0.0.1',
  hosts: [],
  serviceIp: '10.96.0.1',
  pki: { ca, server: ca, admin: ca, kubeletClient: ca, frontProxyCa: ca, frontProxyClient: ca, tokenKey },
  listen: async () => 6443,
};

export async function startServer(loop: EventLoop, store: Dialer, log: Logger): Promise<Server> {
  const writing = new Set<Request>();
  const waitForWebhook = async (): Promise<void> => {
    const request = [...writing].at(-1);
    const wait = request && server.webhook();
    if (request === undefined || wait === undefined) return;
    writing.delete(request);
    await wait;
    writing.add(request);
  };
  const admit = async ({ operation, kind, object, oldObject }: AdmissionRequest): Promise<void> => {
    if (operation === 'CREATE' && kind.namespaced) await waitForWebhook();
    const target = oldObject ?? object;
    if (target && server.policy(server.writer(), target)) throw new ApiError(403, 'Forbidden', 'a policy protects it');
  };
  let running = openServer(loop, store, log, admit);
  const server: Server = {
    writer: () => [...writing].at(-1)?.actor ?? SERVER,
    policy: () => false,
    webhook: () => undefined,
    async send(request, watch) {
      const response = new Response(watch?.onLine);
      watch?.signal.addEventListener('abort', () => response.destroy());
      const { api } = await running;
      if (request.method !== 'GET') writing.add(request);
      await api.handle(incoming(request), response, ADMIN);
      writing.delete(request);
      return { status: response.statusCode, body: response.body, retryAfterMs: undefined };
    },
    async restart() {
      running = server.stop().then(() => openServer(loop, store, log, admit));
      await running;
    },
    stop: async () => (await running).stop(),
  };
  await running;
  return server;
}

async function openServer(
  loop: EventLoop,
  store: Dialer,
  log: Logger,
  admit: (request: AdmissionRequest) => Promise<void>,
) {
  // The store never fails, so the long timers of its client, for timeouts and probes, never fire.
  const timers = {
    set: (ms: number, fire: () => void) => ms < 100 && loop.set(ms, fire),
    clear: loop.clear,
    defer: loop.defer,
  };
  const client = new TimedClient({ endpoints: 'memory:2379', dialer: store, env: { ...loop.env(), timers } });
  const registry = openRegistry(client, { compactionIntervalMs: 0, bookmarkIntervalMs: 0, logger: log });
  const options: KubeOptions = { endpoints: [], dataDir: '', authorization: 'AlwaysAllow', tokenKey, log };
  const closers: (() => unknown)[] = [() => registry.stop(), () => client.close()];
  const onClose = (close: () => unknown) => void closers.unshift(close);
  const access = await openAccess(options, registry, SITE, onClose);
  const validate = access.admission.validate.bind(access.admission);
  access.admission.validate = async (request) => {
    await admit(request);
    return validate(request);
  };
  const { server } = await openApi(options, { client, registry }, SITE, access, [], onClose);
  return {
    api: server,
    async stop() {
      for (const close of closers) await close();
    },
  };
}

function incoming({ method, path, body, contentType = 'application/json' }: Request): IncomingMessage {
  const stream = new Readable();
  if (body !== undefined) stream.push(body);
  stream.push(null);
  const headers = { accept: 'application/json', 'content-type': contentType };
  const head = { method, url: path, headers, headersDistinct: {}, complete: true, socket: {} };
  return Object.assign(stream, head) as unknown as IncomingMessage;
}

class Response extends Writable implements ApiResponse {
  statusCode = 0;
  headersSent = false;
  body = '';
  readonly #onLine: ((line: string) => void) | undefined;

  constructor(onLine: ((line: string) => void) | undefined) {
    super();
    this.#onLine = onLine;
  }

  writeHead(status: number): this {
    this.statusCode = status;
    this.headersSent = true;
    return this;
  }

  flushHeaders(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (this.#onLine !== undefined && this.statusCode === 200) this.#onLine(chunk.toString());
    else this.body += chunk.toString();
    done();
  }
}
