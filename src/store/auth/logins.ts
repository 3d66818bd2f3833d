import { hmacSha256 } from '../../base/util/bytes/sha.js';
import { TextMap } from '../../base/util/collections/text-map.js';
import type { User } from '../../base/wire/index.js';
import type { AuthTables } from './auth-tables.js';
import type { AuthRefusal, Login } from './types.js';

const DIGEST_BYTES = 16;

/**
 * Decides whether a login still stands. A login ends when its user is deleted or gets a new password. Every password has a new salt, so
 * the digest of its hash tells that from the tables alone, whether they came from the log, a snapshot or the disk.
 *
 * A token that an etcd or another program has signed has no digest, and neither has a user without a password. The auth revision is compared with that of the user's last change.
 * The apply never asks this class, since members differ in how far back they know those changes.
 */
export class Logins {
  readonly #tables: AuthTables;
  readonly #digests = new WeakMap<User, string>();
  /** The auth revision at which a user was added or got its password, for the changes that were applied since the last load. */
  readonly #changedAt = new TextMap<number>();
  /** Every other user has had its password since this auth revision, or longer. */
  #loadedAt = 1;

  constructor(tables: AuthTables) {
    this.#tables = tables;
  }

  /** Returns the login that a user would get now. */
  of(username: string): Login {
    const { users, revision } = this.#tables;
    return { username, revision, digest: this.#digestOf(users.get(username)) };
  }

  /** @returns null if the login stands */
  refusalOf({ username, revision, digest }: Login): AuthRefusal | null {
    const user = this.#tables.users.get(username);
    if (digest) return digest === this.#digestOf(user) ? null : 'invalid-token';
    // These are etcd's responses to a read with such a token. After "old revision", a client logs in again.
    if (revision === 0) return 'user-empty';
    if (user === undefined) return revision < this.#tables.revision ? 'old-revision' : 'permission-denied';
    // A later revision than the current one says nothing about the changes between them.
    const since = this.#changedAt.get(username) ?? this.#loadedAt;
    return since <= revision && revision <= this.#tables.revision ? null : 'old-revision';
  }

  /** Notes that the current auth revision has added or deleted a user, or changed its password. */
  changed(username: string): void {
    if (this.#tables.users.has(username)) this.#changedAt.set(username, this.#tables.revision);
    else this.#changedAt.delete(username);
  }

  /** Notes that the tables have skipped from one auth revision to the current one, so the changes between them are unknown. */
  loaded(revisionBefore: number): void {
    if (this.#tables.revision === revisionBefore) return;
    this.#changedAt.clear();
    this.#loadedAt = this.#tables.revision;
  }

  /** The hash is the key. Its salt never reaches a client, so the holder of a token cannot test passwords against the digest. */
  #digestOf(user: User | undefined): string {
    if (user === undefined || user.password === '') return '';
    let digest = this.#digests.get(user);
    if (digest === undefined) {
      digest = hmacSha256(Buffer.from(user.password), user.name).toString('base64url', 0, DIGEST_BYTES);
      this.#digests.set(user, digest);
    }
    return digest;
  }
}
