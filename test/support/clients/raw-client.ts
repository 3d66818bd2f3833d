import * as grpc from '@grpc/grpc-js';
import type { Kv, KvEvent, LogRevision, Op, Response } from '../../../src/sim/history/index.js';
import { PATIENCE_MS } from '../time/until.js';
import type { Decoded, Method } from './etcd-proto.js';
import { decode, encode, methodOf } from './etcd-proto.js';
import {
  binary,
  deleteRequest,
  deleteResponse,
  putRequest,
  putResponse,
  rangeRequest,
  rangeResponse,
  responseOp,
  txnRequest,
  watchEvent,
} from './history-messages.js';
import { Inbox } from './inbox.js';

/** An error as the wire had it. */
export interface WireError {
  code: grpc.status;
  message: string;
}

export type Result<T> = { ok: true; value: T } | { ok: false; error: WireError };

/** A response, or an error as one text: `7 etcdserver: permission denied`. */
export type Outcome<Res> = { readonly ok: true; readonly value: Res } | { readonly ok: false; readonly text: string };

/** A call's status, and the messages that came before it. */
export interface Reply extends WireError {
  messages: Buffer[];
}

type Route = Pick<Method, 'path' | 'clientStreaming' | 'serverStreaming'>;

/** An rpc with codecs that the test brings. It suits tests of who may call what, which do not check the encoding. */
export interface TypedRpc<Req, Res> extends Route {
  readonly request: { make(fields?: Partial<Req>): Req; encode(message: never): Buffer };
  readonly response: { decode(bytes: Buffer): Res };
}

/** A user who has logged in; `token:...` for a literal token; null for no credentials. */
export type Caller = string | null;

export interface ByteStream {
  send(message: Buffer): void;
  halfClose(): void;
  close(): void;
  /** Resolves with the status, after the last message. */
  readonly ended: Promise<WireError>;
}

export interface TypedStream<Req, Res> {
  send(request: Partial<Req>): void;
  /** The next response. @param ms returns undefined after this time; by default a response is required @throws the stream's status */
  next(ms?: number): Promise<Res | undefined>;
  close(): void;
}

export interface Status {
  memberId: string;
  clusterId: string;
  /** '0' for none. */
  leader: string;
  revision: number;
  raftTerm: number;
  raftIndex: number;
  raftAppliedIndex: number;
  version: string;
  dbSize: number;
  dbSizeInUse: number;
  errors: string[];
}

export interface WatchHandlers {
  created?(revision: number): void;
  /** Events of one response (empty: progress), with the header's revision. */
  batch(revision: number, events: (KvEvent & { prev: Kv | null })[], fragment: boolean): void;
  canceled?(compactRevision: number, reason: string): void;
  /** The stream broke, and no more events follow. */
  end(error: WireError): void;
}

export interface WatchOptions {
  key: string;
  rangeEnd: string;
  startRevision: number;
  prev?: boolean;
  progressNotify?: boolean;
  fragment?: boolean;
}

/** A client's credentials and trusted CAs. */
export interface Access {
  /** Certificate of the authority; default: no TLS. */
  readonly ca?: Buffer;
  /** The client's own certificate and key. */
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** `name:password`. The methods that take a `Caller` use that instead. */
  readonly user?: string;
}

const DEADLINE_MS = PATIENCE_MS;

const bytes = (value: Buffer) => value;

/**
 * A plain gRPC client of exactly one member: no failover, no retry, so that a test knows who answered. It speaks the
 * operations of the checkers' history.
 */
export class RawClient {
  readonly endpoint: string;
  readonly #client: grpc.Client;
  readonly #user: string | undefined;
  /** The user's token. */
  #token: Promise<Result<string>> | undefined;
  /** Tokens of `login`, by user. */
  readonly #tokens = new Map<string, string>();

  constructor(endpoint: string, { ca, cert, key, user }: Access = {}) {
    this.endpoint = endpoint;
    this.#user = user;
    const credentials =
      ca === undefined ? grpc.credentials.createInsecure() : grpc.credentials.createSsl(ca, key, cert);
    this.#client = new grpc.Client(endpoint, credentials, {
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.min_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 250,
      'grpc.enable_retries': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
    });
  }

  close(): void {
    this.#client.close();
  }

  /** Sends one message, and waits for the end of the call. A stream of requests is ended after the first response. */
  async send(route: Route, request: Buffer, caller: Caller = null, ms = DEADLINE_MS): Promise<Reply> {
    if (!route.serverStreaming) return this.#unary(route.path, request, caller, ms);
    const messages: Buffer[] = [];
    const keep = (message: Buffer): void => {
      messages.push(message);
      stream.halfClose();
    };
    const stream = this.open(route.path, keep, caller, ms);
    stream.send(request);
    if (!route.clientStreaming) stream.halfClose();
    return { ...(await stream.ended), messages };
  }

  #unary(path: string, request: Buffer, caller: Caller, ms: number): Promise<Reply> {
    return new Promise((resolve) => {
      const done = (err: grpc.ServiceError | null, body?: Buffer): void => {
        if (err) resolve({ code: err.code, message: err.details, messages: [] });
        else resolve({ code: grpc.status.OK, message: '', messages: [body!] });
      };
      const deadline = Date.now() + ms;
      this.#client.makeUnaryRequest(path, bytes, bytes, request, this.#metadata(caller), { deadline }, done);
    });
  }

  open(path: string, onMessage: (message: Buffer) => void, caller: Caller = null, ms = Infinity): ByteStream {
    const deadline = Date.now() + ms;
    const stream = this.#client.makeBidiStreamRequest(path, bytes, bytes, this.#metadata(caller), { deadline });
    // The status repeats the error.
    stream.on('data', onMessage).on('error', () => {});
    const status = new Promise<grpc.StatusObject>((resolve) => stream.on('status', resolve));
    const drained = new Promise((resolve) => stream.on('end', resolve));
    return {
      send: (message) => void stream.write(message),
      halfClose: () => void stream.end(),
      close: () => stream.cancel(),
      ended: Promise.all([status, drained]).then(([{ code, details }]) => ({ code, message: details })),
    };
  }

  #metadata(caller: Caller): grpc.Metadata {
    const metadata = new grpc.Metadata();
    if (caller === null) return metadata;
    const token = caller.startsWith('token:') ? caller.slice(6) : this.#tokens.get(caller);
    if (token === undefined) throw new Error(`${caller} has not logged in`);
    metadata.set('token', token);
    return metadata;
  }

  /** Makes `user` known to later calls, with a token as of now. @returns `OK`, or the error */
  async login(user: string, password: string): Promise<string> {
    const token = await this.#authenticate(user, password, DEADLINE_MS);
    if (!token.ok) return textOf(token.error);
    this.#tokens.set(user, token.value);
    return 'OK';
  }

  tokenOf(user: string): string | undefined {
    return this.#tokens.get(user);
  }

  /** Waits for the end of a call, and returns its first response. */
  async ask<Req, Res>(
    rpc: TypedRpc<Req, Res>,
    request: NoInfer<Partial<Req>>,
    caller: Caller = null,
  ): Promise<Outcome<Res>> {
    const reply = await this.send(rpc, encodeFor(rpc, request), caller);
    if (reply.code !== grpc.status.OK) return { ok: false, text: textOf(reply) };
    return { ok: true, value: rpc.response.decode(reply.messages[0]!) };
  }

  /** Sends one message on a stream, and returns the first response or the stream's status. */
  first<Req, Res>(rpc: TypedRpc<Req, Res>, request: NoInfer<Partial<Req>>, caller: Caller): Promise<Outcome<Res>> {
    return new Promise((resolve) => {
      const take = (message: Buffer): void => {
        resolve({ ok: true, value: rpc.response.decode(message) });
        stream.close();
      };
      const stream = this.open(rpc.path, take, caller, DEADLINE_MS);
      void stream.ended.then((status) => resolve({ ok: false, text: textOf(status) }));
      stream.send(encodeFor(rpc, request));
    });
  }

  /** Opens a stream whose responses come one by one. */
  stream<Req, Res>(rpc: TypedRpc<Req, Res>, caller: Caller = null): TypedStream<Req, Res> {
    const inbox = new Inbox();
    const stream = this.open(rpc.path, (message) => inbox.add(message), caller);
    void stream.ended.then(() => inbox.end());
    return {
      send(request) {
        stream.send(encodeFor(rpc, request));
        if (!rpc.clientStreaming) stream.halfClose();
      },
      async next(ms) {
        const message = await inbox.next(ms);
        if (message === null) throw new Error(textOf(await stream.ended));
        return message === 'silence' ? undefined : rpc.response.decode(message);
      },
      close: stream.close,
    };
  }

  async call(
    method: string,
    request: string,
    reply: string,
    value: Record<string, unknown>,
    ms: number,
  ): Promise<Result<Decoded>> {
    const until = Date.now() + ms;
    for (let tries = 0; ; tries++) {
      const caller = await this.#signIn(until);
      if (!caller.ok) return caller;
      const sent = await this.send(methodOf(method), encode(request, value), caller.value, until - Date.now());
      const result = resultOf(reply, sent);
      if (result.ok || tries > 0 || this.#user === undefined || result.error.code !== grpc.status.UNAUTHENTICATED) {
        return result;
      }
      // A simple token is known to the members that ran when it was given.
      this.#token = undefined;
    }
  }

  async #signIn(until = Date.now() + DEADLINE_MS): Promise<Result<Caller>> {
    if (this.#user === undefined) return { ok: true, value: null };
    const [name = '', password = ''] = this.#user.split(':');
    this.#token ??= this.#authenticate(name, password, until - Date.now());
    const token = await this.#token;
    if (!token.ok) this.#token = undefined;
    return map(token, (value) => `token:${value}`);
  }

  async #authenticate(name: string, password: string, ms: number): Promise<Result<string>> {
    const rpc = methodOf('Auth/Authenticate');
    const reply = await this.send(rpc, encode(rpc.request, { name, password }), null, ms);
    return map(resultOf('AuthenticateResponse', reply), (r) => r.token);
  }

  /** Runs one operation of the history types against this member. */
  async run(op: Op, ms = 2000): Promise<Result<Response>> {
    switch (op.kind) {
      case 'put':
        return map(await this.call('KV/Put', 'PutRequest', 'PutResponse', putRequest(op), ms), putResponse);
      case 'range':
        return map(await this.call('KV/Range', 'RangeRequest', 'RangeResponse', rangeRequest(op), ms), rangeResponse);
      case 'delete': {
        const request = deleteRequest(op);
        const result = await this.call('KV/DeleteRange', 'DeleteRangeRequest', 'DeleteRangeResponse', request, ms);
        return map(result, deleteResponse);
      }
      case 'txn': {
        return map(await this.call('KV/Txn', 'TxnRequest', 'TxnResponse', txnRequest(op), ms), (r) => ({
          kind: 'txn',
          revision: Number(r.header.revision),
          succeeded: r.succeeded,
          responses: r.responses.map(responseOp),
        }));
      }
      case 'grant': {
        const request = { TTL: Math.ceil(op.ttl / 1e6), ID: op.lease };
        const result = await this.call('Lease/LeaseGrant', 'LeaseGrantRequest', 'LeaseGrantResponse', request, ms);
        return map(result, (r) => ({ kind: 'lease', revision: Number(r.header.revision), ttl: Number(r.TTL) }));
      }
      case 'revoke': {
        const request = { ID: op.lease };
        const result = await this.call('Lease/LeaseRevoke', 'LeaseRevokeRequest', 'LeaseRevokeResponse', request, ms);
        return map(result, (r) => ({ kind: 'lease', revision: Number(r.header.revision), ttl: 0 }));
      }
      case 'keepalive':
        return this.keepAlive(op.lease, ms);
      case 'log':
        throw new Error('readLog reads a log');
    }
  }

  /** Renews a lease once, on a stream of its own. */
  keepAlive(lease: string, ms = 2000): Promise<Result<Response>> {
    return new Promise((resolve) => {
      const take = (body: Buffer): void => {
        const r = decode('LeaseKeepAliveResponse', body);
        resolve({ ok: true, value: { kind: 'lease', revision: Number(r.header.revision), ttl: Number(r.TTL) } });
        stream.halfClose();
      };
      const stream = this.open('/etcdserverpb.Lease/LeaseKeepAlive', take, null, ms);
      void stream.ended.then((status) => {
        const unanswered = { code: grpc.status.UNKNOWN, message: 'ended without an answer' };
        resolve({ ok: false, error: status.code === grpc.status.OK ? unanswered : status });
      });
      stream.send(encode('LeaseKeepAliveRequest', { ID: lease }));
    });
  }

  async status(ms = 1000): Promise<Result<Status>> {
    return map(await this.call('Maintenance/Status', 'StatusRequest', 'StatusResponse', {}, ms), (r) => ({
      memberId: r.header.member_id,
      clusterId: r.header.cluster_id,
      leader: r.leader,
      revision: Number(r.header.revision),
      raftTerm: Number(r.raftTerm),
      raftIndex: Number(r.raftIndex),
      raftAppliedIndex: Number(r.raftAppliedIndex),
      version: r.version,
      dbSize: Number(r.dbSize),
      dbSizeInUse: Number(r.dbSizeInUse),
      errors: r.errors,
    }));
  }

  async hashKv(
    revision: number,
    ms = 5000,
  ): Promise<Result<{ hash: number; compactRevision: number; revision: number }>> {
    const result = await this.call('Maintenance/HashKV', 'HashKVRequest', 'HashKVResponse', { revision }, ms);
    return map(result, (r) => ({
      hash: r.hash,
      compactRevision: Number(r.compact_revision),
      revision: Number(r.header.revision),
    }));
  }

  /** Opens a stream with one watcher. @returns what ends it */
  watch(options: WatchOptions, handlers: WatchHandlers): () => void {
    if (this.#user === undefined) return this.#watch(options, handlers, null);
    let stop = (): void => {
      isStopped = true;
    };
    let isStopped = false;
    void this.#signIn().then((caller) => {
      if (isStopped) return;
      if (caller.ok) stop = this.#watch(options, handlers, caller.value);
      else handlers.end(caller.error);
    });
    return () => stop();
  }

  #watch(options: WatchOptions, handlers: WatchHandlers, caller: Caller): () => void {
    const take = (body: Buffer): void => {
      const r = decode('WatchResponse', body);
      const revision = Number(r.header.revision);
      if (r.created) handlers.created?.(revision);
      if (r.canceled) handlers.canceled?.(Number(r.compact_revision), r.cancel_reason);
      if (!r.created && !r.canceled) handlers.batch(revision, r.events.map(watchEvent), r.fragment);
    };
    const stream = this.open('/etcdserverpb.Watch/Watch', take, caller);
    void stream.ended.then((status) => {
      // A member that starts again has forgotten its simple tokens.
      if (status.code === grpc.status.UNAVAILABLE) this.#token = undefined;
      if (status.code !== grpc.status.OK) handlers.end(status);
    });
    const { key, rangeEnd, startRevision, prev = false, progressNotify = false, fragment = false } = options;
    const create_request = {
      key: binary(key),
      range_end: binary(rangeEnd),
      start_revision: startRevision,
      prev_kv: prev,
      progress_notify: progressNotify,
      fragment,
    };
    stream.send(encode('WatchRequest', { create_request }));
    return stream.close;
  }

  /** Every event from `start` to `end`, as a watch over all keys replays it. */
  readLog(start: number, end: number, ms = DEADLINE_MS): Promise<LogRevision[]> {
    return new Promise((resolve, reject) => {
      const log: LogRevision[] = [];
      const fail = (text: string) => {
        clearTimeout(timer);
        stop();
        reject(new Error(`reading the log ${start}..${end} of ${this.endpoint}: ${text}, had ${log.length} revisions`));
      };
      const timer = setTimeout(() => fail('timed out'), ms);
      const stop = this.watch(
        { key: '\0', rangeEnd: '\0', startRevision: start },
        {
          batch: (_, events) => {
            for (const { type, kv } of events) {
              // A response may also hold events after the end, from a lease that expired meanwhile.
              if (kv.mod > end) continue;
              const last = log.at(-1);
              if (last?.revision === kv.mod) last.events.push({ type, kv });
              else log.push({ revision: kv.mod, events: [{ type, kv }] });
            }
            if ((log.at(-1)?.revision ?? 0) < end) return;
            clearTimeout(timer);
            stop();
            resolve(log);
          },
          canceled: (compacted, reason) => fail(`canceled (${compacted}) ${reason}`),
          end: (err) => fail(err.message),
        },
      );
      if (end < start) {
        clearTimeout(timer);
        stop();
        resolve(log);
      }
    });
  }
}

function resultOf(type: string, { code, message, messages }: Reply): Result<Decoded> {
  if (code !== grpc.status.OK) return { ok: false, error: { code, message } };
  return { ok: true, value: decode(type, messages[0]!) };
}

function map<A, B>(result: Result<A>, f: (value: A) => B): Result<B> {
  return result.ok ? { ok: true, value: f(result.value) } : result;
}

/** `7 etcdserver: permission denied` */
function textOf({ code, message }: WireError): string {
  return `${code} ${message}`;
}

function encodeFor<Req>({ request }: TypedRpc<Req, unknown>, fields: Partial<Req>): Buffer {
  return request.encode(request.make(fields) as never);
}
