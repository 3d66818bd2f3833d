import type { Certificate } from '../../pki/x509/parse.js';
import { checkRevoked } from './check.js';
import type { FileSource } from './files.js';
import { read } from './files.js';
import type { Revocations } from './revocation.js';
import { readRevocations } from './revocation.js';
import { Watched } from './watched.js';

/** Certificate revocation list of --client-crl-file or --peer-crl-file, reloaded when it changes. */
export class RevokedList {
  readonly #list: Watched<Revocations[] | Error> | null;

  /** @param path '' for no list */
  constructor(path: string, onFailed: (err: Error) => void = () => {}) {
    this.#list = path === '' ? null : new Watched([path], (source) => load(path, source), onFailed);
  }

  async refresh(): Promise<void> {
    await this.#list?.refresh();
  }

  /** @returns null, or why a certificate is refused. An unreadable list refuses all certificates. */
  check(chain: readonly Certificate[]): string | null {
    const revoked = this.#list?.get() ?? null;
    if (revoked === null) return null;
    return revoked instanceof Error ? revoked.message : checkRevoked(revoked, chain);
  }
}

function load(path: string, source: FileSource): Revocations[] | Error {
  try {
    return readRevocations(read(path, source));
  } catch (err) {
    return err as Error;
  }
}
