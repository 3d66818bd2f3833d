import { TcpProxy } from './tcp-proxy.js';

/** The network links between a test's clients and the members. Each link has a proxy in front of every client port. */
export class ClientLinks {
  readonly #links: TcpProxy[][] = [];

  async open(endpoints: readonly string[]): Promise<{ link: number; endpoints: string[] }> {
    const proxies = await Promise.all(endpoints.map((endpoint) => TcpProxy.start(Number(new URL(endpoint).port))));
    return { link: this.#links.push(proxies) - 1, endpoints: proxies.map(({ port }) => `http://127.0.0.1:${port}`) };
  }

  set(link: number, isCut: boolean): void {
    for (const proxy of this.#links[link]!) {
      if (isCut) proxy.spoil(null, { cut: true });
      else proxy.heal();
    }
  }
}
