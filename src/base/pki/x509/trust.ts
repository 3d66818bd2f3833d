import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { RealDate } from '../../util/time/real-timers.js';
import { checkConstraints, checkHost } from './hosts.js';
import { Certificate, idOf } from './parse.js';
import { hasValidPolicies } from './policies.js';
import { SentCertificates } from './sent-certificates.js';
import { checkSignature, isSupported } from './signature.js';
import type { Now, Verified } from './verified-chains.js';
import { keyOf, VerifiedChains } from './verified-chains.js';

const USAGES = { server: idOf('1.3.6.1.5.5.7.3.1'), client: idOf('1.3.6.1.5.5.7.3.2') };
const ANY_USAGE = idOf('2.5.29.37.0');
/** Signatures checked for one peer, as in Go: a peer can send certificates that form very many chains. */
const SIGNATURES_MAX = 100;
const PEM = /^-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----([^-]*)-----END/gm;

/** A server must have the host that was dialed. */
export type Role = { readonly usage: 'client' } | { readonly usage: 'server'; readonly host: string };

/**
 * Trusted authorities. Verifies certificates by the rules of Go's crypto/x509, since etcd's users have certificates that
 * OpenSSL refuses, and rely on refusals that OpenSSL does not make. Node lets neither be configured. OpenSSL still does the
 * handshake, in which the peer proves that it has the key of its certificate.
 */
export class Trust {
  readonly #roots: Certificate[] = [];
  readonly #verified = new VerifiedChains();
  readonly #sent = new SentCertificates();

  /** @param pem each certificate in it is trusted by itself: an intermediate needs no root */
  constructor(pem: string) {
    for (const [, base64] of pem.matchAll(PEM)) {
      try {
        this.#roots.push(new Certificate(Buffer.from(base64!, 'base64')));
      } catch {
        // Go skips these too: lists of systems have some.
      }
    }
  }

  /**
   * Verifies the peer of a finished handshake. Nothing may be read or written before.
   * @returns its certificate, followed by the issuers that it sent and those of the verified chain
   * @throws Error with Go's text
   */
  verifyPeer(socket: TLSSocket, role: Role, presented: readonly Buffer[] = presentedBy(socket)): Certificate[] {
    if (presented.length === 0) throw new Error(`tls: ${role.usage} didn't provide a certificate`);
    return certificatesOf(() => this.#verifySent(socket, role, presented));
  }

  /**
   * Verifies a peer that other authorities have accepted. No validity period counts: the peer's certificate may have expired since
   * its handshake, and a renewed authority may not have been valid then.
   * @param known the earlier result of `verifyPeer`. @returns and @throws as that does
   */
  verifyAgain(known: readonly Certificate[], role: Role): Certificate[] {
    const raws = known.map(({ raw }) => raw);
    return certificatesOf(() => this.#verifyCached(raws, () => known, role, null));
  }

  #verifySent(socket: TLSSocket, role: Role, presented: readonly Buffer[]): Verified {
    const verify = (all: readonly Buffer[]): Verified =>
      this.#verifyCached(all, () => all.map((raw) => new Certificate(raw)), role, RealDate.now());
    try {
      return verify(presented);
    } catch (err) {
      // The peer may have sent more: an intermediate that was renewed, or signed by a second root.
      const result = this.#sent.verify(socket, presented, verify);
      if (result === null) throw err;
      return result;
    }
  }

  /** @param presented leaf first. @returns a chain from the leaf to a trusted certificate. @throws Error with Go's text */
  verify(presented: readonly Certificate[], role: Role, now: number): readonly Certificate[] {
    const raws = presented.map(({ raw }) => raw);
    return this.#verifyCached(raws, () => presented, role, now).chain;
  }

  /** The leaf and a server's host are checked each time. Only the parsing and the search for a chain are saved. */
  #verifyCached(raws: readonly Buffer[], parse: () => readonly Certificate[], role: Role, now: Now): Verified {
    const key = keyOf(role.usage, raws);
    const cached = this.#verified.get(key, now);
    const presented = cached?.presented ?? parse();
    const leaf = presented[0]!;
    const why = checkAlone(leaf, now) ?? (role.usage === 'server' ? checkHost(leaf, role.host) : null);
    if (why !== null) throw new Error(why);
    if (cached !== undefined) return cached;
    const verified = { presented, chain: this.#findChain(presented, USAGES[role.usage], now) };
    this.#verified.set(key, verified);
    return verified;
  }

  #findChain(presented: readonly Certificate[], usage: string, now: Now): Certificate[] {
    const leaf = presented[0]!;
    if (!isSupported(leaf.key)) throw new Error('x509: unsupported type or size of public key');
    let refusal: string | null = null;
    const search = { intermediates: presented.slice(1), now, signatures: 0, hint: '' };
    for (const chain of this.#roots.some(({ raw }) => raw.equals(leaf.raw)) ? [[leaf]] : this.#chains([leaf], search)) {
      refusal = checkChain(chain, usage);
      if (refusal === null) return chain;
    }
    throw new Error(refusal ?? `x509: certificate signed by unknown authority${search.hint}`);
  }

  /** Yields each way from the end of `chain` to a root. */
  *#chains(chain: readonly Certificate[], search: Search): Generator<Certificate[]> {
    const child = chain.at(-1)!;
    for (const parents of [this.#roots, search.intermediates]) {
      const isRoot = parents === this.#roots;
      for (const parent of parents) {
        if (!parent.subject.equals(child.issuer) || chain.some((below) => isSameEntity(below, parent))) continue;
        if (++search.signatures > SIGNATURES_MAX) return;
        let why = checkSignature(child, parent) ?? checkAlone(parent, search.now);
        if (!isRoot && !parent.isCa) why ??= 'x509: certificate is not authorized to sign other certificates';
        if (chain.length - 1 > parent.pathLengthMax) why ??= 'x509: too many intermediates for path length constraint';
        if (why !== null) {
          search.hint ||= ` (possibly because of "${why}" while trying to verify candidate authority certificate ${JSON.stringify(parent.commonName)})`;
        } else if (isRoot) yield [...chain, parent];
        else yield* this.#chains([...chain, parent], search);
      }
    }
  }
}

/** @returns each certificate of the result once, the leaf first. @throws Error with Go's text */
function certificatesOf(verify: () => Verified): Certificate[] {
  try {
    const { presented, chain } = verify();
    return [...presented, ...chain.filter((one) => !presented.some(({ raw }) => raw.equals(one.raw)))];
  } catch (err) {
    throw new Error(`tls: failed to verify certificate: ${(err as Error).message}`);
  }
}

interface Search {
  readonly intermediates: readonly Certificate[];
  readonly now: Now;
  signatures: number;
  /** Why the first possible issuer was not accepted. */
  hint: string;
}

/** @returns the peer's certificate and the issuers that OpenSSL finds for it by name and key identifier; none is verified */
export function presentedBy(socket: TLSSocket): Buffer[] {
  const seen = new Set<DetailedPeerCertificate>();
  // A root is its own issuer.
  for (let at = socket.getPeerCertificate(true); at?.raw !== undefined && !seen.has(at); at = at.issuerCertificate) {
    seen.add(at);
  }
  // Deno gives plain Uint8Arrays. A copy would lie in Node's pool of buffers, and a cached certificate would retain that.
  return [...seen].map(({ raw }) => Buffer.from(raw.buffer, raw.byteOffset, raw.length));
}

function isSameEntity(a: Certificate, b: Certificate): boolean {
  const names = ({ altNames }: Certificate): Buffer => Buffer.concat((altNames ?? []).map(({ raw }) => raw));
  return a.subject.equals(b.subject) && a.spki.equals(b.spki) && names(a).equals(names(b));
}

function checkAlone({ hasUnknownCritical, notBefore, notAfter }: Certificate, now: Now): string | null {
  if (hasUnknownCritical) return 'x509: unhandled critical extension';
  if (now === null || (notBefore <= now && now <= notAfter)) return null;
  const text = (time: number): string => new Date(time).toISOString().replace(/\.\d+/, '');
  const bound = now < notBefore ? `before ${text(notBefore)}` : `after ${text(notAfter)}`;
  return `x509: certificate has expired or is not yet valid: current time ${text(now)} is ${bound}`;
}

function checkChain(chain: readonly Certificate[], usage: string): string | null {
  if (!chain.every(({ usages }) => usages.length === 0 || usages.includes(usage) || usages.includes(ANY_USAGE))) {
    return 'x509: certificate specifies an incompatible key usage';
  }
  if (!hasValidPolicies(chain)) return 'x509: no valid chains built: invalid policies';
  const name = checkConstraints(chain);
  return name && `x509: a root or intermediate certificate is not authorized to sign for this name: ${name}`;
}
