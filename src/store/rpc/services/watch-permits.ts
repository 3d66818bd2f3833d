import type { WatchId } from '../../../base/wire/index.js';
import type { WatchStream } from '../../mvcc/index.js';
import type { AuthGuard } from '../../server/index.js';
import type { Status } from '../errors.js';
import { Code, SERVER_STATUS } from '../errors.js';

interface Permit {
  readonly username: string;
  readonly key: string;
  readonly rangeEnd: string;
}

/** Go's names of the codes that an auth error can have. */
const CODE_NAMES: Readonly<Record<number, string>> = {
  [Code.UNKNOWN]: 'Unknown',
  [Code.INVALID_ARGUMENT]: 'InvalidArgument',
  [Code.PERMISSION_DENIED]: 'PermissionDenied',
  [Code.UNAVAILABLE]: 'Unavailable',
  [Code.UNAUTHENTICATED]: 'Unauthenticated',
};

/** Formats an error for cancel_reason: as in etcd, Go's text of the whole status. */
export function refusedReason({ code, message }: Status): string {
  return `rpc error: code = ${CODE_NAMES[code] ?? 'Unknown'} desc = ${message}`;
}

/** Cancels a stream's watchers that lose their permission, after every change of users and roles. */
export class WatchPermits {
  readonly #guard: AuthGuard;
  readonly #watchers: WatchStream;
  readonly #permits = new Map<WatchId, Permit>();
  readonly #listener: { end(): void };

  constructor(guard: AuthGuard, watchers: WatchStream) {
    this.#guard = guard;
    this.#watchers = watchers;
    this.#listener = guard.onRulesChanged(() => this.#recheck());
  }

  add(id: WatchId, permit: Permit): void {
    this.#permits.set(id, permit);
  }

  delete(id: WatchId): void {
    this.#permits.delete(id);
  }

  close(): void {
    this.#listener.end();
    this.#permits.clear();
  }

  #recheck(): void {
    for (const [id, { username, key, rangeEnd }] of this.#permits) {
      if (!this.#watchers.watchers.has(id)) {
        this.#permits.delete(id);
      } else if (!this.#guard.mayStillRead(username, key, rangeEnd)) {
        this.#permits.delete(id);
        this.#watchers.cancel(id, refusedReason(SERVER_STATUS.ERR_PERMISSION_DENIED));
      }
    }
  }
}
