import * as wire from '../../base/wire/index.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import { callOptions, callPart } from '../messages/option-names.js';
import type { Header } from '../messages/results.js';
import { toHeader, withJson } from '../messages/results.js';

const { Cluster } = wire;

const readListOptions = callOptions('memberList', { linearizable: true }, { serializable: 'linearizable: false' });
const readAddOptions = callOptions('memberAdd', { isLearner: true }, { learner: 'isLearner', asLearner: 'isLearner' });

/** A member of the cluster, with its addresses. A learner receives the log, but does not vote. */
export interface Member {
  readonly id: bigint;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  readonly isLearner: boolean;
}

/** Result of a request that lists or changes the members. */
export interface MembersResult {
  readonly header: Header;
  /** All members, after the change. */
  readonly members: Member[];
}

/** The cluster's members. */
export class ClusterService {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /**
   * Lists the members.
   * @param options.linearizable false: answer from one member's state, which may lag. Default true
   */
  async memberList(
    options: CallOptions & { readonly linearizable?: boolean | undefined } = {},
  ): Promise<MembersResult> {
    options = readListOptions(options);
    const request = { linearizable: options.linearizable ?? true };
    return toMembers(await this.#caller.ask(Cluster.MemberList, request, 'read', callPart(options)));
  }

  /** Announces a new member, which you start afterwards. Unless it is a learner, it counts for the quorum at once. */
  async memberAdd(
    peerUrls: readonly string[],
    options: CallOptions & { readonly isLearner?: boolean | undefined } = {},
  ): Promise<MembersResult & { readonly member: Member }> {
    options = readAddOptions(options);
    const request = { peerUrls, isLearner: options.isLearner ?? false };
    const reply = await this.#caller.ask(Cluster.MemberAdd, request, 'write', callPart(options));
    return { ...toMembers(reply), member: withJson(reply.member ?? wire.Member.make()) };
  }

  /** Removes a member from the cluster for good. */
  async memberRemove(id: bigint, options: CallOptions = {}): Promise<MembersResult> {
    return toMembers(await this.#caller.ask(Cluster.MemberRemove, { id }, 'write', options));
  }

  /** Replaces a member's peer URLs. */
  async memberUpdate(id: bigint, peerUrls: readonly string[], options: CallOptions = {}): Promise<MembersResult> {
    return toMembers(await this.#caller.ask(Cluster.MemberUpdate, { id, peerUrls }, 'write', options));
  }

  /** Makes a learner a voter. */
  async memberPromote(id: bigint, options: CallOptions = {}): Promise<MembersResult> {
    return toMembers(await this.#caller.ask(Cluster.MemberPromote, { id }, 'write', options));
  }
}

function toMembers(reply: { header: wire.ResponseHeader | null; members: wire.Member[] }): MembersResult {
  return { header: toHeader(reply.header), members: reply.members.map(withJson) };
}
