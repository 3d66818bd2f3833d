import { hex } from '../../../../base/util/bytes/hex.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { Degraded } from '../../metrics.js';
import type { Membership } from '../../state/membership.js';
import type { Suspect } from './degraded.js';

/** A finding ends once this many surveys in a row have not found it. One survey can miss a fault such as packet loss. */
const SURVEYS_TO_CLEAR = 3;

interface Finding extends Degraded {
  /** Whether a second survey was certain of it too. From then on a suspicion is enough to keep it. */
  readonly isConfirmed: boolean;
  /** The number of surveys since the last one that found it. */
  readonly misses: number;
}

/** Tells the operator of the degraded members and links: those that two surveys have found, and the followers that lag. */
export class Findings {
  readonly #log: Logger;
  readonly #membership: Membership;
  #findings: readonly Finding[] = [];
  #lagging: readonly Degraded[] = [];

  constructor(log: Logger, membership: Membership) {
    this.#log = log;
    this.#membership = membership;
  }

  /** A member that is named stands for its links. */
  get named(): Degraded[] {
    const all = [...this.#lagging, ...this.#findings.filter((one) => one.isConfirmed && !has(this.#lagging, one))];
    const isNamed = (member: string): boolean => has(all, { member, peer: '' });
    return all
      .filter(({ member, peer }) => peer === '' || !(isNamed(member) || isNamed(peer)))
      .map(({ member, peer }) => ({ member, peer }));
  }

  /** Whether the next survey may confirm a finding, or bring one closer to its end. */
  get isChanging(): boolean {
    return this.#findings.some(({ isConfirmed, misses }) => !isConfirmed || misses > 0);
  }

  surveyed(suspects: readonly Suspect[]): void {
    const before = this.named;
    const found = suspects.map((suspect) => {
      const [member = '', peer = ''] = suspect.ends.map(({ id }) => this.#nameOf(id));
      return { ...suspect, member, peer };
    });
    const certain = found.filter(({ isCertain }) => isCertain);
    const kept = this.#findings.map((one) => {
      const isFound = has(one.isConfirmed ? found : certain, one);
      return { ...one, isConfirmed: one.isConfirmed || isFound, misses: isFound ? 0 : one.misses + 1 };
    });
    const added = certain
      .filter((one) => !has(kept, one))
      .map(({ member, peer }) => ({ member, peer, isConfirmed: false, misses: 0 }));
    this.#findings = [...kept.filter(({ misses }) => misses < SURVEYS_TO_CLEAR), ...added];
    for (const { member, peer, roundTrip } of certain.filter((one) => has(this.named, one) && !has(before, one))) {
      const figure = roundTrip === null ? { connected: false } : { 'round-trip-ms': Math.round(roundTrip.highMs) };
      if (peer === '')
        this.#log.warn('a member is degraded; check its machine and its network', { name: member, ...figure });
      else
        this.#log.warn('a link is degraded; check the network between its members', {
          names: [member, peer],
          ...figure,
        });
    }
    this.#logRecovery(before);
  }

  setLagging(ids: readonly bigint[]): void {
    const before = this.named;
    const lagging = ids.map((id) => ({ member: this.#nameOf(id), peer: '' }));
    for (const { member } of lagging.filter((one) => !has(this.#lagging, one)))
      this.#log.warn('a member does not catch up; check its disk, and the bandwidth and MTU of its network', {
        name: member,
      });
    this.#lagging = lagging;
    this.#logRecovery(before);
  }

  clear(): void {
    this.#findings = [];
    this.#lagging = [];
  }

  #nameOf(id: bigint): string {
    return this.#membership.get(id)?.name || hex(id);
  }

  #logRecovery(before: readonly Degraded[]): void {
    if (before.length > 0 && this.named.length === 0) this.#log.info('no member or link is degraded any more');
  }
}

function has(list: readonly Degraded[], { member, peer }: Degraded): boolean {
  return list.some((other) => other.member === member && other.peer === peer);
}
