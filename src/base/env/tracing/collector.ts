/**
 * Makes OTLP's Export call. The SDK's own transport cannot be told which proxy to use, verifies certificates by other rules than
 * Go's, and cannot cancel a call when the member stops.
 */
import { once } from 'node:events';
import { request } from 'node:http';
import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2';
import { connect as connectHttp2 } from 'node:http2';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { promisify } from 'node:util';
import { gunzipSync, gzip } from 'node:zlib';
import { Names } from '../../dns/name-lookup.js';
import { trustIn } from '../../pki/authorities.js';
import { connectTls } from '../../pki/x509/connect.js';
import { KEEL_VERSION } from '../../release/versions.js';
import { canonicalHost } from '../../util/net/addresses.js';
import type { Credentials } from '../tls/trust.js';
import type { CollectorAddress } from './collector-address.js';
import { refusalOf } from './export-refusal.js';

/** A gRPC message begins with a byte that says whether it is compressed, and four bytes for its length. */
const PREFIX_BYTES = 5;
const RESPONSE_BYTES_MAX = 1 << 20;

export interface CollectorOptions {
  readonly address: CollectorAddress;
  readonly proxy: URL | null;
  readonly tls: Credentials | null;
  readonly headers: Readonly<Record<string, string>>;
  readonly usesGzip: boolean;
}

/** A connection to the collector, for one call at a time. It is opened by the first call, and again after a failure. */
export class Collector {
  readonly #options: CollectorOptions;
  readonly #names = new Names();
  #socket: Socket | null = null;
  #session: ClientHttp2Session | null = null;

  constructor(options: CollectorOptions) {
    this.#options = options;
  }

  /** @returns the response message @throws ExportRefusal, or any other error if the connection has failed */
  async export(message: Buffer, timeoutMs: number, signal: AbortSignal): Promise<Buffer> {
    const { address, headers, usesGzip } = this.#options;
    const body = usesGzip ? await promisify(gzip)(message) : message;
    const prefix = Buffer.alloc(PREFIX_BYTES, Number(usesGzip));
    prefix.writeUInt32BE(body.length, 1);
    try {
      signal.throwIfAborted();
      if (this.#session === null || this.#session.closed || this.#session.destroyed) {
        this.#session = await this.#connect(signal);
        this.#session.unref();
      }
      const stream = this.#session.request({
        ...headers,
        ':method': 'POST',
        ':authority': address.authority,
        ':path': '/opentelemetry.proto.collector.trace.v1.TraceService/Export',
        'content-type': 'application/grpc',
        'user-agent': `keel/${KEEL_VERSION}`,
        te: 'trailers',
        // gRPC allows eight digits.
        'grpc-timeout': `${Math.min(Math.max(Math.ceil(timeoutMs), 1), 99_999_999)}m`,
        ...(usesGzip && { 'grpc-encoding': 'gzip' }),
      });
      const fields: IncomingHttpHeaders = {};
      const chunks: Buffer[] = [];
      let bytes = 0;
      for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(fields, more));
      stream.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > RESPONSE_BYTES_MAX) stream.destroy(new Error('the response is too large'));
      });
      stream.on('error', () => {}).end(Buffer.concat([prefix, body]));
      await once(stream, 'end', { signal });
      if (fields['grpc-status'] !== '0') throw refusalOf(fields);
      const framed = Buffer.concat(chunks);
      const response = framed.subarray(PREFIX_BYTES);
      return framed[0] === 1 ? gunzipSync(response, { maxOutputLength: RESPONSE_BYTES_MAX }) : response;
    } catch (err) {
      this.#disconnect();
      throw err;
    }
  }

  close(): void {
    this.#disconnect();
    this.#names.close();
  }

  #disconnect(): void {
    this.#session?.destroy();
    this.#socket?.destroy();
  }

  async #connect(signal: AbortSignal): Promise<ClientHttp2Session> {
    const { address, proxy, tls } = this.#options;
    const { host, to, authority } = address;
    this.#disconnect();
    let socket =
      proxy === null
        ? await this.#opened(connect({ host, ...to, lookup: this.#names.forSockets }), 'connect', signal)
        : await this.#tunnel(proxy, signal);
    if (tls !== null) {
      const options = { socket, host, secureContext: tls.secureContext, ALPNProtocols: ['h2'] };
      socket = await this.#opened(connectTls(options, tls.trust), 'secureConnect', signal);
    }
    const origin = `${tls === null ? 'http' : 'https'}://${authority}`;
    // The open call gets the session's error too.
    return connectHttp2(origin, { createConnection: () => socket }).on('error', () => {});
  }

  async #tunnel({ protocol, hostname, port, username, password }: URL, signal: AbortSignal): Promise<Socket> {
    const { authority } = this.#options.address;
    const isSecure = protocol === 'https:';
    const to = {
      host: canonicalHost(hostname),
      port: Number(port || (isSecure ? 443 : 80)),
      lookup: this.#names.forSockets,
    };
    const socket = isSecure
      ? await this.#opened(connectTls(to, trustIn(undefined)), 'secureConnect', signal)
      : await this.#opened(connect(to), 'connect', signal);
    const login = Buffer.from(percentDecoded(`${username}:${password}`)).toString('base64');
    const headers = { host: authority, ...(username !== '' && { 'proxy-authorization': `Basic ${login}` }) };
    const asked = request({ method: 'CONNECT', path: authority, headers, createConnection: () => socket });
    asked.on('error', () => {}).end();
    const [{ statusCode }, , head] = await once(asked, 'connect', { signal });
    if (statusCode !== 200) throw new Error(`the proxy in HTTPS_PROXY has responded with status ${statusCode}`);
    socket.unshift(head);
    return socket;
  }

  async #opened(socket: Socket, event: string, signal: AbortSignal): Promise<Socket> {
    this.#socket = socket.on('error', () => {});
    await once(socket, event, { signal });
    // `connectTls` destroys the socket of a server whose certificate it refuses.
    if (socket.destroyed) throw socket.errored ?? new Error('the connection was closed');
    return socket;
  }
}
