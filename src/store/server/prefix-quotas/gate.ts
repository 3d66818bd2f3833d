import { quoteLatin1 } from '../../../base/go/quote.js';
import type { QuotaResource } from '../../../base/store/quota-rules.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { InternalKind, TxnRequest } from '../../../base/wire/index.js';
import type { CallContext, Completion } from '../api.js';
import { ServerError } from '../errors.js';
import type { AuthGate } from '../requests/auth-gate.js';
import type { Proposer } from '../requests/proposer.js';
import type { ReadRequests } from '../requests/reads.js';
import type { Account } from './account.js';
import type { DemandParts, Demands } from './demands.js';
import { demandsOf } from './demands.js';

export interface GateParts extends DemandParts {
  readonly clock: Clock;
  readonly gate: Pick<AuthGate, 'enabled' | 'toTransact'>;
  readonly reads: Pick<ReadRequests, 'whenCurrent'>;
  readonly proposer: Pick<Proposer, 'propose'>;
}

/** The arguments of `Proposer.propose`, and the request as a transaction. */
export interface Write {
  readonly kind: typeof InternalKind.PUT | typeof InternalKind.TXN;
  readonly body: Buffer;
  readonly txn: TxnRequest;
  readonly ctx: CallContext;
  readonly cost: number;
}

/** Clients limit the size of a status, and tenants choose the length of a prefix. */
const NAMED_BYTES_MAX = 256;
const REMEDIES: Readonly<Record<QuotaResource, string>> = {
  bytes: 'bytes; delete keys',
  keys: 'keys; delete keys',
  bytesPerSecond: 'bytes per second; write more slowly',
};

/** Proposes the writes that fit the quotas of their prefixes. It rejects a write only on the current state, so it catches up first. */
export class PrefixQuotaGate {
  readonly #parts: GateParts;

  constructor(parts: GateParts) {
    this.#parts = parts;
  }

  /** Checks the permission first. Otherwise a stranger would learn of a quota, and its writes in flight would take the owner's room. */
  propose(write: Write, done: Completion<never>, isCurrent = false): void {
    const { gate } = this.#parts;
    if (!gate.enabled) return this.#admit(write, done, isCurrent);
    const fail = (err: ServerError): void =>
      isCurrent || err.code === 'ERR_INVALID_AUTH_TOKEN' ? done.fail(err) : this.#catchUp(write, done);
    gate.toTransact(write.txn, write.ctx, { fail }, () => this.#admit(write, done, isCurrent));
  }

  #catchUp(write: Write, done: Completion<never>): void {
    this.#parts.reads.whenCurrent(done, () => this.propose(write, done, true));
  }

  #admit(write: Write, done: Completion<never>, isCurrent: boolean): void {
    const { accounts, clock, proposer } = this.#parts;
    const demands = demandsOf(write.txn, this.#parts);
    const now = clock.now();
    for (const [account, demand] of demands) {
      const resource = account.exceededBy(demand, now);
      if (resource === null) continue;
      accounts.trim();
      // The writes in flight may need less than they have claimed, as when they create the same key.
      if (!isCurrent) return account.afterWritesInFlight(() => this.#catchUp(write, done));
      account.rejected++;
      accounts.rejectedBy(account.rule)[resource]++;
      return done.fail(exceeded(account, resource));
    }
    const tracked = demands.size === 0 ? done : new InFlight(demands, done);
    accounts.trim();
    proposer.propose(write.kind, write.body, tracked as Completion<unknown>, write.ctx, write.cost);
  }
}

/** Counts a write's demands as in flight until it is applied or has failed. */
class InFlight implements Completion<never> {
  #demands: Demands | null;
  readonly #done: Completion<never>;

  constructor(demands: Demands, done: Completion<never>) {
    this.#demands = demands;
    this.#done = done;
    for (const [account, demand] of demands) account.begin(demand);
  }

  applied(result: never): void {
    this.#end();
    this.#done.applied?.(result);
  }

  ok(result: never): void {
    this.#end();
    this.#done.ok(result);
  }

  fail(err: ServerError): void {
    this.#end();
    this.#done.fail(err);
  }

  #end(): void {
    const demands = this.#demands;
    this.#demands = null;
    if (demands !== null) for (const [account, demand] of demands) account.end(demand);
  }
}

function exceeded({ prefix, rule }: Account, resource: QuotaResource): ServerError {
  const name = quoteLatin1(prefix.slice(0, NAMED_BYTES_MAX)) + (prefix.length > NAMED_BYTES_MAX ? '...' : '');
  const quota = `${name} has a quota of ${rule[resource]} ${REMEDIES[resource]}`;
  return new ServerError(
    'ERR_QUOTA_EXCEEDED',
    `keel: quota exceeded: ${quota}, or have it raised with \`keelctl quota set\``,
  );
}
