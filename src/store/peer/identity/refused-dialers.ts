import { hex } from '../../../base/util/bytes/hex.js';
import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Dialer, Refuse } from './handshake.js';

/** A real member is refused too, until our own dial has reached it. So a dialer is reported only after this time, ms. */
const GRACE_MS = 3000;
/** A dialer that runs tries again well within this time, ms. */
const GONE_MS = 10_000;
const DIALERS_MAX = 16;
const URLS_MAX = 8;

interface Refused {
  readonly peerUrls: readonly string[];
  readonly timer: TimerHandle;
  isReported: boolean;
  /** The reason for the last refusal. A member that has just started may not have known the dialer's ID at the first one. */
  message: string;
  dialedAt: number;
}

/** The dialers that have this cluster's ID, but have not answered at a given URL. Each is logged once. */
export class RefusedDialers {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #log: Logger;
  readonly #refused = new Map<string, Refused>();

  constructor(env: Pick<Env, 'clock' | 'timers'>, log: Logger) {
    this.#env = env;
    this.#log = log;
  }

  /** The URLs that the reported dialers have announced, for as long as they keep dialing. */
  get announcedUrls(): string[] {
    const since = this.#env.clock.now() - GONE_MS;
    const lasting = [...this.#refused.values()].filter(({ isReported, dialedAt }) => isReported && dialedAt > since);
    return lasting.flatMap(({ peerUrls }) => peerUrls.slice(0, URLS_MAX));
  }

  has(dialer: Dialer): boolean {
    return this.#refused.has(keyOf(dialer));
  }

  /** @param givenUrls those of the member whose ID the dialer has; none if that ID is unknown */
  refuse(dialer: Dialer, remote: string, givenUrls: readonly string[]): Refuse {
    const message = explain(dialer, givenUrls);
    const refused = this.#refused.get(keyOf(dialer)) ?? this.#add(dialer, remote);
    refused.message = message;
    refused.dialedAt = this.#env.clock.now();
    if (refused.isReported) return { code: 'ERR_NOT_AT_GIVEN_URL', message };
    return {
      code: 'ERR_UNCONFIRMED',
      message: `the peer has not yet reached member ${hex(dialer.from)} by its own dial`,
    };
  }

  #add(dialer: Dialer, remote: string): Refused {
    const [oldest] = this.#refused.keys();
    if (this.#refused.size === DIALERS_MAX) this.#delete(oldest as string);
    const timer = this.#env.timers.set(GRACE_MS, () => {
      refused.isReported = true;
      this.#log.warn('refused a peer that may be a copy of a member', {
        'remote-addr': remote,
        'remote-peer-id': hex(dialer.from),
        'remote-peer-urls': dialer.peerUrls,
        error: refused.message,
      });
    });
    const refused = { peerUrls: dialer.peerUrls, timer, isReported: false, message: '', dialedAt: 0 };
    this.#refused.set(keyOf(dialer), refused);
    return refused;
  }

  forget(dialer: Dialer): void {
    this.#delete(keyOf(dialer));
  }

  #delete(key: string): void {
    const refused = this.#refused.get(key);
    if (refused !== undefined) this.#env.timers.clear(refused.timer);
    this.#refused.delete(key);
  }

  close(): void {
    for (const key of this.#refused.keys()) this.#delete(key);
  }
}

function keyOf({ from, incarnation, peerUrls }: Dialer): string {
  return `${from} ${incarnation || peerUrls.join()}`;
}

function explain({ from, peerUrls }: Dialer, givenUrls: readonly string[]): string {
  const why =
    givenUrls.length === 0
      ? 'its peer knows no such member'
      : `its peer looks for that member at ${givenUrls.join()}, and does not reach this process there`;
  return (
    `the process that announces ${peerUrls.join()} has the ID of member ${hex(from)}, but ${why}; if it is a copy, stop it; ` +
    'if the member has moved, see "The members have new addresses" in the runbook; otherwise check DNS and the network'
  );
}
