import { KEEL_VERSION } from '../../../base/release/versions.js';
import { hex, parseHex } from '../../../base/util/bytes/hex.js';
import type { Conn, Env } from '../../../base/util/interfaces/env.js';
import type { PeerHandlers } from '../api.js';
import { FOR_MEMBERS } from '../connection/foreign-client.js';
import { SNAPSHOT_STALL_MS } from '../connection/snapshot-stream.js';
import { STRANGER_BYTES_MAX, UNREAD_BYTES_MAX } from '../connection/strangers.js';
import { Watchdog } from '../connection/watchdog.js';
import { isMalformed } from '../frames/malformed.js';
import type { Refuse } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { Caller } from './headers.js';
import { callerOf, FRAMES_REFUSED, INCARNATION, KEEL, refusalOf, UNCONFIRMED } from './headers.js';
import type { HttpHead } from './http.js';
import { HttpReader, httpMessage } from './http.js';
import type { RaftCodec, Received } from './raft-codec.js';
import type { EndpointResponse } from './serve-etcd.js';
import { serveEtcd, text } from './serve-etcd.js';
import { SnapshotBody } from './snapshot-body.js';
import type { StreamType } from './streams.js';

export interface HttpOwner {
  readonly identity: PeerIdentity;
  readonly handlers: PeerHandlers;
  readonly codec: RaftCodec;
  isRemoved(id: bigint): boolean;
  /** Decides whether a caller with the right IDs is a member. @returns null if it is */
  admit(caller: Caller, remote: string): Refuse | null;
  onReceived(from: bigint, bytes: number): void;
  /** Logs a client that was refused. */
  onRefusedClient(error: string, from: bigint, remote: string): void;
  onEtcdMessage(received: Received): void;
  /** A member of this cluster speaks etcd's protocol. */
  onEtcdMember(from: bigint): void;
  /** The member has dialed a stream for our messages, and we have sent the response headers. */
  onStream(from: bigint, type: StreamType, conn: Conn): void;
  onHttpClosed(client: InboundHttp): void;
}

/** Timeout from the end of one request until the headers of the next are complete, ms. */
const IDLE_MS = 300_000;
const BODY_BYTES_MAX = 512 << 20;

const REASONS: Readonly<Record<number, string>> = {
  200: 'OK',
  202: 'Accepted',
  204: 'No Content',
  400: 'Bad Request',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  408: 'Request Timeout',
  410: 'Gone',
  412: 'Precondition Failed',
  413: 'Content Too Large',
  503: 'Service Unavailable',
};

const NO_CONTENT: EndpointResponse = { status: 204, type: '', body: Buffer.alloc(0) };

/** An HTTP connection to the peer port, from an etcd member, one of etcd's tools, or a browser that came to the wrong port. */
export class InboundHttp {
  readonly #conn: Conn;
  readonly #env: Env;
  readonly #owner: HttpOwner;
  readonly #reader: HttpReader;
  readonly #silence: Watchdog;
  #head: HttpHead | null = null;
  #body: Buffer[] = [];
  #snapshot: SnapshotBody | null = null;
  /** Number of bytes that the request body may still grow by. */
  #room = 0;
  #from = 0n;
  /** A request is complete, and we have not responded yet. */
  #isAsked = false;
  /** The connection has become a stream, and belongs to the peer's link. */
  #isStream = false;
  #isClosingSoon = false;
  #isOver = false;

  constructor(env: Env, conn: Conn, owner: HttpOwner) {
    this.#conn = conn;
    this.#env = env;
    this.#owner = owner;
    this.#reader = new HttpReader({
      onHead: (head) => this.#begin(head),
      onBody: (chunk) => this.#add(chunk),
      onEnd: () => this.#complete(),
    });
    conn.onData = (chunk) => this.data(chunk);
    conn.onClose = () => this.#over();
    conn.onClosingSoon = () => {
      this.#isClosingSoon = true;
    };
    this.#silence = new Watchdog(env.timers, () => this.close());
    this.#silence.start(IDLE_MS);
  }

  /** Member that sent the last request; 0n for a stranger. */
  get from(): bigint {
    return this.#from;
  }

  data(chunk: Buffer): void {
    if (this.#isOver || this.#isStream) return;
    try {
      this.#reader.push(chunk);
    } catch (err) {
      if (!isMalformed(err)) throw err;
      this.close();
    }
  }

  #begin(head: HttpHead): void {
    // Refuse pipelined requests, whose responses could get out of order or pile up. No member pipelines its requests.
    if (this.#isOver || this.#isAsked || this.#conn.pendingBytes > UNREAD_BYTES_MAX) return this.close();
    this.#silence.start(SNAPSHOT_STALL_MS);
    this.#head = head;
    this.#body = [];
    const path = head.line[1];
    const isMember =
      !isOfPage(head) && path.startsWith('/raft') && refusalOf(head.headers, this.#owner.identity) === null;
    this.#room = isMember ? BODY_BYTES_MAX : STRANGER_BYTES_MAX;
    if (isMember && path === '/raft/snapshot') {
      const { codec, handlers } = this.#owner;
      this.#snapshot = new SnapshotBody(codec, this.#conn, ({ from, term, meta, v2Store }) => {
        const stranger = this.#owner.admit({ ...callerOf(head.headers), from }, this.#conn.remote);
        return stranger === null ? handlers.onDatabase(from, term, meta, v2Store) : null;
      });
    }
  }

  #add(chunk: Buffer): void {
    this.#silence.progress();
    if (this.#snapshot !== null) {
      this.#owner.onReceived(this.#from, chunk.length);
      return this.#snapshot.push(chunk);
    }
    this.#room -= chunk.length;
    if (this.#room < 0) return this.close();
    this.#body.push(chunk);
  }

  #complete(): void {
    const head = this.#head;
    if (head === null || this.#isOver) return;
    const [method, path] = head.line;
    const caller = callerOf(head.headers);
    this.#from = caller.from;
    this.#isAsked = true;
    // Stop the silence timeout: the client now waits for us, and a large database takes minutes to store.
    this.#silence.stop();
    if (isOfPage(head)) return this.#refuse(403, FOR_MEMBERS, `a web page came: ${FOR_MEMBERS}`);
    const stream = /^\/raft\/stream\/(message|msgapp)\/([0-9a-f]+)$/.exec(path);
    if (stream !== null && method === 'GET') {
      return this.#stream(stream[1] as StreamType, parseHex(stream[2] as string) ?? 0n, caller, head.headers);
    }
    const snapshot = this.#snapshot;
    if (snapshot !== null) {
      return snapshot.end((failure) => {
        this.#snapshot = null;
        this.#respond(failure === null ? NO_CONTENT : text(500, failure));
      });
    }
    const body = Buffer.concat(this.#body);
    this.#body = [];
    if (path === '/raft/snapshot') {
      const refused = refusalOf(head.headers, this.#owner.identity);
      return this.#refuse(412, refused?.text ?? '', refused?.reason ?? '');
    }
    if (path === '/raft' && method === 'POST') return this.#message(body, caller, head.headers);
    const { identity, handlers } = this.#owner;
    const call = { method, path, from: caller.from, clusterId: head.headers.get('x-etcd-cluster-id'), body };
    const isKnown = serveEtcd(call, identity, handlers, this.#env.clock.wall(), (response) => this.#respond(response));
    if (isKnown) return;
    this.#owner.onRefusedClient(`an HTTP request came: ${FOR_MEMBERS}`, 0n, this.#conn.remote);
    this.#respond(text(400, FOR_MEMBERS));
  }

  #stream(type: StreamType, from: bigint, caller: Caller, headers: ReadonlyMap<string, string>): void {
    const { identity } = this.#owner;
    if (headers.has(KEEL) && !headers.has(FRAMES_REFUSED)) {
      // Omit the cluster ID header. That tells the dialer that this member is no longer an etcd, so it returns to frames.
      return this.#respond(text(400, 'this member speaks frames'), {});
    }
    const refused = refusalOf(headers, identity);
    if (refused !== null) return this.#refuse(412, refused.text, refused.reason);
    if (this.#owner.isRemoved(from)) {
      return this.#refuse(410, 'removed member', `member ${hex(from)} has been removed from the cluster`);
    }
    const to = headers.get('x-raft-to') ?? '';
    if (to !== hex(identity.memberId)) {
      const reason = `member ID mismatch: this is member ${hex(identity.memberId)}, not ${to}`;
      return this.#refuse(412, 'to field mismatch', reason);
    }
    const own = { ...this.#ownHeaders(), [INCARNATION]: identity.incarnation ?? '' };
    const stranger = this.#owner.admit({ ...caller, from }, this.#conn.remote);
    if (stranger !== null)
      return this.#respond(text(caller.incarnation === '' ? 404 : UNCONFIRMED, stranger.message), own);
    this.#owner.onEtcdMember(from);
    this.#isStream = true;
    // The body has no length, so it lasts as long as the connection. X-Accel-Buffering stops nginx from buffering it.
    const head = {
      ...own,
      'X-Server-Version': identity.version,
      [KEEL]: KEEL_VERSION,
      Connection: 'close',
      'X-Accel-Buffering': 'no',
    };
    this.#conn.write(httpMessage('HTTP/1.1 200 OK', head, null));
    this.#owner.onStream(from, type, this.#conn);
    this.#owner.onHttpClosed(this);
  }

  #message(body: Buffer, caller: Caller, headers: ReadonlyMap<string, string>): void {
    const refused = refusalOf(headers, this.#owner.identity);
    if (refused !== null) return this.#refuse(412, refused.text, refused.reason);
    if (this.#owner.isRemoved(caller.from)) {
      const reason = `member ${hex(caller.from)} has been removed from the cluster`;
      return this.#refuse(403, 'cannot process message from removed member', reason);
    }
    let received: Received | null;
    try {
      received = this.#owner.codec.decode(body);
    } catch (err) {
      if (!isMalformed(err)) throw err;
      return this.#respond(text(400, 'error unmarshalling raft message'));
    }
    const stranger = this.#owner.admit(caller, this.#conn.remote);
    // Do not respond with 403, which would tell the caller that it was removed.
    if (stranger !== null) return this.#respond(text(503, stranger.message));
    this.#owner.onReceived(caller.from, body.length);
    this.#owner.onEtcdMember(caller.from);
    if (received !== null) this.#owner.onEtcdMessage(received);
    this.#respond(NO_CONTENT);
  }

  #refuse(status: number, body: string, reason: string): void {
    this.#owner.onRefusedClient(reason, this.#from, this.#conn.remote);
    this.#respond(text(status, body));
  }

  #ownHeaders(): Record<string, string> {
    return { 'X-Etcd-Cluster-ID': hex(this.#owner.identity.clusterId) };
  }

  #respond({ status, type, body }: EndpointResponse, headers = this.#ownHeaders()): void {
    if (this.#isOver) return;
    this.#isAsked = false;
    this.#silence.start(IDLE_MS);
    const line = `HTTP/1.1 ${status} ${REASONS[status] ?? 'Internal Server Error'}`;
    const all = {
      ...headers,
      ...(type !== '' && { 'Content-Type': type }),
      ...(this.#isClosingSoon && { Connection: 'close' }),
    };
    this.#conn.write(httpMessage(line, all, status === 204 ? null : body));
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#silence.stop();
    this.#snapshot?.abort();
    this.#owner.onHttpClosed(this);
  }

  close(): void {
    if (this.#isOver) return;
    this.#conn.destroy();
    this.#over();
  }
}

/** Whether a web page has sent the request. A browser adds an Origin header to every POST, and members never send that header. */
function isOfPage({ headers }: HttpHead): boolean {
  return headers.has('origin');
}
