/**
 * Decides which process runs a node, since two that were started with the same names would both run its pods. An
 * annotation of the node's Lease names the holder. Clocks of machines are not compared: a holder is alive as long as
 * the Lease changes.
 */
import { hostname } from 'node:os';
import type { Lease } from '../../api/api-types.js';
import { isAlive } from '../host/processes.js';

export const HOLDER = 'node.keel/process';

export class NodeClaim {
  /** `HOST ADDRESS PID`: see processName. Empty if no other process can run the node. */
  readonly #process: string;
  #seen: { readonly sign: string; readonly at: number } | null = null;

  constructor(process: string) {
    this.#process = process;
  }

  get annotations(): Record<string, string> {
    return this.#process === '' ? {} : { [HOLDER]: this.#process };
  }

  /** Process that holds the node, as text for logs; '' if there is none. */
  holderOf(lease: Lease): string {
    return lease.metadata.annotations?.[HOLDER] ?? '';
  }

  /**
   * Whether this process may run the node: nobody else holds it, or the holder was silent for half of the Lease's
   * duration.
   * @param now monotonic clock, ms
   */
  isOurs(lease: Lease, now: number): boolean {
    const holder = this.holderOf(lease);
    if (this.#process === '' || holder === '' || isOver(holder, this.#process)) return true;
    const { renewTime = '', leaseDurationSeconds = 40 } = lease.spec ?? {};
    const sign = `${holder} ${renewTime}`;
    if (this.#seen?.sign !== sign) this.#seen = { sign, at: now };
    return now - this.#seen.at >= leaseDurationSeconds * 500;
  }
}

/** @param address where the process listens, unique on its machine */
export function processName(address: string): string {
  return `${hostname()} ${address} ${process.pid}`;
}

/**
 * Whether the holder has ended, which can be seen on its own machine only. A process that restarts after a crash need
 * not wait.
 */
function isOver(holder: string, ours: string): boolean {
  const [host, address, pid] = holder.split(' ');
  const [ourHost, ourAddress] = ours.split(' ');
  return host === ourHost && (address === ourAddress || !isAlive(Number(pid), ''));
}
