import { TopMember } from '../../../base/wire/index.js';
import type { PeerHub, PeerResponder, RequestOf } from '../../peer/index.js';
import type { Completion, MemberAnswer, MemberTraffic, RuleOutcome, TrafficApi } from '../api.js';
import type { Membership } from '../state/membership.js';

/** Timeout of a request to another member, ms. It is shorter than the timeouts of keelctl and the web UI. */
const REQUEST_TIMEOUT_MS = 3000;

const ERRORS: Readonly<Record<Exclude<MemberAnswer, 'confirmed'>, string>> = {
  silent: 'it does not respond',
  etcd: 'it runs etcd',
  proxied: 'it is reached through an HTTP proxy',
  older: 'it runs an older Keel',
};

function errorOf(kind: string, answer: keyof typeof ERRORS): string {
  const lacksQuotas = kind === 'quota' && (answer === 'etcd' || answer === 'older');
  return lacksQuotas ? `${ERRORS[answer]}, and enforces no quota` : ERRORS[answer];
}

/** Tells why a request to a member has failed. */
export function whyNoAnswer(hub: PeerHub, id: bigint, code: string | undefined): keyof typeof ERRORS {
  if (code !== 'ERR_UNKNOWN_REQUEST' || hub.activeSince(id) < 0) return 'silent';
  if (hub.runsEtcd(id)) return 'etcd';
  return hub.isEtcd(id) ? 'proxied' : 'older';
}

/**
 * Asks all members for their reports to `keelctl top`, `limit` and `quota`. It needs neither a leader nor the log, since it is wanted most
 * when the cluster is in trouble.
 */
export class ClusterTraffic implements TrafficApi {
  report: TrafficApi['report'] = () => Buffer.alloc(0);
  limit: TrafficApi['limit'] = () => TopMember.encode({ error: 'it is still starting' });
  quota: TrafficApi['quota'] = (_max, cb) => cb(Buffer.alloc(0));
  readonly #memberId: bigint;
  readonly #hub: PeerHub;
  readonly #membership: Membership;

  constructor(parts: { readonly memberId: bigint; readonly hub: PeerHub; readonly membership: Membership }) {
    this.#memberId = parts.memberId;
    this.#hub = parts.hub;
    this.#membership = parts.membership;
  }

  askAll(sort: string, done: Completion<MemberTraffic[]>): void {
    this.#askAll('traffic', { sort }, (cb) => cb(this.report(sort)), null, done);
  }

  limitAll(request: Buffer, after: RuleOutcome, done: Completion<MemberTraffic[]>): void {
    this.#askAll('limit', { request, isSpread: true }, (cb) => cb(this.limit(null)), after, done);
  }

  quotaAll(max: number, after: RuleOutcome, done: Completion<MemberTraffic[]>): void {
    this.#askAll('quota', { max }, (cb) => this.quota(max, cb), after, done);
  }

  /** Handles another member's request. Anybody may reach the peer port, so a sender that is not a member learns and changes nothing. */
  onRequest(from: bigint, ownReport: OwnReport, reply: PeerResponder<Buffer>): void {
    if (this.#membership.get(from) === undefined)
      reply({ code: 'ERR_BAD_REQUEST', message: 'only members may ask' }, null);
    else ownReport((report) => reply(null, report));
  }

  /** @param after a member that has not responded to this change is not waited for again */
  #askAll<K extends 'traffic' | 'limit' | 'quota'>(
    kind: K,
    question: RequestOf<K>,
    ownReport: OwnReport,
    after: RuleOutcome | null,
    done: Completion<MemberTraffic[]>,
  ): void {
    const members = this.#membership.list();
    const responses: MemberTraffic[] = [];
    const add = (response: MemberTraffic): void => {
      if (responses.push(response) === members.length) done.ok(responses.sort((a, b) => (a.name < b.name ? -1 : 1)));
    };
    for (const { id, name } of members) {
      if (id === this.#memberId) ownReport((report) => add({ id, name, report, error: '' }));
      else if (after?.answers.get(id) === 'silent') add({ id, name, report: null, error: ERRORS.silent });
      else {
        this.#hub.request(id, kind, question, REQUEST_TIMEOUT_MS, (err, body: unknown) => {
          if (body instanceof Uint8Array) add({ id, name, report: Buffer.from(body), error: '' });
          else add({ id, name, report: null, error: errorOf(kind, whyNoAnswer(this.#hub, id, err?.code)) });
        });
      }
    }
    this.#hub.flush();
  }
}

type OwnReport = (cb: (report: Buffer) => void) => void;
