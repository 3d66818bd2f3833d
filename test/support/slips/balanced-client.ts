import assert from 'node:assert/strict';
import { RawClient } from '../clients/raw-client.js';
import { Balancer } from '../network/balancer.js';
import type { Cluster, Member } from '../servers/cluster.js';
import { PATIENCE_MS, until } from '../time/until.js';
import type { Ledger } from './ledger.js';
import { TINY } from './ledger.js';

/** A client that knows only the address of a load balancer, and that never closes its connection by itself. */
export class BalancedClient {
  readonly #balancer: Balancer;
  readonly #client: RawClient;
  readonly #firstMemberId: string;

  private constructor(balancer: Balancer, client: RawClient, firstMemberId: string) {
    this.#balancer = balancer;
    this.#client = client;
    this.#firstMemberId = firstMemberId;
  }

  /** @returns a client whose connection leads to this member */
  static async connect(cluster: Cluster, member: Member): Promise<BalancedClient> {
    const memberId = await until(() => memberIdAt(cluster.client(member.name)), `the status of ${member.name}`);
    const others = cluster.endpoints.filter((endpoint) => endpoint !== member.endpoint);
    const balancer = await Balancer.start([member.endpoint, ...others]);
    const client = await until(async () => {
      const client = new RawClient(balancer.endpoint);
      if ((await memberIdAt(client)) === memberId) return client;
      client.close();
      return undefined;
    }, `a connection to ${member.name} through the load balancer`);
    return new BalancedClient(balancer, client, memberId);
  }

  async expectMoves(ledger: Ledger): Promise<void> {
    await until(() => ledger.write(this.#client, TINY), 'the client behind the load balancer to work again');
    assert.notEqual(await until(() => memberIdAt(this.#client)), this.#firstMemberId);
  }

  [Symbol.dispose](): void {
    this.#client.close();
    this.#balancer.close();
  }
}

async function memberIdAt(client: RawClient): Promise<string | undefined> {
  const status = await client.status(PATIENCE_MS);
  return status.ok ? status.value.memberId : undefined;
}
