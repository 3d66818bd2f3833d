import type { PeerAnswer, PeerHub } from '../../peer/index.js';
import type { Completion, MemberTraffic, TrafficApi } from '../api.js';
import type { Membership } from '../state/membership.js';

/** Wait for another member, ms. It is shorter than the time for which keelctl and the web UI wait. */
const ANSWER_MS = 3000;

/** Collects the members' reports for `keelctl top`. It needs no leader, since it is wanted most when the cluster is in trouble. */
export class ClusterTraffic implements TrafficApi {
  report: TrafficApi['report'] = () => Buffer.alloc(0);
  readonly #memberId: bigint;
  readonly #hub: PeerHub;
  readonly #membership: Membership;

  constructor(parts: { readonly memberId: bigint; readonly hub: PeerHub; readonly membership: Membership }) {
    this.#memberId = parts.memberId;
    this.#hub = parts.hub;
    this.#membership = parts.membership;
  }

  askAll(sort: string, done: Completion<MemberTraffic[]>): void {
    const members = this.#membership.list();
    const answers: MemberTraffic[] = [];
    const add = (answer: MemberTraffic): void => {
      if (answers.push(answer) === members.length) done.ok(answers.sort((a, b) => (a.name < b.name ? -1 : 1)));
    };
    for (const { id, name } of members) {
      if (id === this.#memberId) {
        add({ id, name, report: this.report(sort), error: '' });
        continue;
      }
      this.#hub.request(id, 'traffic', { sort }, ANSWER_MS, (err, body) => {
        if (body instanceof Uint8Array) add({ id, name, report: Buffer.from(body), error: '' });
        else add({ id, name, report: null, error: this.#whyNot(id, err?.code) });
      });
    }
    this.#hub.flush();
  }

  /** Answers another member. Anybody may reach the peer port, so a sender that is no member learns nothing. */
  answer(from: bigint, body: unknown, reply: PeerAnswer): void {
    if (this.#membership.get(from) === undefined)
      reply({ code: 'ERR_BAD_REQUEST', message: 'only members may ask' }, null);
    else reply(null, this.report((body as { sort: string }).sort));
  }

  #whyNot(id: bigint, code: string | undefined): string {
    if (code !== 'ERR_UNKNOWN_REQUEST' || this.#hub.activeSince(id) < 0) return 'it does not answer';
    if (this.#hub.runsEtcd(id)) return 'it runs etcd';
    return this.#hub.isEtcd(id) ? 'it is reached through an HTTP proxy' : 'it runs a Keel before 0.4.0';
  }
}
