import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Message } from '../../raft/index.js';
import { MessageKind } from '../../raft/index.js';
import type { PeerAddress, PeerReply } from '../api.js';
import { decodeReply, encodeForward, encodeForwardInTerm, encodeMessages } from '../frames/envelope.js';
import { FrameType } from '../frames/frame.js';
import { addressesOf, addressOf, rotated } from '../identity/address.js';
import type { Refuse, Welcome } from '../identity/handshake.js';
import { hasTls } from '../identity/member-rule.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { RequestKind } from '../requests/requests.js';
import { Channel, SPEAKS_HTTP } from './channel.js';
import type { DialEnv } from './dial.js';
import { DIAL_TIMEOUT } from './dial.js';
import type { LinkEvents, LinkMetrics, PeerLink } from './peer-link.js';
import { CONNECTED, GONE, logFailure } from './peer-link.js';
import { PendingRequests, peerError } from './pending-requests.js';
import { reverseAddressOf } from './reverse-dials.js';

export interface LinkTimes {
  readonly retryMs: number;
  readonly retryMaxMs: number;
  readonly pingMs: number;
  /** A connection that receives nothing for this long is closed. */
  readonly silenceMs: number;
  /** Raft messages are dropped while a connection has more unsent bytes than this. Raft retries where needed. */
  readonly pendingBytesMax: number;
  /** A snapshot's sender waits while this many bytes are unacknowledged. The default is in snapshot-stream.ts. */
  readonly snapshotWindowBytes?: number;
}

export const linkTimes: LinkTimes = {
  retryMs: 50,
  retryMaxMs: 500,
  // Not a round number, so that pings do not fall into step with a periodic stall of the peer, as heartbeats can.
  pingMs: 1963,
  silenceMs: 4500,
  pendingBytesMax: 128 << 20,
};

/** Link times whose silence limit is long enough for any round trip that the election timeout allows. */
export function linkTimesFor(electionMs: number): LinkTimes {
  return { ...linkTimes, silenceMs: Math.max(linkTimes.silenceMs, linkTimes.pingMs + 2 * electionMs) };
}

/** The services that a link needs from the hub, in addition to the event handlers. */
export interface LinkOwner extends LinkEvents {
  readonly dialEnv: DialEnv;
  /** Whether a peer is connected to us, and has offered in its hello to dial back. */
  offersDialBack(id: bigint): boolean;
  onDialBack(id: bigint, address: string): void;
}

/** Time after which a dial without a response is logged, ms. */
const SLOW_DIAL_MS = 3000;

/**
 * Our two connections to one peer. Entries have their own connection, so that heartbeats, votes and requests do not wait behind
 * them on a slow network. The loss of either closes both, and they are dialed again.
 */
export class Link implements PeerLink {
  readonly id: bigint;
  readonly incarnations = new Map<string, string>();
  readonly #env: Env;
  readonly #log: Logger;
  readonly #identity: PeerIdentity;
  readonly #events: LinkOwner;
  readonly #times: LinkTimes;
  readonly #pending: PendingRequests;
  #urls: readonly string[];
  #nextUrl = 0;
  /** The addresses of the last dial. */
  #dialed: readonly string[] = [];
  #control: Channel | null = null;
  /** Carries appends and forwarded proposals. Dialed once `#control` is open. */
  #bulk: Channel | null = null;
  /** For each connection that is closing soon, the one that is dialed for it or has taken its place. */
  readonly #successors = new Map<Channel, Channel>();
  #retryMs: number;
  /** Timer for the next dial, for the warning about a slow dial, or for the next ping. */
  #timer: TimerHandle | null = null;
  #closed = false;
  #messages: Message[] = [];
  /** Appends, which wait here while `#bulk` is dialed. */
  #appends: Message[] = [];
  #activeSince = -1;
  #pingAt = 0;
  #version: string | null = null;
  /** Whether the peer's last Welcome allows the frame ForwardInTerm. */
  keepsTerms = false;
  /** Round trip of the last ping, ms; -1 before the first. */
  roundTripMs = -1;
  readonly metrics: LinkMetrics;

  constructor(
    peer: PeerAddress,
    parts: { readonly env: Env; readonly log: Logger; readonly identity: PeerIdentity; readonly metrics: LinkMetrics },
    events: LinkOwner,
    times: LinkTimes,
  ) {
    const { env, log, identity, metrics } = parts;
    this.id = peer.id;
    this.metrics = metrics;
    this.#env = env;
    this.#log = log;
    this.#identity = identity;
    this.#events = events;
    this.#times = times;
    this.#urls = peer.urls;
    this.#retryMs = times.retryMs;
    this.#pending = new PendingRequests(env.timers);
    this.#dial();
  }

  get activeSince(): number {
    return this.#activeSince;
  }

  get version(): string | null {
    return this.#version;
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  get addresses(): readonly string[] {
    const all = addressesOf(this.#urls);
    return this.#control?.open === true ? [...new Set([this.#control.address, ...all])] : all;
  }

  setUrls(urls: readonly string[]): void {
    if (urls.length === this.#urls.length && urls.every((url, i) => url === this.#urls[i])) return;
    this.#urls = urls;
    this.#nextUrl = 0;
    this.hurry();
  }

  /** Dials now, unless the link works or all addresses of the peer are being dialed already. */
  hurry(): void {
    if (this.#activeSince >= 0) return;
    if (this.#control !== null && this.#targets().every((address) => this.#dialed.includes(address))) return;
    this.#disconnect();
    this.#dial();
  }

  #targets(): string[] {
    const reverse = this.#events.offersDialBack(this.id) ? [reverseAddressOf(this.id)] : [];
    return [...new Set(addressesOf(this.#urls)), ...reverse];
  }

  /** Only peers without TLS are dialed back, because a connection that we dial proves nothing about the peer's client certificate. */
  #dialsBack(address: string): boolean {
    return (
      hasTls(this.#identity.peerUrls ?? []) &&
      this.#urls.some((url) => url.startsWith('http:') && addressOf(url) === address)
    );
  }

  #after(ms: number, fn: () => void): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = this.#env.timers.set(ms, fn);
  }

  #dial(): void {
    // Rotate the addresses at each dial, since some other program may accept connections at one of them.
    const addresses = rotated(this.#targets(), this.#nextUrl++);
    this.#dialed = addresses;
    if (addresses.length === 0) return this.#retry();
    this.#control = this.#open(addresses, (welcome) => this.#up(welcome));
    this.#after(SLOW_DIAL_MS, () =>
      logFailure(this.#log, this, false, `no answer within ${SLOW_DIAL_MS} ms; still dialing`),
    );
  }

  #open(addresses: readonly string[], onWelcome: (welcome: Welcome) => void): Channel {
    const { silenceMs } = this.#times;
    const options = { identity: this.#identity, to: this.id, silenceMs, traffic: this.metrics.traffic };
    const channel: Channel = new Channel(
      this.#events.dialEnv,
      addresses,
      { ...options, purpose: 'link', dialsBack: (address) => this.#dialsBack(address) },
      {
        onWelcome: (welcome) => {
          this.#answered(channel.address, welcome.incarnation);
          onWelcome(welcome);
        },
        onFrame: (type, payload) => {
          if (type === FrameType.DialBack && this.#dialsBack(channel.address))
            this.#events.onDialBack(this.id, channel.address);
          else if (channel === this.#control || type === FrameType.Reply) this.#frame(type, payload);
        },
        onClosingSoon: () => this.#renew(),
        onClose: (refused, err) => {
          if (refused?.incarnation) this.#answered(channel.address, refused.incarnation);
          if (channel === this.#control || channel === this.#bulk) this.#down(refused, err);
          else this.#forget(channel);
        },
      },
    );
    return channel;
  }

  /**
   * Dials anew for each connection that is closing soon, and keeps using the old one until the peer has accepted the new one. The old one
   * then stays open for what is still on its way, until the side that has announced its end closes it.
   */
  #renew(): void {
    for (const old of [this.#control, this.#bulk]) {
      if (old?.open !== true || !old.isClosingSoon || this.#successors.has(old)) continue;
      const successor = this.#open([old.address], () => {
        if (old === this.#control) this.#control = successor;
        else this.#bulk = successor;
      });
      this.#successors.set(old, successor);
    }
  }

  /** Forgets a closed connection that was not in use. If it was a successor, the next ping dials another. */
  #forget(channel: Channel): void {
    if (this.#successors.delete(channel)) return this.#pending.failAll(channel);
    for (const [old, successor] of this.#successors) if (successor === channel) this.#successors.delete(old);
  }

  #answered(address: string, incarnation: string): void {
    // A new process will accept us as soon as its own dial has reached us, so end the backoff.
    if (this.incarnations.get(address) !== incarnation) this.#retryMs = this.#times.retryMs;
    this.incarnations.set(address, incarnation);
  }

  #retry(): void {
    const jitter = this.#env.rng.below(Math.ceil(this.#retryMs / 2) + 1);
    this.#after(this.#retryMs + jitter, () => this.#dial());
    this.#retryMs = Math.min(2 * this.#retryMs, this.#times.retryMaxMs);
  }

  #up(welcome: Welcome): void {
    this.#retryMs = this.#times.retryMs;
    this.#version = welcome.version;
    this.keepsTerms = welcome.keepsTerms;
    this.#activeSince = this.#env.clock.now();
    this.metrics.loggedError = null;
    this.#log.info(CONNECTED, {
      'remote-peer-id': this.id.toString(16),
      'remote-keel-version': welcome.keelVersion || 'unknown',
    });
    this.#bulk = this.#open(this.addresses.slice(0, 1), () => this.flush());
    this.#ping();
    this.#events.onUp(this.id);
  }

  #down(refused: Refuse | null, err: { code: string; message: string } | null): void {
    const wasUp = this.#activeSince >= 0;
    this.#disconnect();
    if (err?.code === SPEAKS_HTTP) return this.#events.onOtherProtocol(this);
    if (wasUp) this.metrics.disconnects++;
    if (wasUp || (err?.code !== DIAL_TIMEOUT && refused?.code !== 'ERR_UNCONFIRMED'))
      logFailure(this.#log, this, wasUp, refused?.message ?? err?.message ?? 'closed');
    this.#pending.failAll();
    if (this.#closed) return;
    this.#retry();
    if (refused?.code === 'ERR_REMOVED') this.#events.onRemoved(this.id);
    else this.#events.onDown(this.id, err !== null && GONE.has(err.code) && (wasUp || err.code === 'ECONNREFUSED'));
  }

  #disconnect(): void {
    const channels = [this.#control, this.#bulk, ...[...this.#successors].flat()];
    this.#successors.clear();
    this.#control = null;
    this.#bulk = null;
    this.#activeSince = -1;
    this.#messages = [];
    this.#appends = [];
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
    for (const channel of channels) channel?.close();
  }

  #ping(): void {
    this.#after(this.#times.pingMs, () => this.#ping());
    this.#pingAt = this.#env.clock.now();
    this.#control?.write(FrameType.Ping, []);
    if (this.#bulk?.open === true) this.#bulk.write(FrameType.Ping, []);
    this.#renew();
  }

  #frame(type: number, payload: Buffer): void {
    if (type === FrameType.Pong) {
      this.roundTripMs = this.#env.clock.now() - this.#pingAt;
      this.metrics.roundTrips.observe(this.roundTripMs / 1000);
    } else if (type === FrameType.Reply) this.#pending.settle(...decodeReply(payload));
  }

  send(message: Message): void {
    if (this.#activeSince < 0) this.metrics.sentFailures++;
    else (message.kind === MessageKind.App ? this.#appends : this.#messages).push(message);
  }

  flush(): void {
    if (this.#appends.length > 0 && this.#bulk?.open === true) {
      // Send each append in its own frame: the peer handles none of a frame's messages until the whole frame has arrived.
      for (const append of this.#appends.splice(0)) this.#write(this.#bulk, [append]);
    }
    if (this.#messages.length > 0 && this.#control !== null) this.#write(this.#control, this.#messages.splice(0));
  }

  #write(channel: Channel, messages: readonly Message[]): void {
    if (channel.pendingBytes > this.#times.pendingBytesMax) this.metrics.sentFailures += messages.length;
    else channel.write(FrameType.Messages, encodeMessages(messages).chunks);
  }

  forward(proposals: readonly Buffer[], term: number): boolean {
    const channel = this.#bulk?.open === true ? this.#bulk : this.#control;
    if (channel?.open !== true || channel.pendingBytes > this.#times.pendingBytesMax) return false;
    if (term === 0) channel.write(FrameType.Forward, encodeForward(proposals).chunks);
    else channel.write(FrameType.ForwardInTerm, encodeForwardInTerm(proposals, term));
    return true;
  }

  request(kind: RequestKind, body: unknown, timeoutMs: number, cb: PeerReply): void {
    if (this.#control?.open !== true) {
      this.#env.timers.defer(() => cb(peerError('ERR_PEER_UNREACHABLE', 'not connected'), null));
      return;
    }
    this.#control.pack(FrameType.Request, [this.#pending.add(timeoutMs, cb, this.#control), kind, body]);
  }

  close(): void {
    this.#closed = true;
    this.#disconnect();
    this.#pending.failAll();
  }
}
