import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';

/**
 * One address for several members, as a Kubernetes Service gives them. A new connection goes to the first member that passes `/readyz`,
 * and open connections are left alone.
 */
export class Balancer {
  readonly #endpoints: readonly string[];
  readonly #probeTimeoutMs: number | undefined;
  readonly #server = createServer((client) => void this.#forward(client));
  readonly #clients = new Set<Socket>();

  private constructor(endpoints: readonly string[], probeTimeoutMs: number | undefined) {
    this.#probeTimeoutMs = probeTimeoutMs;
    this.#endpoints = endpoints;
  }

  /** Without `probeTimeoutMs`, a connection waits for a member that does not respond to the probe. */
  static async start(
    endpoints: readonly string[],
    { probeTimeoutMs }: { probeTimeoutMs?: number } = {},
  ): Promise<Balancer> {
    const balancer = new Balancer(endpoints, probeTimeoutMs);
    await once(balancer.#server.listen(0, '127.0.0.1'), 'listening');
    return balancer;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async #forward(client: Socket): Promise<void> {
    this.#clients.add(client);
    client.on('error', () => {}).on('close', () => this.#clients.delete(client));
    const target = await this.#firstReady();
    if (target === undefined || client.destroyed) return void client.destroy();
    const member = connect(Number(target.port), target.hostname);
    member.on('error', () => client.destroy());
    client.on('close', () => member.destroy());
    client.pipe(member).pipe(client);
  }

  async #firstReady(): Promise<URL | undefined> {
    for (const endpoint of this.#endpoints) {
      const url = new URL(`http://${endpoint}/readyz`);
      const signal = this.#probeTimeoutMs === undefined ? null : AbortSignal.timeout(this.#probeTimeoutMs);
      const response = await fetch(url, { signal }).catch(() => undefined);
      if (response?.ok) return url;
    }
    return undefined;
  }

  close(): void {
    this.#server.close();
    for (const client of this.#clients) client.destroy();
  }
}
