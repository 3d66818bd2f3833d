import type { ConfState } from '../../raft/index.js';
import type { Backend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import type { MemberInfo } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import { MemberRecord } from './member-record.js';

/** etcd's text for a removed member. */
export const REMOVED = 'the member has been permanently removed from the cluster';

/** Configuration change. `kind` is raftpb.ConfChangeType, with promotion as a kind of its own. */
export interface MemberChange {
  readonly kind: 'add' | 'add-learner' | 'promote' | 'remove' | 'update';
  readonly id: bigint;
  /** null for remove */
  readonly member: MemberRecord | null;
  /** add-learner: the limit of the leader that wrote the entry, if the entry has a limit. */
  readonly maxLearners?: number | undefined;
}

/**
 * Members of the cluster, and the ids of removed members, which can never be used again. Replicated: changed only when entries are
 * applied, and flushed together with the applied index.
 */
export class Membership {
  readonly #members = new Map<bigint, MemberRecord>();
  readonly #removed = new Set<bigint>();
  #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Loads the rows, at open and after the install of a snapshot. */
  load(backend: Backend, rows: { members: Iterable<Buffer>; removed: Iterable<string>; confState: ConfState }): void {
    this.#backend = backend;
    this.#members.clear();
    this.#removed.clear();
    for (const row of rows.members) {
      const record = MemberRecord.parse(row.toString()).withRoleIn(rows.confState);
      this.#members.set(record.id, record);
    }
    for (const hex of rows.removed) this.#removed.add(BigInt(`0x${hex}`));
  }

  get(id: bigint): MemberRecord | undefined {
    return this.#members.get(id);
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  get removed(): bigint[] {
    return [...this.#removed];
  }

  /** All members, by ascending id. */
  all(): MemberRecord[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  list(): MemberInfo[] {
    return this.all();
  }

  /** Returns the reason why a change cannot be applied now, or null. */
  check(change: MemberChange, maxLearners: number): ServerError | null {
    if (this.#removed.has(change.id)) return refusal('ERR_MEMBER_NOT_FOUND');
    const known = this.#members.get(change.id);
    switch (change.kind) {
      case 'add':
      case 'add-learner': {
        if (known !== undefined) return refusal('ERR_MEMBER_EXIST');
        if (this.#urlInUse(change)) return refusal('ERR_PEER_URL_EXIST');
        const learners = this.all().filter((member) => member.isLearner).length;
        const tooMany = change.kind === 'add-learner' && learners >= maxLearners;
        return tooMany ? refusal('ERR_TOO_MANY_LEARNERS') : null;
      }
      case 'promote':
        if (known === undefined) return refusal('ERR_MEMBER_NOT_FOUND');
        return known.isLearner ? null : refusal('ERR_MEMBER_NOT_LEARNER');
      case 'remove':
        if (known === undefined) return refusal('ERR_MEMBER_NOT_FOUND');
        // A cluster without a voter could never commit again, not even the promotion of a learner.
        return this.all().some((other) => other !== known && !other.isLearner)
          ? null
          : refusal('ERR_NOT_ENOUGH_STARTED');
      case 'update':
        if (known === undefined) return refusal('ERR_MEMBER_NOT_FOUND');
        return this.#urlInUse(change) ? refusal('ERR_PEER_URL_EXIST') : null;
    }
  }

  #urlInUse(change: MemberChange): boolean {
    const urls = change.member?.peerUrls ?? [];
    return this.all().some((other) => other.id !== change.id && other.peerUrls.some((url) => urls.includes(url)));
  }

  /** Applies a change that passed `check`. */
  apply(change: MemberChange): void {
    const known = this.#members.get(change.id);
    switch (change.kind) {
      case 'add':
      case 'add-learner':
        if (change.member !== null) this.#put(change.member);
        break;
      case 'promote':
        if (known !== undefined) this.#put(known.promoted());
        break;
      case 'update':
        if (known !== undefined) this.#put(known.withPeerUrls(change.member?.peerUrls ?? []));
        break;
      case 'remove':
        this.#members.delete(change.id);
        this.#removed.add(change.id);
        this.#backend.del(Bucket.members, rowKey(change.id));
        this.#backend.put(Bucket.membersRemoved, rowKey(change.id), Buffer.from('removed'));
        break;
    }
  }

  /** Records the name and client URLs that a member publishes after its start. */
  setAttributes(id: bigint, name: string, clientUrls: string[]): void {
    const known = this.#members.get(id);
    if (known !== undefined) this.#put(known.withAttributes(name, clientUrls));
  }

  #put(record: MemberRecord): void {
    this.#members.set(record.id, record);
    this.#backend.put(Bucket.members, rowKey(record.id), Buffer.from(record.json()));
  }
}

function rowKey(id: bigint): Buffer {
  return Buffer.from(id.toString(16));
}
