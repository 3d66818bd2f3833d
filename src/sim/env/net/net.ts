import type { Conn, Net, NetListener } from '../../../base/util/interfaces/env.js';
import type { Rng } from '../../../base/util/rng.js';
import type { Engine, Incarnation } from '../engine.js';
import type { Routes } from './net-conn.js';
import { netError, SimConn } from './net-conn.js';
import type { LineShape } from './net-line.js';
import { Line } from './net-line.js';

/** Delays in µs. They are drawn as integers, since Math.log and Math.pow may differ between versions of V8. */
export interface NetOptions {
  readonly minDelayUs: number;
  readonly maxDelayUs: number;
  /** Share of chunks that `slowUs` delays: one in `slowOneIn`. 0: none. */
  readonly slowOneIn: number;
  readonly slowUs: number;
  /** Time after which a connection without a route fails, as with TCP. */
  readonly giveUpUs: number;
}

export const netDefaults: NetOptions = {
  minDelayUs: 50,
  maxDelayUs: 1500,
  slowOneIn: 100,
  slowUs: 40_000,
  giveUpUs: 10_000_000,
};

/** Interval at which a dial without an answer is repeated. */
const REDIAL_US = 200_000;

/** The delay of a lost chunk, which is the least retransmission timeout of Linux. */
const RETRANSMIT_US = 200_000;

/** The largest write that passes a direction with a wrong MTU. */
const WRONG_MTU_BYTES = 1400;

interface Host {
  readonly name: string;
  life: Incarnation | null;
  readonly listeners: Map<string, (conn: Conn) => void>;
  readonly conns: Set<SimConn>;
}

/**
 * A network of hosts in virtual time. Connections behave like TCP: bytes arrive in order and once, or never after the
 * connection broke. Data held back by a partition is delivered once it heals, unless the connection broke.
 */
export class SimNet implements Routes {
  readonly #engine: Engine;
  readonly #rng: Rng;
  readonly options: NetOptions;
  /** The hosts that can dial with TLS. */
  readonly withCertificates = new Set<string>();
  /** The hosts whose TLS listeners accept connections without TLS too. */
  readonly #acceptingPlaintext = new Set<Host>();
  readonly #hosts = new Map<string, Host>();
  readonly #addresses = new Map<string, Host>();
  /** Partitioned directions, as `from>to`. */
  readonly #cut = new Set<string>();
  /** Maximum additional delay in µs of slow directions, by `from>to`. */
  readonly #clogged = new Map<string, number>();
  /** Directions whose send buffers report themselves as full, as `from>to`. */
  readonly #swamped = new Set<string>();
  /** Directions with a bandwidth or a long delay, by `from>to`. */
  readonly #lines = new Map<string, Line>();
  /** Lines that all data from a host shares, by its name. */
  readonly #uplinks = new Map<string, Line>();
  /** Directions that drop large packets, as `from>to`. */
  readonly #wrongMtus = new Set<string>();
  /** Hosts that have vanished, each with the closes and resets that wait for its return. */
  readonly #vanished = new Map<string, (() => void)[]>();
  /** Duration in µs of the look-up of slow names. */
  readonly #slowNames = new Map<string, number>();
  #nextPort = 10_000;

  constructor(engine: Engine, rng: Rng, options: Partial<NetOptions> = {}) {
    this.#engine = engine;
    this.#rng = rng;
    this.options = { ...netDefaults, ...options };
  }

  /** Returns the network for one run of the process on host `name`. Further processes on that host are named `name/1` and so on. */
  attach(name: string, life: Incarnation): Net {
    const host = this.#host(name);
    host.life = life;
    this.#acceptingPlaintext.delete(host);
    return {
      acceptPlaintext: (accepts) => void this.#acceptingPlaintext[accepts ? 'add' : 'delete'](host),
      listen: (address, onConn, cb) => this.#listen(host, life, address, onConn, cb),
      dial: (address) => this.#dial(host, life, address),
      lookup: (wanted, cb) => this.#lookUp(wanted, () => life.schedule(0, () => cb([wanted]))),
    };
  }

  #host(name: string): Host {
    let host = this.#hosts.get(name);
    if (host === undefined) {
      host = { name, life: null, listeners: new Map(), conns: new Set() };
      this.#hosts.set(name, host);
    }
    return host;
  }

  /** Ends the process on a host: its peers' connections are reset, as by a kernel that is still running. */
  down(name: string): void {
    const host = this.#host(name);
    for (const address of host.listeners.keys()) this.#addresses.delete(address);
    host.listeners.clear();
    host.life = null;
    for (const conn of [...host.conns]) conn.die('ECONNRESET');
  }

  /** Counts the open connections of a host. */
  connections(name: string): number {
    return this.#hosts.get(name)?.conns.size ?? 0;
  }

  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
    this.#giveUpLater(from, to);
  }

  heal(from: string, to: string): void {
    if (!this.#cut.delete(`${from}>${to}`)) return;
    this.#sendHeld(from, to);
  }

  #sendHeld(from: string, to: string): void {
    for (const conn of this.#hosts.get(from)?.conns ?? []) if (conn.peer?.host === to) conn.send();
  }

  healAll(): void {
    for (const pair of [...this.#cut]) {
      const [from, to] = pair.split('>') as [string, string];
      this.heal(from, to);
    }
  }

  isCut(from: string, to: string): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  hasRoute(from: string, to: string): boolean {
    return (this.#cut.size === 0 || !this.isCut(from, to)) && this.#arePresent(from, to);
  }

  /**
   * Takes a host off the network without a word: nothing arrives, not even a reset, and no connection times out. A real
   * kernel retransmits for a quarter of an hour.
   */
  vanish(name: string): void {
    if (!this.#vanished.has(name)) this.#vanished.set(name, []);
  }

  reappear(name: string): void {
    const waiting = this.#vanished.get(name);
    if (waiting === undefined) return;
    this.#vanished.delete(name);
    for (const other of this.#hosts.keys()) {
      this.#sendHeld(name, other);
      this.#sendHeld(other, name);
    }
    for (const fn of waiting) fn();
  }

  hasVanished(name: string): boolean {
    return this.#vanished.has(name);
  }

  #arePresent(a: string, b: string): boolean {
    return this.#vanished.size === 0 || !(this.#vanished.has(a) || this.#vanished.has(b));
  }

  whenPresent(a: string, b: string, fn: () => void): void {
    const waiting = this.#vanished.get(a) ?? this.#vanished.get(b);
    if (waiting === undefined) fn();
    else waiting.push(() => this.whenPresent(a, b, fn));
  }

  /** Gives one direction a bandwidth, a queue and a delay; null takes them away. */
  shape(from: string, to: string, shape: LineShape | null): void {
    const line = this.lineOf(from, to);
    if (shape === null) {
      line?.close();
      this.#lines.delete(`${from}>${to}`);
    } else if (line === undefined) this.#lines.set(`${from}>${to}`, new Line(this.#engine, shape));
    else line.shape = shape;
    this.#sendHeld(from, to);
  }

  lineOf(from: string, to: string): Line | undefined {
    return this.#lines.size === 0 ? undefined : this.#lines.get(`${from}>${to}`);
  }

  /** Gives a host an uplink, whose bandwidth and queue all its connections share. Its other lines then add only delay and loss. */
  limitUplink(name: string, shape: LineShape): void {
    this.#uplinks.set(name, new Line(this.#engine, shape));
  }

  bottleneckOf(from: string, to: string): Line | undefined {
    return this.#uplinks.get(from) ?? this.lineOf(from, to);
  }

  /** Lets one direction drop large packets silently, or ends that fault. A connection stops at its first large write. */
  setWrongMtu(from: string, to: string, isWrong: boolean): void {
    this.#wrongMtus[isWrong ? 'add' : 'delete'](`${from}>${to}`);
    this.#sendHeld(from, to);
  }

  dropsWrite(from: string, to: string, bytes: number): boolean {
    return bytes > WRONG_MTU_BYTES && this.#wrongMtus.has(`${from}>${to}`);
  }

  /** Returns the longest usual time in µs that a small message takes, when the line's queue is full. */
  worstDelayUs(from: string, to: string): number {
    const shape = this.lineOf(from, to)?.shape;
    const clogUs = this.#clogged.get(`${from}>${to}`) ?? 0;
    const lossUs = shape?.lossPercent ? RETRANSMIT_US : 0;
    return this.options.maxDelayUs + clogUs + lossUs + (shape === undefined ? 0 : shape.delayUs + shape.queueUs);
  }

  /** Lets each look-up of a name take `us`, also that of a dial. Infinity: until this is called again; 0: no time. */
  delayName(name: string, us: number): void {
    if (us === 0) this.#slowNames.delete(name);
    else this.#slowNames.set(name, us);
  }

  nameDelayUs(name: string): number {
    return this.#slowNames.get(name) ?? 0;
  }

  #lookUp(name: string, then: () => void, abandoned = (): boolean => false): void {
    const us = this.nameDelayUs(name);
    if (us === 0) then();
    else if (us !== Number.POSITIVE_INFINITY) this.#engine.schedule(us, then);
    else if (!abandoned()) this.#engine.schedule(REDIAL_US, () => this.#lookUp(name, then, abandoned));
  }

  /** Delays all data from one host to another by up to `extraUs`. */
  clog(from: string, to: string, extraUs: number): void {
    this.#clogged.set(`${from}>${to}`, extraUs);
  }

  unclog(from: string, to: string): void {
    this.#clogged.delete(`${from}>${to}`);
  }

  unclogAll(): void {
    this.#clogged.clear();
    this.#swamped.clear();
  }

  /** Lets the send buffer from one host to another report itself as full. */
  swamp(from: string, to: string): void {
    this.#swamped.add(`${from}>${to}`);
  }

  unswamp(from: string, to: string): void {
    this.#swamped.delete(`${from}>${to}`);
  }

  isSwamped(from: string, to: string): boolean {
    return this.#swamped.size > 0 && this.#swamped.has(`${from}>${to}`);
  }

  /** Breaks every connection between two hosts. Data in flight is lost. */
  breakConns(a: string, b: string): void {
    if (!this.#arePresent(a, b)) return;
    for (const conn of [...(this.#hosts.get(a)?.conns ?? [])]) {
      if (conn.peer?.host === b) conn.break('ECONNRESET');
    }
  }

  #giveUpLater(from: string, to: string): void {
    const conns = [...(this.#hosts.get(from)?.conns ?? [])].filter((conn) => conn.peer?.host === to);
    this.#engine.schedule(this.options.giveUpUs, () => {
      if (!this.isCut(from, to) || !this.#arePresent(from, to)) return;
      for (const conn of conns) conn.break('ETIMEDOUT');
    });
  }

  linkDelayUs(from: string, to: string): number {
    const extra = this.#clogged.size === 0 ? undefined : this.#clogged.get(`${from}>${to}`);
    const { lossPercent, delayUs = 0 } = this.lineOf(from, to)?.shape ?? {};
    const behindUplinkUs = this.#uplinks.has(from) ? delayUs : 0;
    const lossUs = lossPercent && this.#rng.chance(lossPercent, 100) ? RETRANSMIT_US : 0;
    return this.delayUs() + behindUplinkUs + lossUs + (extra === undefined ? 0 : this.#rng.below(extra + 1));
  }

  packetDelayUs(from: string, to: string): number {
    return this.delayUs() + (this.lineOf(from, to)?.latencyUs ?? 0);
  }

  delayUs(): number {
    const { minDelayUs, maxDelayUs, slowOneIn, slowUs } = this.options;
    const slow = slowOneIn > 0 && this.#rng.chance(1, slowOneIn) ? slowUs : 0;
    return minDelayUs + this.#rng.below(maxDelayUs - minDelayUs + 1) + slow;
  }

  #listen(
    host: Host,
    life: Incarnation,
    address: string,
    onConn: (conn: Conn) => void,
    cb: (err: Error | null, listener: NetListener | null) => void,
  ): void {
    const at = address.endsWith(':0') ? `${address.slice(0, -1)}${this.#nextPort++}` : address;
    life.schedule(1, () => {
      if (this.#addresses.has(at)) return cb(netError('EADDRINUSE', at), null);
      this.#addresses.set(at, host);
      host.listeners.set(at, onConn);
      cb(null, {
        address: at,
        close: (closed) => {
          if (host.listeners.get(at) === onConn) {
            host.listeners.delete(at);
            this.#addresses.delete(at);
          }
          if (closed !== undefined) life.schedule(1, closed);
        },
      });
    });
  }

  #dial(host: Host, life: Incarnation, address: string): Conn {
    const near = new SimConn(this, this.#engine, host.name, life, address);
    host.conns.add(near);
    near.onGone = () => host.conns.delete(near);
    this.#lookUp(
      hostOf(address),
      () => this.#connect(near, host, address),
      () => near.closed,
    );
    return near;
  }

  #listenerFor(address: string): string {
    const host = this.#addresses.get(`tls://${address}`);
    return host !== undefined && this.#acceptingPlaintext.has(host) ? `tls://${address}` : address;
  }

  /** Sends the first packet of a connection. Without a route it is retried, as in TCP, until the dialer gives up. */
  #connect(near: SimConn, host: Host, address: string): void {
    const again = (): void => void this.#engine.schedule(REDIAL_US, () => this.#connect(near, host, address));
    this.#engine.schedule(this.packetDelayUs(host.name, hostOf(address)), () => {
      if (near.closed) return;
      if (!this.#arePresent(host.name, hostOf(address))) return again();
      if (isTls(address) && !this.withCertificates.has(host.name)) return near.break('ERR_TLS');
      const listening = this.#listenerFor(address);
      const target = this.#addresses.get(listening);
      if (target === undefined) return near.break('ECONNREFUSED');
      if (this.isCut(host.name, target.name) || this.isCut(target.name, host.name)) return again();
      const onConn = target.listeners.get(listening);
      if (onConn === undefined || target.life === null) return near.break('ECONNREFUSED');
      const far = new SimConn(this, this.#engine, target.name, target.life, host.name.split('/')[0]!);
      target.conns.add(far);
      far.onGone = () => target.conns.delete(far);
      near.peer = far;
      far.peer = near;
      target.life.run(() => onConn(far));
      near.open(far);
    });
  }
}

function hostOf(address: string): string {
  return address.slice(isTls(address) ? 'tls://'.length : 0, address.lastIndexOf(':'));
}

function isTls(address: string): boolean {
  return address.startsWith('tls://');
}
