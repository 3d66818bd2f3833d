import type { WatchCreateRequest, WatchId } from '../../../base/wire/index.js';
import { decodeWatchRequest, Watch, WatchKind, WireError } from '../../../base/wire/index.js';
import type { Watcher, WatchStream } from '../../mvcc/index.js';
import type { MemberApi, ServerError } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { Code, OK, statusOf, undecodableInStream } from '../errors.js';
import type { Limiter } from '../interceptors/limits/limiter.js';
import { needsLogin, StreamAccess, statusOfLoss } from '../streaming/stream-access.js';
import { WatchSender } from '../streaming/watch-sender.js';
import type { Route, StreamContext } from './route.js';
import { stream } from './route.js';

/** etcdserverpb.Watch. */
export const watchRoutes: Route[] = [
  stream(Watch.Watch, (member, call, context) => new WatchCall(member, call, context), { access: 'by-request' }),
];

/** Go's names of the codes that an auth error can have. */
const CODE_NAMES: Readonly<Record<number, string>> = {
  [Code.INVALID_ARGUMENT]: 'InvalidArgument',
  [Code.PERMISSION_DENIED]: 'PermissionDenied',
  [Code.UNAVAILABLE]: 'Unavailable',
  [Code.UNAUTHENTICATED]: 'Unauthenticated',
};

/** Formats an error for cancel_reason: as in etcd, Go's text of the whole status. */
function reasonOf({ code, message }: Status): string {
  return `rpc error: code = ${CODE_NAMES[code] ?? 'Unknown'} desc = ${message}`;
}

/**
 * Whether a watcher may be one of `etcd grpc-proxy`, which asks for these options and, unlike etcd's Go client, names no API version.
 * The proxy puts the watchers of all its clients on one stream, with the token of the first client, and never logs in again. It passes on
 * no cancellation but that of a compaction. So a watcher that loses its access is reported as compacted at its position, or the proxy's
 * clients would wait for ever.
 */
function mayBeProxied(call: StreamCall, { prevKv, progressNotify }: Watcher | WatchCreateRequest): boolean {
  const isGo = call.metadata('user-agent')?.includes('grpc-go/') === true;
  return prevKv && progressNotify && isGo && call.metadata('client-api-version') === undefined;
}

/**
 * Watch stream with any number of watchers. Decodes requests for the store's watchers. A failed
 * create does not end the stream, nor does the client's half-close.
 *
 * While the transport is full, the store sends no events and no request is read, so that neither events nor responses pile up
 * for a slow client.
 */
class WatchCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #watchers: WatchStream;
  readonly #access: StreamAccess<Watcher>;
  readonly #sender: WatchSender;
  /** The next request is read once the transport has drained. */
  #readHeld = false;
  readonly #limiter: Limiter;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext) {
    this.#member = member;
    this.#call = call;
    this.#limiter = context.limiter;
    this.#sender = new WatchSender(member, call, context.responseEnv, () => this.#resume());
    this.#watchers = member.watch.openStream(this.#sender, { progressIntervalMs: context.watchProgressMs() });
    if (call.trace !== null) call.trace.watchers = this.#watchers;
    this.#access = new StreamAccess(call, context, {
      all: () => this.#watchers.watchers.values(),
      refusalOf: ({ key, rangeEnd }) => member.guard.refusalToRead(call, key, rangeEnd),
      setPaused: (watcher, isPaused) => this.#watchers.setPaused(watcher, isPaused),
      end: (watcher, err) => this.#endWithoutAccess(watcher, err),
    });
  }

  get isResumable(): boolean {
    // A full stream may be in the middle of a message or of its fragments.
    return !this.#sender.isFull && this.#watchers.isResumable;
  }

  onMessage(message: Buffer): void {
    try {
      const request = decodeWatchRequest(message);
      if (request.kind === WatchKind.CREATE)
        return this.#limiter.admitWatch(this.#call, () => this.#create(request.request));
      if (request.kind === WatchKind.CANCEL) this.#cancel(request.request.watchId);
      else if (request.kind === WatchKind.PROGRESS) this.#watchers.progress();
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
      return;
    }
    this.#next();
  }

  #next(): void {
    if (this.#sender.isFull) this.#readHeld = true;
    else this.#call.read();
  }

  /** Creates a watcher. Reads the next request after the permission check, to keep the order of requests. */
  #create(request: WatchCreateRequest): void {
    const { guard } = this.#member;
    if (!guard.enabled) {
      this.#addWatcher(request);
      return this.#next();
    }
    const key = request.key === '' ? '\0' : request.key;
    const hadLeader = this.#member.hasLeader;
    const refused = {
      fail: (err: ServerError): void => {
        // A member that was cut off cannot know a token from a later login. Clients do not retry a rejected watch, so it waits instead.
        const isUnchecked = err.code === 'ERR_INVALID_AUTH_TOKEN' && this.#call.identity.isPending;
        if (isUnchecked && !(hadLeader && this.#member.hasLeader) && !this.#call.hasEnded) return this.#create(request);
        this.#call.trace?.served(statusOf(err));
        // The stream is about to lose watchers. Ending it now lets the client create this watcher too after its new login.
        if (this.#access.hasPaused && needsLogin(err)) return this.#call.cutOff(statusOfLoss(err));
        const resumesWithoutLogin = request.startRevision > 0 && needsLogin(err) && this.#call.identity.user === '';
        if (resumesWithoutLogin && mayBeProxied(this.#call, request))
          this.#watchers.refuseAsCompacted(request, reasonOf(statusOf(err)));
        else this.#watchers.refuse(reasonOf(statusOf(err)));
        this.#next();
      },
    };
    // Leave out the stream's login: a new watcher needs a token that has not expired.
    const { deadline, token, certificateName } = this.#call;
    guard.toRead(key, request.rangeEnd, { deadline, token, certificateName }, refused, () => {
      this.#access.keepLogin();
      this.#addWatcher(request);
      this.#next();
    });
  }

  /** Ends the whole stream if its client must log in again, and otherwise only the watcher. */
  #endWithoutAccess(watcher: Watcher, err: ServerError): void {
    if (needsLogin(err)) return this.#call.cutOff(statusOfLoss(err));
    this.#cancel(watcher.id, reasonOf(statusOf(err)), mayBeProxied(this.#call, watcher) ? watcher.next : 0);
    // Patroni and Python's etcd3 ignore a cancellation, and would wait for ever. The code lets other clients open their next stream.
    if (this.#watchers.watcherCount === 0) this.#call.cutOff({ ...statusOf(err), code: Code.UNAVAILABLE });
  }

  #addWatcher(request: WatchCreateRequest): void {
    this.#call.trace?.served(OK);
    const id = this.#watchers.create(request);
    if (id !== null) this.#call.span?.beginOperation(id, request);
  }

  #cancel(id: WatchId, reason = '', compactRevision = 0): void {
    this.#call.span?.endOperation(id);
    const watcher = this.#watchers.watchers.get(id);
    if (watcher !== undefined) this.#access.forget(watcher);
    this.#watchers.cancel(id, reason, compactRevision);
  }

  onHalfClose(): void {}

  onDrain(): void {
    this.#sender.onDrain();
  }

  #resume(): void {
    this.#watchers.resume();
    if (this.#sender.isFull || !this.#readHeld) return;
    this.#readHeld = false;
    this.#call.read();
  }

  onClose(): void {
    this.#limiter.cancelWait(this.#call);
    this.#access.close();
    this.#watchers.close();
    this.#sender.close();
  }
}
