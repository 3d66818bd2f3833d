import { hex } from '../../base/util/bytes/hex.js';
import { sha1 } from '../../base/util/bytes/sha.js';
import { canonicalUrl } from '../../base/util/net/addresses.js';

/**
 * Member id, equal to etcd's: the first 8 bytes, big endian, of a SHA-1 over the sorted peer URLs and the cluster token.
 * For a member added later, the decimal Unix seconds take the token's place.
 */
export function memberIdOf(peerUrls: readonly string[], token: string, addedAtSeconds: number | null = null): bigint {
  const sorted = [...peerUrls].sort();
  const tail = addedAtSeconds === null ? token : String(addedAtSeconds);
  return sha1(sorted.join(''), tail).readBigUInt64BE(0);
}

/**
 * Id of a member that rejoins: 32 bits of a hash, followed by the 32-bit nonce that the member has drawn. The hash lets any later leader
 * tell from the id alone that a learner replaces a voter. etcd's member record has no field for that.
 */
export function rejoinIdOf(peerUrls: readonly string[], nonce: number, isVoter: boolean): bigint {
  const urls = peerUrls.map((url) => canonicalUrl(url));
  const hash = memberIdOf(urls, `${isVoter ? 'voter' : 'learner'} ${nonce}`);
  return ((hash >> 32n) << 32n) | BigInt(nonce);
}

/** Returns the two ids that a leader may derive from a nonce, for a voter and for a learner, in hexadecimal. */
export function rejoinIdsOf(peerUrls: readonly string[], nonce: number): string[] {
  return [true, false].map((isVoter) => hex(rejoinIdOf(peerUrls, nonce, isVoter)));
}

/** Whether a member is a learner that has taken the place of a voter. */
export function awaitsPromotion(member: { id: bigint; peerUrls: readonly string[]; isLearner: boolean }): boolean {
  return member.isLearner && member.id === rejoinIdOf(member.peerUrls, Number(member.id & 0xffff_ffffn), true);
}

/** Cluster id, equal to etcd's: SHA-1 over the ascending member ids, 8 bytes each. Fixed at bootstrap. */
export function clusterIdOf(memberIds: readonly bigint[]): bigint {
  const sorted = [...memberIds].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const bytes = Buffer.alloc(8 * sorted.length);
  for (let i = 0; i < sorted.length; i++) bytes.writeBigUInt64BE(sorted[i] as bigint, 8 * i);
  return sha1(bytes).readBigUInt64BE(0);
}

const COUNTER_SPAN = 2 ** 8;
const START_SPAN = 2 ** 40;

/**
 * Ids of proposals and of leases: the low 16 bits of the member id, 40 bits that differ between starts, and an 8-bit counter that
 * carries into them. The low 48 bits fit a number and are the key of the completion table.
 */
export class RequestIds {
  readonly #hi16: bigint;
  #low48: number;

  /** @param start a random number, or the Unix time in ms, so that a restarted member does not repeat ids */
  constructor(memberId: bigint, start: number) {
    this.#hi16 = memberId & 0xffffn;
    this.#low48 = (Math.floor(start) % START_SPAN) * COUNTER_SPAN;
  }

  next(): number {
    this.#low48 = (this.#low48 + 1) % (START_SPAN * COUNTER_SPAN);
    return this.#low48;
  }

  /** All 64 bits, as they are written to the log. */
  full(low48: number): bigint {
    return (this.#hi16 << 48n) | BigInt(low48);
  }

  /** Whether the id was issued by this member, or by a member whose id has the same low 16 bits. */
  isOwn(id: bigint): boolean {
    return id >> 48n === this.#hi16;
  }

  low48(id: bigint): number {
    return Number(id & LOW48);
  }
}

const LOW48 = (1n << 48n) - 1n;
