import type { KubeClock } from '../../../kit/index.js';
import { reachedAt } from '../../host/low-ports.js';
import { holderOf } from '../../host/sockets.js';
import type { Frontend } from './frontends.js';
import type { OpenListener } from './route.js';

const RETRY_MS = 2000;
/** Errors that a retry cannot fix: an address of another machine, or an unsupported protocol. */
const FINAL = ['EADDRNOTAVAIL', 'EPROTONOSUPPORT'];

export interface ListenerOptions {
  readonly clock: KubeClock;
  /** Ports below this one are moved. Default: the lowest port that this process may listen on. */
  readonly lowestPort?: number;
  /** @throws the system's error */
  open(ip: string, port: number): Promise<OpenListener>;
  /** Whether the Service has this port at the same address for something else. */
  isTaken(port: number): boolean;
  /**
   * Called when it listens, with '', and when listening fails, with the system's code, but not again for the same one.
   * @param port differs from the frontend's if it was moved
   */
  report(code: string, port: number): void;
}

/** Listens at one address and port until it is closed, and retries while the port is in use. */
export class Listener {
  readonly #frontend: Frontend;
  readonly #options: ListenerOptions;
  #opened: OpenListener | null = null;
  #timer: unknown = null;
  #failure = '';
  #closed = false;

  constructor(frontend: Frontend, options: ListenerOptions) {
    this.#frontend = frontend;
    this.#options = options;
    void this.#try();
  }

  close(): void {
    this.#closed = true;
    this.#opened?.close();
    this.#options.clock.clearTimeout(this.#timer);
  }

  async #try(): Promise<void> {
    const { ip, port } = this.#frontend;
    const { open, isTaken, clock, report, lowestPort } = this.#options;
    const moved = reachedAt(port, lowestPort);
    const at = moved !== port && isTaken(moved) ? port : moved;
    try {
      const opened = await open(ip, at);
      if (this.#closed) return opened.close();
      this.#opened = opened;
      report('', at);
    } catch (err) {
      if (this.#closed) return;
      const { code = String(err) } = err as NodeJS.ErrnoException;
      if (code !== this.#failure) report(code, at);
      this.#failure = code;
      if (!FINAL.includes(code)) this.#timer = clock.setTimeout(() => void this.#try(), RETRY_MS);
    }
  }
}

/**
 * Reason and text of the event for what a Listener reports.
 * @returns null if nobody needs to know
 */
export async function problemOf(
  { protocol, ip, port, isOwn }: Frontend,
  code: string,
  at: number,
): Promise<readonly [reason: string, text: string] | null> {
  switch (code) {
    case '':
      return at === port ? null : ['PortMoved', `needs root to be listened at: it is reached at port ${at}`];
    case 'EADDRNOTAVAIL':
      // Such addresses belong to load balancers and other machines.
      return isOwn ? ['AddressNotAvailable', 'is no address of this machine'] : null;
    case 'EADDRINUSE': {
      const holder = (await holderOf(protocol, ip, port)) ?? 'another process';
      return ['PortInUse', `cannot be served: ${holder} listens there`];
    }
    case 'EACCES':
      return ['PortForbidden', `cannot be served: it needs root, and port ${reachedAt(port)} is the same Service's`];
    case 'EPROTONOSUPPORT':
      return ['PortNotServed', `cannot be served: there is no proxy for ${protocol}`];
    default:
      return ['PortNotServed', `cannot be served: ${code}`];
  }
}
