import { majority } from '../../../../base/util/majority.js';
import type { Raft } from '../../../raft/index.js';

/** How the newest file of the backup is stored. `none`: the history is empty. */
export type NewestFile = 'encrypted' | 'clear' | 'none' | 'unknown';

/** A peer's own keys; the list may be empty. `untold`: the peer runs Keel 0.4.0, which may encrypt but does not report its keys. */
export type PeerKeys = readonly string[] | 'untold';

function isKeyless(keys: PeerKeys | undefined): boolean {
  return Array.isArray(keys) && keys.length === 0;
}

/** Chooses the keys to which this member encrypts, so that no member uploads in the clear while another one encrypts. */
export class Encryption {
  newestFile: NewestFile = 'unknown';
  /** The keys of --backup-encrypt-to. */
  readonly ownKeys: readonly string[];
  readonly #raft: Pick<Raft, 'id' | 'confState'>;
  /** The keys that each peer has last reported. */
  readonly #said = new Map<bigint, PeerKeys>();

  constructor(raft: Pick<Raft, 'id' | 'confState'>, ownKeys: readonly string[]) {
    this.#raft = raft;
    this.ownKeys = ownKeys;
  }

  heard(peer: bigint, keys: PeerKeys): void {
    this.#said.set(peer, keys);
  }

  saw(newestFile: NewestFile): void {
    // Keep the last known value: an empty history, new or vanished, says nothing about whether the members encrypt.
    if (newestFile === 'none' && this.newestFile !== 'unknown') return;
    if (newestFile === 'encrypted' && this.newestFile !== 'encrypted') {
      // Forget the peers that reported no key: they may have been given a key since.
      for (const [peer, keys] of this.#said) if (isKeyless(keys)) this.#said.delete(peer);
    }
    this.newestFile = newestFile;
  }

  /** The keys for the next file; empty if no member encrypts. Null while a peer may have keys that it has not reported. */
  get keys(): readonly string[] | null {
    if (this.ownKeys.length > 0) return this.ownKeys;
    const { id, confState } = this.#raft;
    const peers = [...confState.voters, ...confState.learners].filter((peer) => peer !== id);
    const said = peers.map((peer) => this.#said.get(peer));
    for (const keys of said) if (Array.isArray(keys) && keys.length > 0) return keys;
    if (said.every(isKeyless) || this.newestFile === 'clear') return [];
    const answered = confState.voters.filter((voter) => voter === id || this.#said.has(voter));
    const hasQuorumAnswered = answered.length >= majority(confState.voters.length);
    return this.newestFile === 'none' && hasQuorumAnswered ? [] : null;
  }
}
