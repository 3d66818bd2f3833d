import type { Clock } from '../../../../base/util/interfaces/env.js';
import type { Rpc } from '../../../../base/wire/index.js';
import { Auth, shortNameOf } from '../../../../base/wire/index.js';
import type { CallIdentity, LeaseEnd, MemberApi } from '../../../server/index.js';
import type { Status } from '../../errors.js';
import { Code } from '../../errors.js';
import { detailsOf, outcomeOf } from './audit-fields.js';

/** A request and its response, as they are passed to the audit log. */
interface Audited {
  readonly rpc: Rpc;
  readonly request: unknown;
  /** The member's response; null if there is none. */
  readonly result: unknown;
  readonly status: Status;
  readonly caller: { readonly remote: string | undefined; readonly identity: CallIdentity };
}

/**
 * Audit log: a JSON line for each request, with its caller, keys and outcome, but never values or passwords. Keys have one
 * character for each byte.
 *
 *   {"ts":"...","remote":"127.0.0.1:4711","user":"alice","rpc":"KV.DeleteRange","key":"a","code":0,"result":{"revision":9,"deleted":1}}
 */
export class Audit {
  readonly #member: MemberApi;
  readonly #clock: Pick<Clock, 'wall'>;
  readonly #sink: (line: string) => void;

  constructor(member: MemberApi, clock: Pick<Clock, 'wall'>, sink: (line: string) => void) {
    this.#member = member;
    this.#clock = clock;
    this.#sink = sink;
    member.onLeaseEnded = (id, result) => this.#leaseEnded(id, result);
  }

  note({ rpc, request, result, status, caller }: Audited): void {
    // Leave out the outcome of Auth calls: their responses have names, tokens, and a revision that is not the store's.
    const outcome = rpc.service === Auth.Authenticate.service ? {} : outcomeOf(result);
    this.#write({
      remote: caller.remote ?? '',
      user: caller.identity.user,
      rpc: shortNameOf(rpc),
      ...detailsOf(rpc, request, result),
      code: status.code,
      ...(status.message === '' ? {} : { message: status.message }),
      ...('limit' in status ? { client_limit: status.limit } : {}),
      ...(status.code === Code.OK || result !== null
        ? { result: { revision: this.#member.revision, ...outcome } }
        : {}),
    });
  }

  #leaseEnded(id: bigint, result: LeaseEnd): void {
    this.#write({ remote: '', user: '', rpc: 'Lease.Ended', id: id.toString(16), code: 0, result: outcomeOf(result) });
  }

  #write(fields: object): void {
    this.#sink(JSON.stringify({ ts: new Date(this.#clock.wall()).toISOString(), ...fields }));
  }
}
