import type { QuotaRule } from '../../../../src/base/store/quota-rules.js';
import type { RequestOp, TxnRequest } from '../../../../src/base/wire/index.js';
import {
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeTxnRequest,
  OpKind,
} from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Completion, Member } from '../../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

export const REJECTED = 'ERR_QUOTA_EXCEEDED';

export function rule(pattern: string, bounds: Partial<QuotaRule> = {}): QuotaRule {
  return { pattern: Buffer.from(pattern, 'latin1'), bytes: null, keys: null, bytesPerSecond: null, ...bounds };
}

export class WithQuotas extends Serving {
  setRules(...rules: QuotaRule[]): this {
    for (const member of this.members()) member.quotas.setRules(rules);
    return this;
  }

  /** Makes a write and waits for it. @returns 'ok' or the code of its error */
  write(op: RequestOp, at = this.lead): string {
    return this.call(at, (member, done) => sendOp(member, op, done));
  }

  /** Makes a write without waiting, and adds its outcome to `outcomes`. */
  send(op: RequestOp, at: SimNode, outcomes: string[] = []): void {
    at.enter((member) =>
      sendOp(member, op, { ok: () => outcomes.push('ok'), fail: ({ code }) => outcomes.push(code) }),
    );
  }

  /** Sends all writes at once, to the members in turn. @returns the number that succeeded */
  writeAll(ops: readonly RequestOp[], nodes = [this.lead]): number {
    const outcomes: string[] = [];
    for (const [i, op] of ops.entries()) this.send(op, nodes[i % nodes.length]!, outcomes);
    this.run(15_000, () => outcomes.length === ops.length);
    const other = outcomes.find((outcome) => outcome !== 'ok' && outcome !== REJECTED);
    if (other !== undefined || outcomes.length < ops.length) throw new Error(`a write has ended with ${other}`);
    return outcomes.filter((outcome) => outcome === 'ok').length;
  }

  use(prefix: string, at = this.lead) {
    return at.member!.quotas.uses().find((use) => use.prefix.toString('latin1') === prefix)!;
  }
}

function sendOp(member: Member, op: RequestOp, done: Completion<unknown>): void {
  if (op.kind === OpKind.PUT) member.put(op.request, encodePutRequest(op.request), NO_DEADLINE, done);
  else if (op.kind === OpKind.DELETE_RANGE)
    member.deleteRange(op.request, encodeDeleteRangeRequest(op.request), NO_DEADLINE, done);
  else member.txn(op.request as TxnRequest, encodeTxnRequest(op.request as TxnRequest), NO_DEADLINE, done);
}
