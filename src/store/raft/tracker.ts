import { assert } from '../../base/util/assert.js';
import { majority } from '../../base/util/majority.js';
import type { ConfChange } from './entry.js';
import { ConfChangeType } from './entry.js';
import { Progress } from './progress.js';
import type { VoteResult } from './quorum.js';
import { quorumValue, voteResult } from './quorum.js';
import type { ConfState, NodeId } from './types.js';

/** Current configuration, with the progress of each member, ourselves included. */
export class Tracker {
  /** Ascending by id. */
  peers: readonly Progress[] = [];
  voterCount = 0;
  readonly #maxInflightMessages: number;
  readonly #maxInflightBytes: number;
  readonly #scratch: number[] = [];

  constructor(conf: ConfState, maxInflightMessages: number, maxInflightBytes: number) {
    this.#maxInflightMessages = maxInflightMessages;
    this.#maxInflightBytes = maxInflightBytes;
    this.restore(conf);
  }

  /** Replaces the configuration with a snapshot's configuration, and forgets all progress. */
  restore(conf: ConfState): void {
    const peers = [
      ...conf.voters.map((id) => this.#make(id, false)),
      ...conf.learners.map((id) => this.#make(id, true)),
    ];
    this.#set(peers);
  }

  #make(id: NodeId, isLearner: boolean): Progress {
    return new Progress(id, isLearner, this.#maxInflightMessages, this.#maxInflightBytes);
  }

  #set(peers: Progress[]): void {
    this.peers = peers.sort((a, b) => (a.id < b.id ? -1 : 1));
    this.voterCount = peers.reduce((n, p) => n + (p.isLearner ? 0 : 1), 0);
    assert(
      peers.every((p, i) => i === 0 || p.id !== (peers[i - 1] as Progress).id),
      'raft: a member stands in the configuration twice',
    );
  }

  get(id: NodeId): Progress | undefined {
    const peers = this.peers;
    for (let i = 0; i < peers.length; i++) {
      const p = peers[i] as Progress;
      if (p.id === id) return p;
    }
    return undefined;
  }

  isVoter(id: NodeId): boolean {
    const p = this.get(id);
    return p !== undefined && !p.isLearner;
  }

  confState(): ConfState {
    return {
      voters: this.peers.filter((p) => !p.isLearner).map((p) => p.id),
      learners: this.peers.filter((p) => p.isLearner).map((p) => p.id),
    };
  }

  /**
   * Adds, promotes, demotes or removes a member. Applying a change twice equals applying it once. The last voter always
   * stays: a cluster without voters could never change again.
   * @returns the progress of a new member, else null
   */
  apply(cc: ConfChange): Progress | null {
    const p = this.get(cc.nodeId);
    switch (cc.type) {
      case ConfChangeType.ADD_NODE:
      case ConfChangeType.ADD_LEARNER_NODE: {
        const isLearner = cc.type === ConfChangeType.ADD_LEARNER_NODE;
        if (p === undefined) {
          const added = this.#make(cc.nodeId, isLearner);
          this.#set([...this.peers, added]);
          return added;
        }
        if (isLearner && !p.isLearner && this.voterCount === 1) return null;
        p.isLearner = isLearner;
        this.#set(this.peers.slice());
        return null;
      }
      case ConfChangeType.REMOVE_NODE:
        if (p === undefined || (!p.isLearner && this.voterCount === 1)) return null;
        this.#set(this.peers.filter((other) => other !== p));
        return null;
      default:
        return null;
    }
  }

  /** Highest index on the disks of a majority of voters. */
  quorumMatch(): number {
    const scratch = this.#scratch;
    let n = 0;
    for (let i = 0; i < this.peers.length; i++) {
      const p = this.peers[i] as Progress;
      if (!p.isLearner) scratch[n++] = p.match;
    }
    return quorumValue(scratch, n);
  }

  /** Newest round of reads confirmed by a majority of voters. */
  quorumReadRound(): number {
    const scratch = this.#scratch;
    let n = 0;
    for (let i = 0; i < this.peers.length; i++) {
      const p = this.peers[i] as Progress;
      if (!p.isLearner) scratch[n++] = p.readRound;
    }
    return quorumValue(scratch, n);
  }

  /** Whether a majority of voters answered since the last call. */
  takeQuorumActive(self: NodeId): boolean {
    let active = 0;
    for (const p of this.peers) {
      if (!p.isLearner && (p.recentActive || p.id === self)) active++;
      p.recentActive = p.id === self;
    }
    return active >= majority(this.voterCount);
  }

  voteResult(votes: ReadonlyMap<NodeId, boolean>): VoteResult {
    const ofVoters = this.peers.filter((p) => !p.isLearner).map((p) => votes.get(p.id));
    const count = (granted: boolean): number => ofVoters.filter((vote) => vote === granted).length;
    return voteResult(count(true), count(false), this.voterCount);
  }
}
