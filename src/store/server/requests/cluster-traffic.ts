import { TopMember } from '../../../base/wire/index.js';
import type { PeerHub, PeerResponder, RequestOf } from '../../peer/index.js';
import type { Completion, MemberTraffic, TrafficApi } from '../api.js';
import type { Membership } from '../state/membership.js';

/** Timeout of a request to another member, ms. It is shorter than the timeouts of keelctl and the web UI. */
const REQUEST_TIMEOUT_MS = 3000;

/**
 * Asks all members for `keelctl top` and `keelctl limit`. It needs neither a leader nor the log, since it is wanted most when the
 * cluster is in trouble.
 */
export class ClusterTraffic implements TrafficApi {
  report: TrafficApi['report'] = () => Buffer.alloc(0);
  limit: TrafficApi['limit'] = () => TopMember.encode({ error: 'it is still starting' });
  readonly #memberId: bigint;
  readonly #hub: PeerHub;
  readonly #membership: Membership;

  constructor(parts: { readonly memberId: bigint; readonly hub: PeerHub; readonly membership: Membership }) {
    this.#memberId = parts.memberId;
    this.#hub = parts.hub;
    this.#membership = parts.membership;
  }

  askAll(sort: string, done: Completion<MemberTraffic[]>): void {
    this.#askAll('traffic', { sort }, () => this.report(sort), done);
  }

  limitAll(request: Buffer, done: Completion<MemberTraffic[]>): void {
    this.#askAll('limit', { request }, () => this.limit(request), done);
  }

  /** Handles another member's request. Anybody may reach the peer port, so a sender that is not a member learns and changes nothing. */
  onRequest(from: bigint, ownReport: () => Buffer, reply: PeerResponder<Buffer>): void {
    if (this.#membership.get(from) === undefined)
      reply({ code: 'ERR_BAD_REQUEST', message: 'only members may ask' }, null);
    else reply(null, ownReport());
  }

  #askAll<K extends 'traffic' | 'limit'>(
    kind: K,
    question: RequestOf<K>,
    ownReport: () => Buffer,
    done: Completion<MemberTraffic[]>,
  ): void {
    const members = this.#membership.list();
    const responses: MemberTraffic[] = [];
    const add = (response: MemberTraffic): void => {
      if (responses.push(response) === members.length) done.ok(responses.sort((a, b) => (a.name < b.name ? -1 : 1)));
    };
    for (const { id, name } of members) {
      if (id === this.#memberId) {
        add({ id, name, report: ownReport(), error: '' });
        continue;
      }
      this.#hub.request(id, kind, question, REQUEST_TIMEOUT_MS, (err, body: unknown) => {
        if (body instanceof Uint8Array) add({ id, name, report: Buffer.from(body), error: '' });
        else add({ id, name, report: null, error: this.#whyNot(id, err?.code) });
      });
    }
    this.#hub.flush();
  }

  #whyNot(id: bigint, code: string | undefined): string {
    if (code !== 'ERR_UNKNOWN_REQUEST' || this.#hub.activeSince(id) < 0) return 'it does not respond';
    if (this.#hub.runsEtcd(id)) return 'it runs etcd';
    return this.#hub.isEtcd(id) ? 'it is reached through an HTTP proxy' : 'it does not know the request';
  }
}
