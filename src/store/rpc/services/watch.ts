import type { WatchCreateRequest, WatchId } from '../../../base/wire/index.js';
import { decodeWatchRequest, Watch, WatchKind, WireError } from '../../../base/wire/index.js';
import type { WatchStream } from '../../mvcc/index.js';
import type { MemberApi, ServerError } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import { OK, statusOf, undecodableInStream } from '../errors.js';
import type { Limiter } from '../interceptors/limits/limiter.js';
import { WatchSender } from '../streaming/watch-sender.js';
import type { Route, StreamContext } from './route.js';
import { stream } from './route.js';
import { refusedReason, WatchPermits } from './watch-permits.js';

/** etcdserverpb.Watch. */
export const watchRoutes: Route[] = [
  stream(Watch.Watch, (member, call, context) => new WatchCall(member, call, context), { access: 'by-request' }),
];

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
  /** Null: permissions are checked only when a watcher is created, as in etcd. */
  readonly #permits: WatchPermits | null;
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
    this.#permits = context.recheckWatches ? new WatchPermits(member.guard, this.#watchers) : null;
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
    if (!guard.enabled && this.#permits === null) {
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
        this.#watchers.refuse(refusedReason(statusOf(err)));
        this.#next();
      },
    };
    guard.toRead(key, request.rangeEnd, this.#call, refused, ({ username }) => {
      const id = this.#addWatcher(request);
      if (id !== null) this.#permits?.add(id, { username, key, rangeEnd: request.rangeEnd });
      this.#next();
    });
  }

  #addWatcher(request: WatchCreateRequest): WatchId | null {
    this.#call.trace?.served(OK);
    const id = this.#watchers.create(request);
    if (id !== null) this.#call.span?.beginOperation(id, request);
    return id;
  }

  #cancel(id: WatchId): void {
    this.#call.span?.endOperation(id);
    this.#permits?.delete(id);
    this.#watchers.cancel(id);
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
    this.#permits?.close();
    this.#watchers.close();
    this.#sender.close();
  }
}
