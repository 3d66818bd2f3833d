import type { Conn } from '../../util/interfaces/env.js';
import { canonicalUrl } from '../../util/net/addresses.js';
import { RealEnv } from '../real-env.js';
import { RealNet } from '../real-net.js';
import type { LinkFault } from './faulty-conn.js';
import { FaultyConn } from './faulty-conn.js';

/** All faults of one member's environment. */
export interface EnvFaults {
  /** The faults of the connections that the member dials. Each connection has one dialer, so accepted ones need none. */
  readonly links: readonly (LinkFault & { readonly peerUrl: string })[];
  readonly syncDelayMs: number;
}

const HEALTHY: LinkFault = { cut: null, delayMs: 0 };

/** The real environment, with a network and a disk that fail on command. */
export class FaultyEnv extends RealEnv {
  override readonly net = new FaultyNet();

  /** Replaces the faults that are on. */
  setFaults({ links, syncDelayMs }: EnvFaults): void {
    this.net.setFaults(links);
    this.disk.delaySyncs(syncDelayMs);
  }
}

class FaultyNet extends RealNet {
  /** The open connections, with the address that each has dialed. */
  readonly #conns = new Map<FaultyConn, string>();
  #links: EnvFaults['links'] = [];

  setFaults(links: EnvFaults['links']): void {
    this.#links = links;
    for (const [conn, address] of [...this.#conns]) conn.setFault(this.#faultOf(address));
  }

  override dial(address: string): Conn {
    const conn: FaultyConn = new FaultyConn(
      this.#faultOf(address),
      () => super.dial(address),
      () => this.#conns.delete(conn),
    );
    this.#conns.set(conn, address);
    return conn;
  }

  #faultOf(address: string): LinkFault {
    return this.#links.find(({ peerUrl }) => comparable(peerUrl) === comparable(address)) ?? HEALTHY;
  }
}

/** Gives a peer URL and the address that is dialed for it the same form. */
function comparable(urlOrAddress: string): string {
  return canonicalUrl(urlOrAddress.replace(/^(\w+:\/\/)?/, 'http://'));
}
