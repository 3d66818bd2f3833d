import { hex } from '../../../base/util/bytes/hex.js';
import type { Timers } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { ClusterMemberAttrSetRequest, InternalKind } from '../../../base/wire/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { COPIES_HAVE_NO_KEYS } from '../data-dir/markers.js';
import type { ServerError } from '../errors.js';
import type { Propose } from '../state/results.js';

export interface PublisherParts {
  readonly env: { readonly timers: Timers };
  readonly log: Logger;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly config: Pick<MemberConfig, 'name' | 'advertiseClientUrls' | 'trial'>;
  readonly raft: { readonly lastIndex: number };
  readonly hub: Pick<PeerHub, 'metrics' | 'runsEtcd'>;
  readonly proposer: { readonly propose: Propose };
}

/**
 * Interval between attempts, ms. An attempt lost with its leader fails only after the whole request timeout, so the next attempt does not
 * wait for that failure. Publishing is idempotent.
 */
const RETRY_MS = 1000;

/** Publishes this member's name and client URLs through the log, and retries until applied. The member then serves clients. */
export class Publisher {
  /** Whether the attributes are applied. */
  isDone = false;
  readonly #parts: PublisherParts;
  readonly #body: Buffer;
  readonly #published: () => void;
  readonly #isJoining: boolean;
  #stopped = false;

  constructor(parts: PublisherParts, published: () => void) {
    this.#parts = parts;
    const { memberId, config } = parts;
    this.#body = ClusterMemberAttrSetRequest.encode({
      memberId,
      memberAttributes: { name: config.name, clientUrls: [...config.advertiseClientUrls] },
    });
    this.#published = published;
    this.#isJoining = parts.raft.lastIndex === 0 && !config.trial;
  }

  start(): void {
    if (this.isDone || this.#stopped) return;
    this.#parts.env.timers.set(RETRY_MS, () => this.start());
    this.propose();
  }

  /** Proposes the attributes once. After they are applied, such an entry changes nothing. */
  propose(): void {
    this.#parts.proposer.propose(InternalKind.CLUSTER_MEMBER_ATTR_SET, this.#body, this);
  }

  ok(): void {
    if (this.isDone || this.#stopped) return;
    this.isDone = true;
    const { log, clusterId, memberId, config, hub } = this.#parts;
    log.info('published local member to cluster through raft', {
      'local-member-id': hex(memberId),
      'cluster-id': hex(clusterId),
      attributes: { name: config.name, clientURLs: config.advertiseClientUrls },
    });
    if (this.#isJoining && hub.metrics().some(({ id }) => hub.runsEtcd(id))) log.warn(COPIES_HAVE_NO_KEYS);
    this.#published();
  }

  /** Ignored: the next attempt is already scheduled. */
  fail(_err: ServerError): void {}

  stop(): void {
    this.#stopped = true;
  }
}
