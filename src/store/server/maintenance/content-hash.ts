import type { Logger } from '../../../base/util/interfaces/log.js';
import type { ResponseOf } from '../../peer/index.js';
import type { KeysHash } from '../../storage/backend/index.js';
import type { MemberParts } from '../replication/parts.js';
import { HashTrail } from './hash-trail.js';

export type ContentReport = NonNullable<ResponseOf<'state-hashes'>['content']>;

export interface ContentHashParts extends Pick<MemberParts, 'backend' | 'mvcc' | 'lessor' | 'auth'> {
  readonly log: Logger;
}

/**
 * Hash of the keys, the IDs of the leases, and the access that users and roles give. Members compare it if some of them have no state
 * hash, since their stores came from etcd. It begins with one scan of the keys, at the same entry on all members, and then follows the applies.
 */
export class ContentHash {
  readonly #parts: ContentHashParts;
  /** Its points lack the base of `#keys`, which is known only after the scan. */
  readonly #trail: HashTrail;
  /** The hash to which the trail belongs. During the install of a snapshot, the backend already has the next one. */
  #keys: KeysHash | null;
  #index: number;

  /** @param every entries between two spaced points */
  constructor(parts: ContentHashParts, every: number) {
    this.#parts = parts;
    this.#trail = new HashTrail(every);
    this.#keys = parts.backend.keysHash;
    this.#index = parts.backend.appliedIndex;
  }

  get hasBegun(): boolean {
    return this.#keys !== null;
  }

  /** Begins anew, within the apply of the entry at `index`. Calls back once the hash can be compared. */
  begin(index: number, cb: () => void): void {
    const { backend, mvcc, log } = this.#parts;
    const { currentRev, compactRev } = mvcc;
    const keys = backend.beginKeysHash(index);
    this.#keys = keys;
    this.#trail.clear();
    mvcc.hashKv(currentRev, (err, result) => {
      if (this.#keys !== keys || mvcc.closed) return;
      // A snapshot that interrupts the scan makes it begin again, on rows that may be compacted further.
      if (result === null || typeof result === 'string' || result.compactRevision !== compactRev) {
        if (err !== null) log.warn('cannot read the keys to compare them with the peers', { error: err.message });
        this.#keys = null;
        return;
      }
      backend.completeKeysHash(keys, result.hash);
      log.info('read the keys to compare them with the peers', { 'applied-index': index, revision: currentRev });
      cb();
    });
  }

  applied(index: number): void {
    const { lessor, auth } = this.#parts;
    this.#index = index;
    if (this.#keys !== null) this.#trail.note(index, this.#keys.written ^ lessor.idsHash ^ auth.accessHash);
  }

  /** Called when a snapshot has replaced this member's state. */
  replaced(): void {
    this.#keys = this.#parts.backend.keysHash;
    this.#trail.clear();
  }

  report({ withRecent }: { readonly withRecent: boolean }): ContentReport {
    const base = this.#keys?.base ?? null;
    const points = base === null ? [] : this.#trail.points({ withRecent });
    return {
      isNeeded: this.#parts.backend.stateHash < 0,
      appliedIndex: this.#index,
      since: this.#keys?.since ?? 0,
      isScanning: this.#keys !== null && base === null,
      points: points.map(([index, hash]) => [index, (hash ^ (base ?? 0)) >>> 0]),
    };
  }
}

/**
 * Whether these members need a content hash, and cannot come to a common one unless they begin anew. A member lacks the newest one if it
 * has passed that entry in a snapshot or as an earlier release, or has crashed during its scan.
 */
export function mustBegin(reports: readonly ContentReport[]): boolean {
  if (reports.length < 2 || !reports.some(({ isNeeded }) => isNeeded)) return false;
  if (reports.some(({ isScanning }) => isScanning)) return false;
  const newest = Math.max(...reports.map(({ since }) => since));
  return newest === 0 || reports.some(({ since, appliedIndex }) => since < newest && appliedIndex >= newest);
}
