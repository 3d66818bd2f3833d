import type { PutRequest, RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { OpKind } from '../../../base/wire/index.js';
import { rowBytesBesideValue, rowFieldBytes, valueBytesOfField } from '../../../base/wire/key-value.js';
import type { MvccStore } from '../../mvcc/index.js';
import { storedBytes } from '../../mvcc/index.js';
import type { Account } from './account.js';
import { Demand } from './account.js';
import type { Accounts } from './accounts.js';

export interface DemandParts {
  readonly accounts: Accounts;
  readonly mvcc: Pick<MvccStore, 'index' | 'currentRev'>;
  readonly lessor: { leaseOf(key: string): bigint };
}

export type Demands = Map<Account, Demand>;

const NOTHING = new Demand();

/** Returns the most that a transaction can do to each prefix. A condition may change before the apply, so either branch may run. */
export function demandsOf(txn: TxnRequest, parts: DemandParts): Demands {
  const demands = demandsOfBranch(txn.success, parts);
  if (txn.compare.length === 0) return demands;
  const others = demandsOfBranch(txn.failure, parts);
  for (const [account, demand] of demands) demand.raiseTo(others.get(account) ?? NOTHING);
  for (const [account, other] of others) demandOn(account, demands).raiseTo(other);
  return demands;
}

function demandsOfBranch(ops: readonly RequestOp[], parts: DemandParts): Demands {
  const { accounts } = parts;
  const demands: Demands = new Map();
  for (const op of ops) {
    if (op.kind === OpKind.TXN) {
      for (const [account, demand] of demandsOf(op.request, parts)) demandOn(account, demands).add(demand, 1);
    } else if (op.kind === OpKind.PUT || (op.kind === OpKind.DELETE_RANGE && op.request.rangeEnd === '')) {
      const matches = accounts.tree.matches(op.request.key);
      if (matches.length === 0) continue;
      const demand = op.kind === OpKind.PUT ? demandOfPut(op.request, parts) : demandOfDelete(op.request.key, parts);
      for (const match of matches) demandOn(accounts.open(match), demands).add(demand, 1);
    }
  }
  return demands;
}

function demandOn(account: Account, demands: Demands): Demand {
  let demand = demands.get(account);
  if (demand === undefined) {
    demand = new Demand();
    demands.set(account, demand);
  }
  return demand;
}

function demandOfPut({ key, value, lease, ignoreValue }: PutRequest, { mvcc, lessor }: DemandParts): Demand {
  const demand = new Demand();
  const old = mvcc.index.get(key);
  if (old?.isLive) {
    // Only the value counts as growth. A revision or a lease may take a few more bytes, which must not reject a renewal.
    const besideValue = rowBytesBesideValue(key.length, old.created, old.main, old.version, lessor.leaseOf(key));
    demand.netBytes = ignoreValue ? 0 : value.length - valueBytesOfField(old.size - besideValue);
    demand.addedBytes = Math.max(demand.netBytes, 0);
    demand.updatedBytes = storedBytes(1, old.size + demand.netBytes);
  } else if (!ignoreValue) {
    const revision = mvcc.currentRev + 1;
    const valueBytes = value.length === 0 ? 0 : rowFieldBytes(value.length);
    const bytes = storedBytes(1, rowBytesBesideValue(key.length, revision, revision, 1, lease) + valueBytes);
    demand.addedBytes = demand.netBytes = demand.createdBytes = bytes;
    demand.addedKeys = demand.netKeys = 1;
  }
  return demand;
}

function demandOfDelete(key: string, { mvcc }: DemandParts): Demand {
  const demand = new Demand();
  const old = mvcc.index.get(key);
  if (old?.isLive) {
    demand.netBytes = -storedBytes(1, old.size);
    demand.netKeys = -1;
  }
  return demand;
}
