/** The part of --allow-peer-tls-change that a member with an ID needs. DESIGN.md, "Turning TLS on and off", has the rules. */

import { hex } from '../../../base/util/bytes/hex.js';
import { sha256 } from '../../../base/util/bytes/sha.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { MembersResponse } from '../../peer/index.js';
import { hasTls, isGiven, isMembersResponse, withoutTls } from '../../peer/index.js';
import type { InitialMember, MemberConfig } from '../config.js';
import { followsTlsChange, requestTimeoutMs } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';
import type { MemberParts } from '../replication/parts.js';
import type { PeerList } from '../replication/peer-list.js';
import type { Inspector } from './inspector.js';

export interface TlsChangeParts extends MemberParts {
  readonly peers: PeerList;
  readonly inspector: Inspector;
  readonly removal: { refused(by: bigint): void };
}

/** Whether this member has TLS, and may have peers that do not. */
export function expectsPlaintextPeers(config: MemberConfig): boolean {
  return followsTlsChange(config) && hasTls(config.advertisePeerUrls);
}

/**
 * Whether this member, which has TLS, believes an answer for which nothing vouches.
 * @param record its stored members. If they no longer include it, the others tell whether its cluster had TLS.
 */
export function trustsPlaintext(config: MemberConfig, record: readonly InitialMember[] = []): boolean {
  const own = record.find(({ name, peerUrls }) => name === config.name || isGiven(peerUrls, config.advertisePeerUrls));
  const recordedUrls = own?.peerUrls ?? record.flatMap(({ peerUrls }) => peerUrls);
  return config.allowPeerTlsChange === true && hasTls(config.advertisePeerUrls) && !hasTls(recordedUrls);
}

/** Draws the incarnation of a start. If it is the hash of a stored secret, a later start without TLS can prove to be the same member. */
export function drawIncarnation({ crypto, disk }: Env, config: MemberConfig): string {
  if (!expectsPlaintextPeers(config)) return crypto.randomBytes(8).toString('hex');
  const secret = crypto.randomBytes(16).toString('hex');
  bestEffort(() => setNote(disk, config.dataDir, 'tls.proof', secret));
  return incarnationFrom(secret);
}

function incarnationFrom(secret: string): string {
  return sha256(secret).toString('hex', 0, 8);
}

export class TlsChange {
  readonly #parts: TlsChangeParts;
  /** The URLs whose response is outstanding. */
  readonly #asked = new Set<string>();

  constructor(parts: TlsChangeParts) {
    this.#parts = parts;
    const { env, config, peers, membership } = parts;
    if (trustsPlaintext(config, membership.all()))
      peers.joinedAt = readNote(env.disk, config.dataDir, 'joined.urls')?.split(',') ?? [];
  }

  /** Called in each round of the reconciler. */
  check(): void {
    const { env, config, peers, inspector, membership } = this.#parts;
    if (!expectsPlaintextPeers(config)) return;
    const own = peers.listed?.find(({ name }) => name === config.name);
    env.net.acceptPlaintext?.(own !== undefined && !hasTls(own.peerUrls));
    const isTrusting = inspector.state === 'starting' && trustsPlaintext(config, membership.all());
    if (inspector.state === 'stopping') this.#findRestartedPeers();
    if (isTrusting && inspector.isStranded) this.#askWhetherRemoved();
    if (!isTrusting && peers.joinedAt.length > 0) {
      peers.joinedAt = [];
      bestEffort(() => setNote(env.disk, config.dataDir, 'joined.urls', null));
    }
  }

  /** A terminating pod gets no new list, so only the peer itself can tell that it has come back without TLS. */
  #findRestartedPeers(): void {
    const { hub, peers } = this.#parts;
    this.#askDisconnected((id, url, { list }) => {
      const proof = list?.tlsProof;
      if (typeof proof === 'string' && hub.incarnationsOf(id).includes(incarnationFrom(proof))) peers.proven(id, url);
    });
  }

  /** This member may have stopped before its removal, and the cluster may have turned TLS off since. */
  #askWhetherRemoved(): void {
    const { memberId, membership, backend, inspector, removal } = this.#parts;
    this.#askDisconnected((id, _url, { members, appliedIndex = 0 }) => {
      // A member that is still joining is missing from older records too.
      if (membership.get(memberId) === undefined) return;
      const isRemoved = appliedIndex > backend.appliedIndex && members.every((member) => member.id !== hex(memberId));
      if (isRemoved && inspector.isStranded) removal.refused(id);
    });
  }

  #askDisconnected(onRecord: (id: bigint, url: string, record: MembersResponse) => void): void {
    const { inspector, hub, config, clusterId } = this.#parts;
    for (const { id, peerUrls, isConnected } of inspector.facts().members) {
      for (const url of withoutTls(peerUrls)) {
        if (isConnected || this.#asked.has(url)) continue;
        this.#asked.add(url);
        hub.requestAt([url], 'members', {}, requestTimeoutMs(config), (err, record) => {
          this.#asked.delete(url);
          if (err === null && isMembersResponse(record) && record.clusterId === hex(clusterId))
            onRecord(id, url, record);
        });
      }
    }
  }
}
