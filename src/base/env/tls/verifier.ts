import type { TLSSocket } from 'node:tls';
import type { Certificate } from '../../pki/x509/parse.js';
import type { Role, Trust } from '../../pki/x509/trust.js';
import type { Logger } from '../../util/interfaces/log.js';
import { remoteOf } from '../../util/net/addresses.js';
import { CLOSING_SOON } from '../../util/net/closing-soon.js';
import { checkAllowed, checkRevoked } from './check.js';
import type { Revocations } from './revocation.js';
import type { TlsFiles } from './tls-files.js';

/** A connection ends at most three polls and LAST_CLOSE_MS after its file has changed. The manual promises 15 s. */
export const POLL_MS = 2000;
/** The checks of many connections are spread over this time, and so are the handshakes of the clients that come back. */
const SWEEP_MS = 2000;
/** Time from CLOSING_SOON to the close. */
const GRACE_MS = 4000;
/** Time from the start of a sweep to its last close. On a busy member the sweep runs late, and the grace shrinks. */
const LAST_CLOSE_MS = 8000;

/** Pause between two turns of a sweep, and the numbers of connections that one turn checks. */
const TURN_MS = 10;
const TURN_CHECKS_MIN = 8;
export const TURN_CHECKS_MAX = 256;

/** What a certificate is judged by. */
interface Basis {
  readonly trust: Trust;
  readonly revocations: readonly Revocations[] | Error;
}

/** The other end of an open connection, with what it was last judged by. */
interface Accepted extends Basis {
  readonly role: Role;
  /** Its certificate, followed by the issuers that are known for it. */
  readonly chain: readonly Certificate[];
}

/**
 * Decides whether the certificate at the other end is accepted: at the handshake, and again whenever the CAs or the revocation lists
 * have changed. A handshake goes by the files as they are. An open connection is judged only by a file that has settled, since a bundle
 * that is half written can look valid. A file that is missing, invalid or on a mount that hangs never settles.
 */
export class Verifier {
  readonly #files: TlsFiles;
  readonly #log: Logger;
  /** Null during the handshake. */
  readonly #open = new Map<TLSSocket, Accepted | null>();
  #poller: NodeJS.Timeout | null = null;
  #isSweeping = false;

  constructor(files: TlsFiles, log: Logger) {
    this.#files = files;
    this.#log = log.with({ caller: 'base/env/tls/verifier.ts' });
  }

  /** Polls the files while this socket is open. Call it as the handshake begins, so that a slow one does not end with stale files. */
  follow(socket: TLSSocket): void {
    this.#open.set(socket, null);
    socket.once('close', () => this.#open.delete(socket));
    this.#poller ??= setInterval(() => this.#poll(), POLL_MS).unref();
  }

  /**
   * Verifies the peer of a finished handshake. Nothing may be read or written before.
   * @returns its certificate, followed by its issuers
   * @throws Error with Go's text
   */
  verifyPeer(socket: TLSSocket, role: Role): readonly Certificate[] {
    const basis = { trust: this.#files.credentials.trust!, revocations: this.#files.revocations.get() };
    return this.#judge(socket, { ...basis, role, chain: basis.trust.verifyPeer(socket, role) });
  }

  /** @param peer has a chain that its `trust` has verified. @throws Error with the reason for a refusal */
  #judge(socket: TLSSocket, peer: Accepted): readonly Certificate[] {
    const { chain, revocations } = peer;
    const why =
      checkAllowed(this.#files.settings, chain[0]!) ??
      (revocations instanceof Error ? revocations.message : checkRevoked(revocations, chain));
    if (why !== null) throw new Error(why);
    if (this.#open.has(socket)) this.#open.set(socket, peer);
    return chain;
  }

  #poll(): void {
    if (this.#open.size === 0) {
      clearInterval(this.#poller!);
      this.#poller = null;
      return;
    }
    for (const file of [this.#files.authorities, this.#files.revocations]) void file.poll().then(() => this.#sweep());
  }

  /** @returns what the settled files say, or null if `last` has judged by that already */
  #newBasis(last: Basis): Basis | null {
    const { authorities, revocations: lists } = this.#files;
    const trust = authorities.isSettled ? this.#files.credentials.trust! : last.trust;
    const revocations = lists.isSettled && !(lists.get() instanceof Error) ? lists.get() : last.revocations;
    return trust === last.trust && revocations === last.revocations ? null : { trust, revocations };
  }

  #sweep(): void {
    if (this.#isSweeping) return;
    const due: TLSSocket[] = [];
    for (const [socket, peer] of this.#open) if (peer !== null && this.#newBasis(peer) !== null) due.push(socket);
    const total = due.length;
    if (total === 0) return;
    const began = performance.now();
    const turn = (): void => {
      const elapsedMs = performance.now() - began;
      const graceMs = Math.max(0, Math.min(GRACE_MS, LAST_CLOSE_MS - elapsedMs));
      const behind = Math.ceil(due.length - total * (1 - elapsedMs / SWEEP_MS));
      const count = Math.min(Math.max(behind, TURN_CHECKS_MIN), TURN_CHECKS_MAX);
      for (const socket of due.splice(-count)) this.#recheck(socket, graceMs);
      this.#isSweeping = due.length > 0;
      // The other file may have settled during this sweep.
      setTimeout(this.#isSweeping ? turn : () => this.#sweep(), TURN_MS).unref();
    };
    turn();
  }

  #recheck(socket: TLSSocket, graceMs: number): void {
    const peer = this.#open.get(socket);
    const basis = peer && this.#newBasis(peer);
    if (!peer || !basis) return;
    try {
      const chain = basis.trust === peer.trust ? peer.chain : basis.trust.verifyAgain(peer.chain, peer.role);
      this.#judge(socket, { ...basis, role: peer.role, chain });
    } catch (err) {
      this.#open.delete(socket);
      this.#log.warn('closing a connection whose certificate is no longer accepted', {
        'remote-addr': remoteOf(socket),
        'common-name': peer.chain[0]!.commonName,
        error: (err as Error).message,
      });
      setTimeout(() => socket.destroy(), graceMs).unref();
      socket.emit(CLOSING_SOON);
    }
  }
}
