import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { ConfChange, EntryType } from '../../../base/wire/index.js';
import type { Entry, Raft } from '../../raft/index.js';
import { ConfChangeType } from '../../raft/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { MemberInfo } from '../api.js';
import type { ServerError } from '../errors.js';
import type { RequestIds } from '../ids.js';
import { MemberRecord, parseMember } from './member-record.js';
import type { MemberChange, Membership } from './membership.js';
import type { OwnProposals, PendingProposal } from './own-proposals.js';

export interface ConfChangesParts {
  readonly raft: Raft;
  readonly membership: Membership;
  readonly backend: Backend;
  readonly log: Logger;
  readonly ids: RequestIds;
  readonly proposals: OwnProposals;
  readonly peers: { update(): void };
  readonly removal: { applied(onConfirmed: () => void): void };
  readonly agreement: { judgedLearner(id: bigint, index: number, isAccepted: boolean): void };
}

/** Applies committed configuration changes, and completes this member's proposals among them. */
export class ConfChanges {
  readonly #parts: ConfChangesParts;
  readonly #maxLearners: number;

  /** @param maxLearners the limit for entries that name none, as written by etcd and by older versions of Keel */
  constructor(parts: ConfChangesParts, maxLearners: number) {
    this.#parts = parts;
    this.#maxLearners = maxLearners;
  }

  /**
   * Checks a change against the current members, then applies it to raft and to the members. Every member refuses the same changes. A
   * refused change still goes to raft, as a no-op, since raft accepts no further change until this one is applied.
   */
  apply(entry: Entry): void {
    const { raft, membership, backend, log, peers, removal } = this.#parts;
    const cc = ConfChange.decode(entry.data);
    const change = memberChange(cc);
    const refused = this.#check(change, entry.index);
    const confState = raft.applyConfChange({ ...cc, nodeId: refused === null ? cc.nodeId : 0n } as never);
    if (refused === null) {
      membership.apply(change);
      backend.setConfState(Buffer.from(confStateJson(confState)));
      // Flush now: a member whose log is damaged knows its peers from the store alone.
      backend.flush();
    }
    peers.update();
    const fields = { change: change.kind, member: hex(change.id) };
    if (refused === null) log.info('applied a configuration change', fields);
    else log.warn('refused a configuration change', { ...fields, error: refused.code });
    const respond = this.#responder(cc.id, refused);
    if (change.kind === 'remove' && change.id === raft.id && refused === null) removal.applied(respond);
    else respond();
  }

  #check(change: MemberChange, index: number): ServerError | null {
    const { membership, agreement } = this.#parts;
    if (change.maxLearners !== undefined) return membership.check(change, change.maxLearners);
    const refused = membership.check(change, this.#maxLearners);
    const isTooMany = (err: ServerError | null): boolean => err?.code === 'ERR_TOO_MANY_LEARNERS';
    if (isTooMany(refused) || isTooMany(membership.check(change, 1)))
      agreement.judgedLearner(change.id, index, refused === null);
    return refused;
  }

  #responder(id: bigint, refused: ServerError | null): () => void {
    const { ids, proposals, membership } = this.#parts;
    const pending: PendingProposal<MemberInfo[]> | undefined = ids.isOwn(id)
      ? proposals.applied(ids.low48(id))
      : undefined;
    return () => (refused === null ? pending?.done.ok(membership.list()) : pending?.done.fail(refused));
  }
}

/** Whether `ConfChanges` can apply a change. A logged change that cannot be applied would stop every member, at every start. */
export function isApplicable(cc: ConfChange): boolean {
  try {
    memberChange(cc);
    return true;
  } catch {
    return false;
  }
}

export function memberChange(cc: ConfChange): MemberChange {
  const context = cc.context.length === 0 ? null : parseMember(cc.context.toString());
  const id = cc.nodeId;
  const member = context?.member ?? new MemberRecord(id, []);
  switch (cc.type) {
    case ConfChangeType.ADD_NODE:
      return { kind: context?.isPromote === true ? 'promote' : 'add', id, member };
    case ConfChangeType.ADD_LEARNER_NODE:
      return { kind: 'add-learner', id, member, maxLearners: context?.maxLearners };
    case ConfChangeType.UPDATE_NODE:
      return { kind: 'update', id, member };
    case ConfChangeType.REMOVE_NODE:
      return { kind: 'remove', id, member: null };
    default:
      throw new Error(`apply: this version knows no configuration change of type ${cc.type}`);
  }
}

/** Writes etcd's JSON of a ConfState. JSON.stringify cannot write its ids, which are 64-bit numbers. */
export function confStateJson(conf: { voters: readonly bigint[]; learners: readonly bigint[] }): string {
  const learners = conf.learners.length === 0 ? '' : `"learners":[${conf.learners.join(',')}],`;
  return `{"voters":[${conf.voters.join(',')}],${learners}"auto_leave":false}`;
}

export function parseConfState(json: Buffer | undefined): { voters: bigint[]; learners: bigint[] } {
  const text = json === undefined ? '' : json.toString();
  const ids = (name: string): bigint[] => {
    const list = new RegExp(`"${name}":\\[([0-9,\\s]*)\\]`).exec(text)?.[1] ?? '';
    return list
      .split(',')
      .filter((id) => id.trim() !== '')
      .map((id) => BigInt(id.trim()));
  };
  return { voters: ids('voters'), learners: ids('learners') };
}

/** Computes the members after `entries` are applied. */
export function membersAt(
  conf: { voters: readonly bigint[]; learners: readonly bigint[] },
  entries: readonly { type: number; data: Buffer }[],
): Map<bigint, { isLearner: boolean }> {
  const members = new Map<bigint, { isLearner: boolean }>();
  for (const id of conf.voters) members.set(id, { isLearner: false });
  for (const id of conf.learners) members.set(id, { isLearner: true });
  for (const entry of entries) {
    if (entry.type !== EntryType.CONF_CHANGE) continue;
    const { type, nodeId, context } = ConfChange.decode(entry.data);
    // The log may hold changes that will be refused. An extra removal is harmless: removing a non-member has no effect.
    if (type === ConfChangeType.REMOVE_NODE) members.delete(nodeId);
    else if (type === ConfChangeType.ADD_LEARNER_NODE) members.set(nodeId, { isLearner: true });
    else if (type === ConfChangeType.ADD_NODE) {
      const promotes = context.length > 0 && parseMember(context.toString()).isPromote;
      if (!promotes || members.has(nodeId)) members.set(nodeId, { isLearner: false });
    }
  }
  return members;
}
