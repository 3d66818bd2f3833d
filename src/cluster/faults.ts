import type { ChildProcess } from 'node:child_process';
import type { EnvFaults } from '../base/env/faults/faulty-env.js';
import { callMember } from './member-channel.js';
import { pauseProcess } from './pause.js';

/** A member that this process has started. All faults but a pause need a Keel with an IPC channel and `SUPERVISED`. */
export interface FaultTarget {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Null while the member is down. */
  readonly child: ChildProcess | null;
}

export interface Cut {
  readonly kind: 'cut';
  readonly member: string;
  /** Null stands for all other members, also those that are added later. */
  readonly peer: string | null;
  /** Only the connections that `member` dials are cut. They carry all the raft messages that it sends. */
  readonly oneWay: boolean;
  readonly silent: boolean;
}

export interface Slowness {
  readonly kind: 'slow';
  readonly member: string;
  readonly byMs: number;
  readonly disk: boolean;
}

export type Fault = Cut | Slowness | { readonly kind: 'pause'; readonly member: string };

const DELAY_MS_MAX = 60_000;
const CONFIRM_MS = 30_000;

/**
 * The faults of the local cluster, of keel/testing and of the benchmark. Each method resolves when its change is in effect.
 * A pause ends with the member's process. Cuts and delays belong to the member's network and disk, so they outlast a restart.
 */
export class Faults {
  readonly #targets: () => readonly FaultTarget[];
  /** Maps each paused process to the function that resumes it. */
  readonly #paused = new WeakMap<ChildProcess, () => Promise<void>>();
  #cuts: Cut[] = [];
  #slow: Slowness[] = [];

  constructor(targets: () => readonly FaultTarget[]) {
    this.#targets = targets;
  }

  list(): Fault[] {
    const paused = this.#targets().filter(({ name }) => this.isPaused(name));
    return [...paused.map(({ name }) => ({ kind: 'pause' as const, member: name })), ...this.#cuts, ...this.#slow];
  }

  isPaused(name: string): boolean {
    const child = this.#childOf(name);
    return child !== null && this.#paused.has(child);
  }

  /** Whether the link between two members is cut in either direction. */
  isCut(a: string, b: string): boolean {
    return a !== b && this.#cuts.some((cut) => blocks(cut, a, b) || blocks(cut, b, a));
  }

  /** The delay of a member's links or of its disk, in ms. */
  delayOf(name: string, { disk = false } = {}): number {
    return this.#slow.find((slowness) => slowness.member === name && slowness.disk === disk)?.byMs ?? 0;
  }

  async pause(name: string): Promise<void> {
    if (process.platform === 'win32') throw new Error('pause needs SIGSTOP, which Windows lacks; use cut or kill');
    const child = this.#childOf(name);
    if (child === null) throw new Error(`${name} is down and cannot be paused; restart it first`);
    if (!this.#paused.has(child)) this.#paused.set(child, pauseProcess(child));
  }

  async resume(name: string): Promise<void> {
    const child = this.#childOf(name);
    if (child === null) return;
    const resume = this.#paused.get(child);
    this.#paused.delete(child);
    await resume?.();
  }

  async cut(member: string, peer?: string, { oneWay = false, silent = true } = {}): Promise<Cut> {
    if (member === peer) throw new Error(`${member} cannot be cut from itself; name two different members`);
    const cut: Cut = { kind: 'cut', member, peer: peer ?? null, oneWay, silent };
    const others = this.#cuts.filter((old) => old.member !== member || old.peer !== cut.peer || old.oneWay !== oneWay);
    this.#cuts = [...others, cut];
    await this.send();
    return cut;
  }

  /** Delays the member's links in each direction, or each sync of its WAL. It replaces an earlier delay of the same kind. */
  async slow(member: string, { byMs, disk = false }: { byMs: number; disk?: boolean }): Promise<Slowness> {
    if (!Number.isInteger(byMs) || byMs < 1 || byMs > DELAY_MS_MAX) {
      throw new RangeError(`the delay must be a whole number of milliseconds from 1 to ${DELAY_MS_MAX}, not ${byMs}`);
    }
    const slowness: Slowness = { kind: 'slow', member, byMs, disk };
    this.#slow = [...this.#slow.filter((old) => old.member !== member || old.disk !== disk), slowness];
    await this.send();
    return slowness;
  }

  async heal({ resumes = true } = {}): Promise<void> {
    this.#cuts = [];
    this.#slow = [];
    if (resumes) await Promise.all(this.#targets().map(({ name }) => this.resume(name)));
    await this.send();
  }

  /** Ends the faults that name a member which has left the cluster. */
  async forget(name: string): Promise<void> {
    this.#cuts = this.#cuts.filter(({ member, peer }) => member !== name && peer !== name);
    this.#slow = this.#slow.filter(({ member }) => member !== name);
    await this.send();
  }

  /** Tells all members their faults. Call it when a process has been started. */
  async send(): Promise<void> {
    const sendTo = async ({ name, child }: FaultTarget): Promise<void> => {
      // A paused member finds the message when it is resumed.
      const isPaused = this.isPaused(name);
      const isConfirmed = await callMember(child, isPaused ? 0 : CONFIRM_MS, 'setFaults', this.#faultsOf(name));
      if (isConfirmed || isPaused || !child?.connected || this.isPaused(name)) return;
      throw new Error(`${name} has not responded for ${CONFIRM_MS / 1000} s; its faults change when it runs again`);
    };
    await Promise.all(this.#targets().map(sendTo));
  }

  #faultsOf(name: string): EnvFaults {
    const peers = this.#targets().filter((peer) => peer.name !== name);
    const links = peers.flatMap((peer): EnvFaults['links'] => {
      const found = this.#cuts.findLast((one) => blocks(one, name, peer.name));
      const cut = found === undefined ? null : found.silent ? 'silent' : 'reset';
      const delayMs = this.delayOf(name) + this.delayOf(peer.name);
      return peer.peerUrls.map((peerUrl) => ({ peerUrl, cut, delayMs }));
    });
    return { links, syncDelayMs: this.delayOf(name, { disk: true }) };
  }

  #childOf(name: string): ChildProcess | null {
    return this.#targets().find((target) => target.name === name)?.child ?? null;
  }
}

function blocks({ member, peer, oneWay }: Cut, from: string, to: string): boolean {
  const isForward = member === from && (peer === null || peer === to);
  const isBackward = member === to && (peer === null || peer === from);
  return isForward || (isBackward && !oneWay);
}

export function describeFault(fault: Fault): string {
  const { member } = fault;
  if (fault.kind === 'pause') return `${member} is paused`;
  if (fault.kind === 'slow') return `${member} has ${fault.disk ? 'a slow disk' : 'slow links'} (+${fault.byMs}ms)`;
  return `${member} is cut ${fault.oneWay ? 'one way, and cannot send to' : 'from'} ${fault.peer ?? 'the others'}`;
}
