import { hex } from '../../../../base/util/hex.js';
import type { Logger } from '../../../../base/util/log.js';
import type { Degraded } from '../../metrics.js';
import type { Membership } from '../../state/membership.js';
import type { Links } from './degraded.js';

/** Tells the operator of the degraded members and links that two surveys in a row have found. */
export class Findings {
  confirmed: readonly Degraded[] = [];
  readonly #log: Logger;
  readonly #membership: Membership;
  #last: readonly Degraded[] = [];

  constructor(log: Logger, membership: Membership) {
    this.#log = log;
    this.#membership = membership;
  }

  update(degraded: readonly Links[]): void {
    const found = degraded.map(({ ends, roundTrip }) => {
      const [member = '', peer = ''] = ends.map(({ id }) => this.#membership.get(id)?.name || hex(id));
      return { member, peer, roundTrip };
    });
    const confirmed = found.filter((one) => has(this.#last, one));
    for (const { member, peer, roundTrip } of confirmed.filter((one) => !has(this.confirmed, one))) {
      const figure = roundTrip === null ? { connected: false } : { 'round-trip-ms': Math.round(roundTrip.highMs) };
      if (peer === '')
        this.#log.warn('a member is degraded; check its machine and its network', { name: member, ...figure });
      else
        this.#log.warn('a link is degraded; check the network between its members', {
          names: [member, peer],
          ...figure,
        });
    }
    if (found.length === 0 && this.confirmed.length > 0) this.#log.info('no member or link is degraded any more');
    this.confirmed = confirmed;
    this.#last = found;
  }

  clear(): void {
    this.confirmed = [];
    this.#last = [];
  }
}

function has(list: readonly Degraded[], { member, peer }: Degraded): boolean {
  return list.some((other) => other.member === member && other.peer === peer);
}
