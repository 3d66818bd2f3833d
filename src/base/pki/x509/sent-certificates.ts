import type { TLSSocket } from 'node:tls';
import { sha256 } from '../../util/bytes/sha.js';
import { Certificate } from './parse.js';
import { checkSignature } from './signature.js';
import type { Verified } from './verified-chains.js';

/**
 * The bytes that the process may have leaked before it stops reading for a kind of peer. So a peer that is refused again and again
 * leaves an allowance to new peers, and peers with forged certificates leave one to those whose issuer has been verified.
 */
const LEAKED_BYTES_MAX = { refusedBefore: 2 << 20, unknownIssuer: 8 << 20, knownIssuer: 12 << 20 };
/** The handshakes of one peer differ by a few bytes, and a further certificate adds more than this. */
const HANDSHAKE_BYTES_STEP = 128;

let leakedBytes = 0;

/**
 * Reads all certificates that a peer has sent, including those that OpenSSL leaves out of its chain. Node 20 and 22 never free
 * certificates that are read so. There the reads are rationed, and the allowance also bounds what this class remembers.
 */
export class SentCertificates {
  /** Intermediates that made a valid chain, by the hash of OpenSSL's chain. */
  readonly #accepted = new Map<string, Buffer[]>();
  /** The hash of OpenSSL's chain with the size of the handshake, which changes when the peer adds a missing certificate. */
  readonly #refused = new Set<string>();
  /** The issuers of accepted peers, by their public key. */
  readonly #issuers = new Map<string, Certificate>();

  /**
   * @param presented OpenSSL's chain, leaf first
   * @param verify throws if the certificates have no valid chain
   * @returns the result of `verify`, or null if there are no intermediates or they may not be read
   */
  verify(
    socket: TLSSocket,
    presented: readonly Buffer[],
    verify: (all: readonly Buffer[]) => Verified,
  ): Verified | null {
    const leaf = presented[0]!;
    const key = sha256(...presented).toString('latin1');
    const remembered = this.#accepted.get(key);
    try {
      if (remembered !== undefined) return verify([leaf, ...remembered]);
    } catch {
      // An intermediate may have expired, and the peer may have sent its successor.
      this.#accepted.delete(key);
    }
    const handshake = key + Math.floor(bytesReceived(socket) / HANDSHAKE_BYTES_STEP);
    if (!this.#mayRead(handshake, leaf)) return null;
    const sent = intermediatesOf(socket);
    if (sent.length === 0) return null;
    // A Node that leaks the certificates has taken them out of the connection. One that copies them finds them again.
    if (socket.getPeerX509Certificate()?.issuerCertificate !== undefined) return verify([leaf, ...sent]);
    for (const raw of sent) leakedBytes += raw.length;
    this.#refused.add(handshake);
    const result = verify([leaf, ...sent]);
    this.#refused.delete(handshake);
    this.#accepted.set(key, sent);
    const issuer = result.chain[1];
    if (issuer !== undefined) this.#issuers.set(issuer.spki.toString('latin1'), issuer);
    return result;
  }

  #mayRead(handshake: string, leaf: Buffer): boolean {
    if (this.#refused.has(handshake)) return leakedBytes < LEAKED_BYTES_MAX.refusedBefore;
    if (leakedBytes < LEAKED_BYTES_MAX.unknownIssuer) return true;
    return leakedBytes < LEAKED_BYTES_MAX.knownIssuer && this.#hasKnownIssuer(new Certificate(leaf));
  }

  #hasKnownIssuer(leaf: Certificate): boolean {
    const issuers = [...this.#issuers.values()];
    return issuers.some((issuer) => issuer.subject.equals(leaf.issuer) && checkSignature(leaf, issuer) === null);
  }
}

/** @returns all certificates that the peer sent after its own */
function intermediatesOf(socket: TLSSocket): Buffer[] {
  const sent: Buffer[] = [];
  for (let at = socket.getPeerX509Certificate()?.issuerCertificate; at !== undefined; at = at.issuerCertificate) {
    sent.push(at.raw);
  }
  return sent;
}

/** Counts the bytes of the handshake too, which `socket.bytesRead` does not. */
function bytesReceived(socket: TLSSocket): number {
  return (socket as { _handle?: { _parent?: { bytesRead?: number } } })._handle?._parent?.bytesRead ?? 0;
}
