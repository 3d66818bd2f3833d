import type { ClientPort } from './client-port.js';

/** Time for which a new connection is left open, ms. Go's client dials again without a backoff, so this is the rate of its dials. */
const NEW_CONNECTION_MS = 2000;
/** Time that a connection gets to finish its requests after it was asked to close, ms. */
const GRACE_MS = 2000;
const ROUND_MS = 500;

/**
 * Closes the connections of clients for as long as the member rejects them all. Behind a load balancer, only a new connection can reach
 * another member.
 */
export class ClientDrain {
  readonly #ports: readonly ClientPort[];
  readonly #rejectsClients: () => boolean;
  #timer: NodeJS.Timeout | null = null;
  #isClosed = false;

  constructor(ports: readonly ClientPort[], rejectsClients: () => boolean) {
    this.#ports = ports;
    this.#rejectsClients = rejectsClients;
  }

  /** Called whenever the member may have begun to reject its clients. The drain ends by itself once the member serves again. */
  begin(): void {
    if (this.#timer === null && !this.#isClosed) this.#round();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer ?? undefined);
  }

  #round(): void {
    this.#timer = null;
    if (!this.#rejectsClients()) return;
    for (const port of this.#ports) port.drain(NEW_CONNECTION_MS, GRACE_MS);
    this.#timer = setTimeout(() => this.#round(), ROUND_MS);
  }
}
