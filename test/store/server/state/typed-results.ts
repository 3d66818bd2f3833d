/** Types on the path of a write. The check compiles this file; nothing runs it. */
import { InternalKind } from '../../../../src/base/wire/index.js';
import type { PutResult } from '../../../../src/store/mvcc/index.js';
import type { Completion } from '../../../../src/store/server/api.js';
import type { Proposer } from '../../../../src/store/server/requests/proposer.js';
import type { ApplyTable } from '../../../../src/store/server/state/results.js';

export function proposePut(proposer: Proposer, body: Buffer, done: Completion<PutResult>): void {
  proposer.propose(InternalKind.PUT, body, done);
  // @ts-expect-error: a put cannot propose a lease's revocation.
  proposer.propose(InternalKind.LEASE_REVOKE, body, done);
  // @ts-expect-error: a compaction's result has only some of the fields of a put's result.
  proposer.propose(InternalKind.COMPACTION, body, done);
}

export const appliers: Partial<ApplyTable>[] = [
  { [InternalKind.PUT]: () => ({ revision: 2, prevKv: null }) },
  // @ts-expect-error: the applier cannot answer a put with a string.
  { [InternalKind.PUT]: () => 'done' },
  // @ts-expect-error: the applier cannot pass a string to the caller of a put either.
  { [InternalKind.PUT]: (_request, pending) => pending?.done.ok('done') as never },
];
