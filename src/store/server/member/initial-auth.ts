import type { Logger } from '../../../base/util/interfaces/log.js';
import {
  AuthRoleAddRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  decodeInternalRequest,
  EntryType,
  encodeInternalRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import { ROOT } from '../../auth/index.js';
import { readNote, setNote } from '../data-dir/markers.js';
import type { RequestIds } from '../ids.js';
import type { MemberParts } from '../replication/parts.js';

export interface InitialAuthParts extends Pick<MemberParts, 'env' | 'config' | 'raft' | 'auth' | 'membership'> {
  readonly log: Logger;
  readonly ids: RequestIds;
}

/** The auth revision after the entries of `firstEntries`. Only a client raises it further, as with `auth disable`. */
const INITIAL_AUTH_REVISION = 4;
const BEFORE_AUTH_ENABLE: readonly number[] = [
  InternalKind.AUTH_USER_ADD,
  InternalKind.AUTH_ROLE_ADD,
  InternalKind.AUTH_USER_GRANT_ROLE,
];

/**
 * Turns authentication on in a cluster that was founded with --initial-root-password-file. The entries that do so precede all proposals, so
 * every member applies them before it has published itself and serves clients (start/DESIGN.md).
 */
export class InitialAuth {
  readonly #parts: InitialAuthParts;
  /** The hash of root's password. Only a member that bootstraps the cluster has it, and only until that member first serves clients. */
  #hash: string | null;
  /** The callback of `beforeServing`, while it waits. */
  #waiting: (() => void) | null = null;

  constructor(parts: InitialAuthParts) {
    this.#parts = parts;
    this.#hash = readNote(parts.env.disk, parts.config.dataDir, 'root.hash');
  }

  /** Returns the entries for `user add root` and `auth enable`, with which this member begins its term as the leader. */
  firstEntries(): Buffer[] {
    if (this.#hash === null || this.#isDecided()) return [];
    const { ids, log } = this.#parts;
    log.info('turning authentication on, since the cluster was founded with --initial-root-password-file');
    const entry = (kind: number, body: Buffer): Buffer =>
      encodeInternalRequest(ids.full(ids.next()), '', 0, kind, body);
    const hashedPassword = Buffer.from(this.#hash).toString('base64');
    const user = { name: ROOT, password: '', hashedPassword, options: { noPassword: false } };
    // An earlier leader may have replicated only some of these entries. Applying an entry twice changes nothing.
    return [
      entry(InternalKind.AUTH_USER_ADD, AuthUserAddRequest.encode(user)),
      entry(InternalKind.AUTH_ROLE_ADD, AuthRoleAddRequest.encode({ name: ROOT })),
      entry(InternalKind.AUTH_USER_GRANT_ROLE, AuthUserGrantRoleRequest.encode({ user: ROOT, role: ROOT })),
      entry(InternalKind.AUTH_ENABLE, Buffer.alloc(0)),
    ];
  }

  /**
   * Calls `serve` once this member has published itself. If this founder has --initial-root-password-file and the first leader did not,
   * `serve` waits until authentication is on.
   */
  beforeServing(serve: () => void): void {
    const { config, log } = this.#parts;
    if (this.#hash === null || !config.initialRootPasswordFile || this.#wasEnabled()) return this.#finish(serve);
    log.error(
      'not serving clients, since a member without --initial-root-password-file has founded the cluster; ' +
        'run "keelctl user add root" and "keelctl auth enable" at that member, or start this one without the flag',
    );
    this.#waiting = serve;
  }

  tick(): void {
    if (this.#waiting !== null && this.#wasEnabled()) this.#finish(this.#waiting);
  }

  #finish(serve: () => void): void {
    const { env, config, auth, log } = this.#parts;
    this.#hash = null;
    this.#waiting = null;
    setNote(env.disk, config.dataDir, 'root.hash', null);
    if (config.initialRootPasswordFile && !auth.enabled) {
      log.warn(
        'authentication is off, and --initial-root-password-file affects only a new cluster; "keelctl auth enable" turns it on',
      );
    }
    serve();
  }

  #wasEnabled(): boolean {
    const { auth } = this.#parts;
    return auth.enabled || auth.revision > INITIAL_AUTH_REVISION;
  }

  /** Whether the log, applied or not, turns authentication on, or lets some member serve clients without it. */
  #isDecided(): boolean {
    const { raft, membership } = this.#parts;
    if (this.#wasEnabled() || membership.all().some(({ clientUrls }) => clientUrls.length > 0)) return true;
    for (let index = raft.appliedIndex + 1; index <= raft.lastIndex; index++) {
      const { type, data } = raft.log.at(index);
      if (type !== EntryType.NORMAL || data.length === 0) continue;
      if (!BEFORE_AUTH_ENABLE.includes(decodeInternalRequest(data).kind)) return true;
    }
    return false;
  }
}
